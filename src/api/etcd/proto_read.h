/* Reads requests in the protocol buffers of etcd. Bytes are borrowed from the message. Fields that are not
 * known are ignored, and of a repeated one the last counts. A known field of another type is a fault. No I/O. */
#ifndef TIERKV_API_ETCD_PROTO_READ_H
#define TIERKV_API_ETCD_PROTO_READ_H

#include "api/etcd/proto.h"
#include "kv/arena.h"

/* Begins with the arena that gets the operations of transactions. Keeps the first fault. */
struct proto_reader {
    struct arena *arena;
    unsigned depth; /* Of the transaction that is being read */
    size_t n_items; /* Compares and operations of all transactions so far */
    int code;       /* gRPC's code of the fault; 0: there is none */
    const char *fault;
};

void proto_read_range(struct proto_reader *reader, struct kv_bytes message,
                      struct kv_range *ret_range);
void proto_read_put(struct proto_reader *reader, struct kv_bytes message, struct kv_put *ret_put);
void proto_read_delete_range(struct proto_reader *reader, struct kv_bytes message,
                             struct kv_delete *ret_delete_range);
void proto_read_txn(struct proto_reader *reader, struct kv_bytes message,
                    struct kv_branch *ret_txn);
/* Fills in the request of auth->verb. The rest of `auth` is zeros. */
void proto_read_auth(struct proto_reader *reader, struct kv_bytes message, struct etcd_auth *auth);
/* For messages that have only numbers: those of the fields from 1 to n, which is 3 at most. */
void proto_read_numbers(struct proto_reader *reader, struct kv_bytes message, int64_t *ret_numbers,
                        size_t n);

void proto_fault(struct proto_reader *reader, int code, const char *fault);
/* Takes the next field, as proto_next() does. False: the message has ended, or there is a fault. `types` has a
 * letter for each known field from 1 on: n for a number, b for bytes or a message, p for a list of numbers, which
 * may be packed. */
bool proto_read_field(struct proto_reader *reader, struct kv_bytes *message, const char *types,
                      struct proto_field *ret_field);
/* The message has ended: notes a fault if its rest could not be read. */
void proto_read_end(struct proto_reader *reader, struct kv_bytes rest);

#endif
