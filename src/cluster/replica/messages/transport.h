/* The transport for messages between nodes that are not part of Raft, such as forwarded requests
 * and their responses. Each message is a "frame", and frames of one kind travel together in a
 * "batch".
 *
 * A batch is sent as an AppendEntries of term 0, which no leader sends. So it needs no connection
 * of its own. The fields are
 * used as follows:
 *
 *   prev_log_index    the kind of the batch
 *   prev_log_term     the "run": a random id that the asking node chooses at each start
 *   leader_commit     the sender's term
 *   an entry's term   the frame's number, for example the number of a request
 *   an entry's data   the frame's payload, padded with zeros to a multiple of 8 bytes
 *
 * codec.h has the payloads of forwarded requests. A batch may get lost or overtake another, but it
 * never arrives twice. All functions run on the Raft loop.
 */
#ifndef TIERKV_CLUSTER_REPLICA_MESSAGES_TRANSPORT_H
#define TIERKV_CLUSTER_REPLICA_MESSAGES_TRANSPORT_H

#include <raft.h>
#include <stddef.h>
#include <stdint.h>

struct driver;

/* The kinds of frame. The numbers are part of the protocol, and must not change. messages.c has the
 * handler of each kind. */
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
    FORWARD_BID = 24,
    FORWARD_FAREWELL = 25,
    FORWARD_FAREWELL_REPLY = 26,
    FORWARD_KINDS
};

/* A frame as its receiver gets it. The receiver borrows the address and the payload. */
struct forward_frame {
    enum forward_kind kind;
    raft_id from;
    const char *address; /* The sender's address; NULL if this node is the sender */
    raft_term term;      /* The sender's term; 0 if this node is the sender */
    uint64_t run, number;
    const unsigned char *payload;
    size_t bytes;
};

#define FORWARD_FRAMES_MAX 1024
/* A batch takes no further frame once it has reached this size. */
#define FORWARD_BATCH_BYTES_MAX (1u << 20)

struct forward_batch {
    enum forward_kind kind;
    uint64_t run;
    size_t n, bytes, capacity;
    unsigned char *payload; /* The payloads of all frames; from raft_malloc */
    struct {
        uint64_t number;
        size_t at, bytes;
    } frames[FORWARD_FRAMES_MAX];
};

/* Begins an empty batch. */
void forward_batch_begin(struct forward_batch *batch, enum forward_kind kind, uint64_t run);
bool forward_batch_is_full(const struct forward_batch *batch);
/* Adds a frame, and returns the zeroed buffer for its payload. Returns NULL if out of memory. */
unsigned char *forward_batch_add(struct forward_batch *batch, uint64_t number, size_t bytes);
/* Sends the frames and empties the batch. Returns false if they were dropped, because memory is
 * short or too many messages are queued for that node. */
bool forward_batch_send(struct forward_batch *batch, struct driver *driver, raft_id to);
/* Like forward_batch_send, but sends to `address` if the node is no longer in the configuration. */
bool forward_batch_send_at(struct forward_batch *batch, struct driver *driver, raft_id to,
                           const char *address);
void forward_batch_free(struct forward_batch *batch);

/* Returns the kind of a batch, or FORWARD_NONE for an ordinary message of Raft. */
enum forward_kind forward_kind(const struct raft_message *message);
/* Returns frame `i` of a received batch. */
struct forward_frame forward_frame_of(const struct raft_message *message, unsigned i);

#endif
