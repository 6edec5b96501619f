/* Bytes that wait for a connection: a message with its payloads in place, a slice of one, or a preamble. */
#ifndef TIERKV_CLUSTER_PEER_SENDING_H
#define TIERKV_CLUSTER_PEER_SENDING_H

#include "cluster/peer/wire.h"

#include <uv.h>

struct sender;

struct sending {
    uv_write_t write;
    struct sender *sender; /* NULL: given up, or not in a sender's queue yet */
    struct sending *next;
    wire_done done; /* May be NULL */
    void *owner;
    uint64_t since_ms;
    bool written; /* libuv has it, and returns it */
    bool is_cut;  /* Slices have taken some of its bytes */
    size_t bytes; /* That no slice has taken */
    size_t n_buffers;
    size_t n_used;      /* Buffers that are encrypted, or cut into slices, to their end */
    uv_buf_t buffers[]; /* The bytes of the first one come after the buffers */
};

/* Each of these returns NULL if memory is short. */

/* Has room for n_buffers. The caller fills *ret_head, which is the first one. */
struct sending *sending_new(size_t n_buffers, size_t head_bytes, unsigned char **ret_head);
/* With its checksums. */
struct sending *sending_of_message(const struct raft_message *message);
/* Cuts off the next bytes of `whole`, which may be NULL for an empty slice. The last slice takes `whole` over. */
struct sending *sending_slice(struct sending *whole, size_t bytes);

/* Tells the owner that the payloads are not needed any more. Frees the sending, unless libuv has it. */
void sending_end(struct sending *sending);

#endif
