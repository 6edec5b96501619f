/* Reads requests in the protocol buffers of etcd. Bytes are borrowed from the message. Fields that are not
 * known are ignored, and of a repeated one the last counts. A known field of another type is a fault. No I/O. */
#ifndef TIERKV_API_ETCD_PROTO_READ_H
#define TIERKV_API_ETCD_PROTO_READ_H

#include "api/etcd/proto.h"
#include "api/etcd/schema.h"

/* Begins as zeros, but for the arena, which only transactions need. Keeps the first fault. */
struct proto_reader {
    struct arena *arena;
    unsigned depth; /* Transactions that are being read */
    size_t n_items; /* Compares and operations of all transactions so far */
    int code;       /* gRPC's code of the fault; 0: there is none */
    const char *fault;
};

/* Fills in the struct of the message. A NULL type reads nothing. */
void proto_read(struct proto_reader *reader, const struct etcd_message *type,
                struct kv_bytes message, void *ret_object);

#endif
