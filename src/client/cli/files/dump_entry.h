/* Parses one entry of a dump's list: a key with its value, flags and expiry. No I/O. */
#ifndef TIERKV_CLIENT_CLI_FILES_DUMP_ENTRY_H
#define TIERKV_CLIENT_CLI_FILES_DUMP_ENTRY_H

#include "client/cli/files/dump_kind.h"
#include "document/json/body_value.h"
#include "tierkv/client.h"

enum dump_entry_result {
    DUMP_ENTRY_GOOD,
    DUMP_ENTRY_UNFIT, /* It is JSON, but lacks a key or a value, or has bad Base64 */
    DUMP_ENTRY_NOT_JSON
};

/* Initialise it with zeros. It can be read into again and again. */
struct dump_entry {
    struct body_object object;
    struct tierkv_row row; /* Its key and value point into `object`, and end with a NUL */
    bool has_value;        /* The entry has a member for the value */
    /* What an unfit entry lacks. Its `row` has at most the key, which may lack the NUL. */
    const char *fault;
};

enum dump_entry_result dump_entry_read(struct dump_entry *entry, enum dump_kind kind,
                                       struct body_range text);
/* Returns what dump_kind() needs of an entry's JSON text: the names of its members, with "" for
 * each string and null for any other value. Returns NULL if out of memory. */
json_t *dump_entry_sketch(struct body_range text);
/* Frees the value, and leaves an empty one. First point row.key to a copy of the key. */
void dump_entry_shrink(struct dump_entry *entry);
void dump_entry_close(struct dump_entry *entry);

/* Parses any JSON value like row_json_load(). Returns NULL if the text is not JSON. */
json_t *dump_entry_load(struct body_range text);
bool dump_entry_is_json(struct body_range text);

#endif
