/* Reads requests in the JSON of etcd's gateway. Numbers may be texts, bytes are base64, and names may be
 * in snake_case or camelCase. Members that are not known are ignored. No I/O. */
#ifndef TIERKV_API_ETCD_JSON_READ_H
#define TIERKV_API_ETCD_JSON_READ_H

#include "api/etcd/schema.h"

#include <jansson.h>

/* Begins with the arena that gets the bytes. After the first fault nothing more is read. */
struct json_reader {
    struct arena *arena;
    unsigned depth; /* Transactions that are being read */
    size_t n_items; /* Compares and operations of all transactions so far */
    int code;       /* gRPC's code of the fault; 0: there is none */
    char fault[160];
};

/* Reads the first object of a body; an empty body is one without members. *ret_used: the bytes up to the
 * next object. NULL: there is a fault. */
json_t *json_read_body(struct json_reader *reader, const char *text, size_t n, size_t *ret_used);
/* The value of a member by its name in snake_case. NULL: there is none, or it is null. */
const json_t *json_member(const json_t *object, const char *name);
/* Fills in the struct of the message. A NULL type reads nothing. */
void json_read(struct json_reader *reader, const struct etcd_message *type, const json_t *json,
               void *ret_object);

/* Notes a fault with code 3. */
void json_fault(struct json_reader *reader, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
