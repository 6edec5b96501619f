/* Cuts JSON text into values that can be parsed one at a time. A parsed value takes many times the
 * memory of its text, so a long list must never be parsed as a whole. The splitter checks only the
 * brackets, commas and colons around the values. No I/O.
 *
 * The text may arrive in pieces. Each call gets the `n` bytes that the caller has so far, and a
 * later call may get the same bytes with more appended. Results point into these bytes.
 *
 * An *item* is an element of an array, a member of an object, or a value at the top level.
 */
#ifndef TIERKV_CLIENT_CLI_MIGRATE_SPLITTER_H
#define TIERKV_CLIENT_CLI_MIGRATE_SPLITTER_H

#include "base/text.h"
#include "document/json/body_value.h"

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

/* The search for the end of a value. */
struct splitter_search {
    size_t at, depth;
    bool is_in_string;
};

/* Initialize it to zeros. With a `depth` of 1, the text begins inside an array. */
struct splitter {
    size_t taken;     /* The bytes before this offset are no longer needed */
    unsigned depth;   /* The number of open arrays and objects */
    uint64_t objects; /* Bit i is set if the i-th of them from the inside is an object */
    bool needs_comma;
    bool is_at_value; /* The value of an item begins at `taken` */
    struct splitter_search search;

    /* Only splitter_next() uses the remaining fields. */
    const char *list; /* The name of the list, or NULL. The caller sets it */
    bool is_in_list;
    bool has_array_ended; /* The closing bracket of a top-level array has been passed */
    struct text outer;    /* The text of the open object so far, without the list's elements */
};

/* Tells the splitter that the caller has removed the first `taken` bytes from the text. */
void splitter_shift(struct splitter *splitter);
void splitter_close(struct splitter *splitter);

/* ---- Walking through the text, item by item ---- */

enum splitter_step {
    SPLITTER_MORE,   /* The bytes end too early */
    SPLITTER_BROKEN, /* The text is not JSON at `taken` */
    SPLITTER_END,    /* The innermost array or object has ended */
    SPLITTER_ITEM,   /* An item's value begins at `taken`. Take it, or enter it */
};

/* Moves to the value of the next item. For a member, gives its name with the quotes. */
enum splitter_step splitter_step(struct splitter *splitter, const char *bytes, size_t n,
                                 struct body_range *ret_name);
/* Takes the item's whole value. Returns false if the bytes end too early. */
bool splitter_take(struct splitter *splitter, const char *bytes, size_t n,
                   struct body_range *ret_value);
/* Enters the item's value, which must be an array or an object. At most 64 may be open. */
void splitter_enter(struct splitter *splitter, const char *bytes);

/* ---- Reading a sequence or an array of objects ----
 *
 * For a sequence, the caller may name a member at any depth of the objects, the *list*, whose value
 * is an array. The objects in the list are then returned singly, and after them the top-level
 * object with an empty list.
 */

enum splitter_part {
    SPLITTER_NONE,    /* The text has no further complete object */
    SPLITTER_ELEMENT, /* An object in the list */
    /* A top-level object. Its text is empty if it is not JSON, or if out of memory */
    SPLITTER_OBJECT,
};

/* Finds the next object. Its text is valid until the next call, and until `bytes` changes. */
enum splitter_part splitter_next(struct splitter *splitter, const char *bytes, size_t n,
                                 const char **ret_text, size_t *ret_n);

struct splitter_reader {
    const char *list;
    /* Called for each object in the list. Returns false to stop. */
    bool (*take)(void *context, const json_t *element);
    void *context;
};

/* Parses a complete JSON object, and passes the elements of its list to the reader. Returns the
 * object with an empty list, which the caller releases. Returns NULL if the text is no JSON object,
 * if the reader has stopped, or if out of memory. */
json_t *splitter_load(const char *text, size_t n, const struct splitter_reader *reader);

#endif
