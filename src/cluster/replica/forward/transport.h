/* What nodes send each other beside Raft's own messages: requests to the leader, and its responses.
 *
 * A batch travels as an AppendEntries of term 0, which no leader sends. So it needs no connection of its
 * own, and a node that does not know batches rejects it as an old message. Each entry is a frame: its
 * term is the number of the request, and its payload is in codec.h.
 *
 * Payloads end with zeros up to a multiple of 8 bytes. The message's previous index tells the
 * kind, and its previous term is the run of the process that asks. Its commit index is the sender's term,
 * or 0 from release 0.2. A batch may get lost or overtake another, but it never comes twice. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_FORWARD_TRANSPORT_H
#define TIERKV_CLUSTER_REPLICA_FORWARD_TRANSPORT_H

#include <raft.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct driver;

/* The numbers travel. messages.c has the receiver of each kind. */
enum forward_kind {
    FORWARD_NONE,
    FORWARD_REQUESTS,
    FORWARD_RESPONSES,
    FORWARD_WANTED,
    FORWARD_CONFIRMED,
    FORWARD_HINTS_WANTED,
    FORWARD_HINTS,
    FORWARD_LETTER,
    FORWARD_REPLY,
    FORWARD_PULSE = 11,
    FORWARD_ECHO = 12,
    FORWARD_CLOCK = 13,
    FORWARD_RELEASE_WANTED = 16,
    FORWARD_RELEASE = 17,
    FORWARD_REACH_WANTED = 18,
    FORWARD_REACH = 19,
    FORWARD_PART_WANTED = 20,
    FORWARD_PART = 21,
    FORWARD_VALUE_WANTED = 22,
    FORWARD_VALUE = 23,
    FORWARD_KINDS
};

/* A frame as its receiver gets it. The receiver borrows the address and the payload. */
struct forward_frame {
    enum forward_kind kind;
    raft_id from;
    const char *address; /* The sender's; NULL: this node is the sender */
    raft_term term;      /* The sender's; 0: not known, or this node is the sender */
    uint64_t run, number;
    const unsigned char *payload;
    size_t bytes;
};

#define FORWARD_FRAMES_MAX 1024
/* No further frame is added beyond this size. */
#define FORWARD_BATCH_BYTES_MAX (1u << 20)

struct forward_batch {
    enum forward_kind kind;
    uint64_t run;
    size_t n, bytes, capacity;
    unsigned char *payload; /* From raft_malloc */
    struct {
        uint64_t number;
        size_t at, bytes;
    } frames[FORWARD_FRAMES_MAX];
};

/* Begins an empty batch. */
void forward_batch_begin(struct forward_batch *batch, enum forward_kind kind, uint64_t run);
bool forward_batch_is_full(const struct forward_batch *batch);
/* Adds a frame and returns the room for its payload, filled with zeros. NULL: out of memory. */
unsigned char *forward_batch_add(struct forward_batch *batch, uint64_t number, size_t bytes);
/* Sends the frames and empties the batch. False: they are lost, since memory is short or too many
 * messages wait for that node. */
bool forward_batch_send(struct forward_batch *batch, struct driver *driver, raft_id to);
/* The same. If the node is no longer in the configuration, the frames go to this address. */
bool forward_batch_send_at(struct forward_batch *batch, struct driver *driver, raft_id to,
                           const char *address);
void forward_batch_free(struct forward_batch *batch);

/* FORWARD_NONE: the message is Raft's own. */
enum forward_kind forward_kind(const struct raft_message *message);
/* The frame in that entry of a batch. */
struct forward_frame forward_frame_of(const struct raft_message *message, unsigned i);
/* Whether the message rejects a batch of this kind. A release that does not know the kind answers so. */
bool forward_is_rejection(const struct raft_message *message, enum forward_kind kind);

#endif
