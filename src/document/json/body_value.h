/* Finds the byte ranges of values in any JSON text, for callers that must preserve its formatting.
 * body_object.c validates the text; body_value.c scans a text that has been validated. No I/O; any
 * thread. */
#ifndef TIERKV_DOCUMENT_JSON_BODY_VALUE_H
#define TIERKV_DOCUMENT_JSON_BODY_VALUE_H

#include "document/json/body_fault.h"

struct body_range {
    const char *at, *end;
};

static inline size_t body_range_bytes(struct body_range range)
{
    return (size_t)(range.end - range.at);
}

/* Checks that the text is one JSON value of at most 256 levels. *ret_value is then the value's
 * range, without a byte-order mark or surrounding white space. `buffer` is scratch memory, as large
 * as the text. */
bool body_value_read(struct body_range text, char *buffer, struct body_range *ret_value,
                     struct body_error *ret_error);
/* Like body_value_read(), but checks only the grammar, and builds no message. The text must be
 * UTF-8 without a byte-order mark. On failure, gives the error's kind and byte offset. */
bool body_value_check(struct body_range text, char *buffer, size_t *ret_at,
                      enum body_fault *ret_fault);
/* Like body_value_read(), but for a stored value, which may have comments and trailing commas.
 * Invalid JSON gives the error 409 not_json. */
bool body_document_read(struct body_range text, char *buffer, struct body_range *ret_value,
                        struct body_error *ret_error);
/* Reports 409 not_json because a name that the request refers to occurs twice in one object of the
 * stored value. Always returns false. */
bool body_document_ambiguous(struct body_range name, struct body_error *ret_error);

/* ---- Scanning a validated object or array ---- */

struct body_item {
    /* The white space, comments and comma between the previous value, or the opening bracket, and
     * this item. */
    struct body_range gap;
    struct body_range name; /* The member's name with its quotes; empty for an array element */
    const char *value;
};

/* Finds the next member or element. `at` must point just after the opening bracket or the previous
 * value. Returns false if there is no further item; item->gap then ends at the closing bracket. */
bool body_item_next(const char *at, bool has_name, struct body_item *item);
const char *body_value_end(const char *value);
/* Decodes a quoted JSON string into `out`, and returns the decoded length in bytes. */
size_t body_string_decode(struct body_range string, char *out);

#endif
