/* Decodes etcd's protobuf requests into C structs. Byte strings in the result point into the
 * message. Unknown fields are ignored. If a single-valued field occurs twice, its last value
 * counts. A known field with the wrong wire type is an error. No I/O. */
#ifndef TIERKV_API_ETCD_PROTO_READ_H
#define TIERKV_API_ETCD_PROTO_READ_H

#include "api/etcd/proto.h"
#include "api/etcd/schema.h"

/* The state of a decoder. Initialize it with zeros, and set `arena` if the message may be a
 * transaction. Only the first error is recorded. */
struct proto_reader {
    struct arena *arena;
    unsigned depth; /* Current nesting depth of transactions */
    size_t n_items; /* Compares and operations of all transactions so far */
    int code;       /* gRPC status code of the first error; 0: no error */
    const char *fault;
};

/* Decodes `message` into `ret_object`, the struct that `type` describes. Check reader->code
 * afterwards. Does nothing if `type` is NULL. */
void proto_read(struct proto_reader *reader, const struct etcd_message *type,
                struct kv_bytes message, void *ret_object);

#endif
