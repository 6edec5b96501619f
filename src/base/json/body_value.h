/* Byte ranges in a JSON text of any kind, for those that must not write it anew. body_object.c checks the
 * text; body_value.c walks a text that has passed the check. No I/O; any thread. */
#ifndef TIERKV_BASE_JSON_BODY_VALUE_H
#define TIERKV_BASE_JSON_BODY_VALUE_H

#include "base/json/body_fault.h"

struct body_range {
    const char *at, *end;
};

static inline size_t body_range_bytes(struct body_range range)
{
    return (size_t)(range.end - range.at);
}

/* Checks that the text is one value of at most 256 levels, and finds it within a byte-order mark and white
 * space. Overwrites `room`, which is as large as the text. */
bool body_value_read(struct body_range text, char *room, struct body_range *ret_value,
                     struct body_error *ret_error);
/* Only the grammar, of UTF-8 without a byte-order mark. The caller explains the fault at byte *ret_at. */
bool body_value_check(struct body_range text, char *room, size_t *ret_at,
                      enum body_fault *ret_fault);
/* As body_value_read(), for a stored value, which may have comments and trailing commas. The error is 409
 * not_json. */
bool body_document_read(struct body_range text, char *room, struct body_range *ret_value,
                        struct body_error *ret_error);
/* That error for a name that a request needs, and that stands twice in its object. Returns false. */
bool body_document_ambiguous(struct body_range name, struct body_error *ret_error);

/* ---- Within a checked object or array ---- */

struct body_item {
    struct body_range
        gap; /* From the bracket or the last value on: white space, comments, the comma */
    struct body_range name; /* With its quotes. Empty in an array */
    const char *value;
};

/* `at` is behind the opening bracket, or behind a value. False: there is no further item, and the gap ends
 * at the closing bracket. */
bool body_item_next(const char *at, bool has_name, struct body_item *item);
const char *body_value_end(const char *value);
/* Writes the characters of a quoted string, and returns their number of bytes. */
size_t body_string_decode(struct body_range string, char *out);

#endif
