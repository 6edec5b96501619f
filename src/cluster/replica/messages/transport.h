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
enum messages_kind {
    MESSAGES_NONE,
    MESSAGES_REQUESTS,
    MESSAGES_RESPONSES,
    MESSAGES_WANTED,
    MESSAGES_CONFIRMED,
    MESSAGES_HINTS_WANTED,
    MESSAGES_HINTS,
    MESSAGES_LETTER,
    MESSAGES_REPLY,
    MESSAGES_PULSE = 11,
    MESSAGES_ECHO = 12,
    MESSAGES_CLOCK = 13,
    MESSAGES_RELEASE_WANTED = 16,
    MESSAGES_RELEASE = 17,
    MESSAGES_REACH_WANTED = 18,
    MESSAGES_REACH = 19,
    MESSAGES_PART_WANTED = 20,
    MESSAGES_PART = 21,
    MESSAGES_VALUE_WANTED = 22,
    MESSAGES_VALUE = 23,
    MESSAGES_BID = 24,
    MESSAGES_FAREWELL = 25,
    MESSAGES_FAREWELL_REPLY = 26,
    MESSAGES_KINDS
};

/* A frame as its receiver gets it. The receiver borrows the address and the payload. */
struct messages_frame {
    enum messages_kind kind;
    raft_id from;
    const char *address; /* The sender's address; NULL if this node is the sender */
    raft_term term;      /* The sender's term; 0 if this node is the sender */
    uint64_t run, number;
    const unsigned char *payload;
    size_t bytes;
};

#define MESSAGES_FRAMES_MAX 1024
/* A batch takes no further frame once it has reached this size. */
#define MESSAGES_BATCH_BYTES_MAX (1u << 20)

struct messages_batch {
    enum messages_kind kind;
    uint64_t run;
    size_t n, bytes, capacity;
    unsigned char *payload; /* The payloads of all frames; from raft_malloc */
    struct {
        uint64_t number;
        size_t at, bytes;
    } frames[MESSAGES_FRAMES_MAX];
};

/* Begins an empty batch. */
void messages_batch_begin(struct messages_batch *batch, enum messages_kind kind, uint64_t run);
bool messages_batch_is_full(const struct messages_batch *batch);
/* Adds a frame, and returns the zeroed buffer for its payload. Returns NULL if out of memory. */
unsigned char *messages_batch_add(struct messages_batch *batch, uint64_t number, size_t bytes);
/* Sends the frames and empties the batch. Returns false if they were dropped, because memory is
 * short or too many messages are queued for that node. */
bool messages_batch_send(struct messages_batch *batch, struct driver *driver, raft_id to);
/* Like messages_batch_send, but sends to `address` if the node is no longer in the configuration. */
bool messages_batch_send_at(struct messages_batch *batch, struct driver *driver, raft_id to,
                            const char *address);
void messages_batch_free(struct messages_batch *batch);

/* Returns the kind of a batch, or MESSAGES_NONE for an ordinary message of Raft. */
enum messages_kind messages_kind(const struct raft_message *message);
/* Returns frame `i` of a received batch. */
struct messages_frame messages_frame_of(const struct raft_message *message, unsigned i);

#endif
