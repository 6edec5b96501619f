/* Decodes the JSON requests of etcd's gateway. Numbers may be quoted, bytes are base64, and field
 * names may be in snake_case or camelCase. Unknown fields are ignored. Does no I/O. */
#ifndef TIERKV_API_ETCD_JSON_READ_H
#define TIERKV_API_ETCD_JSON_READ_H

#include "api/etcd/schema.h"

#include <jansson.h>

/* The decoder's state. The caller sets `arena`, which receives the decoded bytes, and zeroes the
 * rest. Decoding stops at the first error. */
struct json_reader {
    struct arena *arena;
    unsigned depth; /* The current nesting depth of transactions */
    size_t n_items; /* The number of compares and operations read so far */
    int code;       /* The gRPC status code of the first error; 0: no error */
    char fault[160];
};

/* Parses the first JSON object of a body. An empty body counts as {}. Sets *ret_used to the offset
 * of the next object. Returns NULL after recording an error in the reader. */
json_t *json_read_body(struct json_reader *reader, const char *text, size_t n, size_t *ret_used);
/* Returns the field with this snake_case name, or with its camelCase form. Returns NULL if the
 * field is absent or null. */
const json_t *json_member(const json_t *object, const char *name);
/* Decodes `json` into the struct that `type` describes. Does nothing if `type` is NULL. */
void json_read(struct json_reader *reader, const struct etcd_message *type, const json_t *json,
               void *ret_object);

/* Records an error with gRPC's status INVALID_ARGUMENT, unless the reader already has one. */
void json_fault(struct json_reader *reader, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
