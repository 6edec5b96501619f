/* The transport for messages between nodes that are not part of Raft, such as forwarded requests
 * and their responses. Each message is a "frame", and frames of one kind travel together in a
 * "batch".
 *
 * A batch is sent as an AppendEntries of term 0, which no leader sends. So it needs no connection
 * of its own. The fields are used as follows:
 *
 *   prev_log_index    the kind of the batch
 *   prev_log_term     the "run": a random id that the asking node chooses at each start
 *   leader_commit     the sender's term
 *   an entry's term   the frame's number, for example the number of a request
 *   an entry's data   the frame's payload, padded with zeros to a multiple of 8 bytes
 *
 * forward/codec.h has the payloads of forwarded requests. A batch may get lost or overtake another,
 * but it never arrives twice. All functions run on the Raft loop.
 */
#ifndef TIERKV_CLUSTER_REPLICA_MESSAGES_TRANSPORT_H
#define TIERKV_CLUSTER_REPLICA_MESSAGES_TRANSPORT_H

#include "cluster/replica/messages/coder.h"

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
    MESSAGES_RPC_REQUEST,
    MESSAGES_RPC_REPLY,
    MESSAGES_STATUS_REPORT = 11,
    MESSAGES_STATUS_REPLY = 12,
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

/* What a frame that is sent has besides its payload. */
struct messages_envelope {
    enum messages_kind kind;
    raft_id to;
    uint64_t run, number;
    const char *address; /* Used if `to` is not in the configuration; may be NULL */
};

/* Returns the envelope for a reply of this kind, without an address. */
static inline struct messages_envelope messages_reply(const struct messages_frame *request,
                                                      enum messages_kind kind)
{
    return (struct messages_envelope){kind, request->from, request->run, request->number, NULL};
}

/* Whether `reply` answers the request, which may be a repetition. */
static inline bool messages_answers(const struct messages_envelope *reply,
                                    const struct messages_frame *request)
{
    return reply->to == request->from && reply->run == request->run &&
           reply->number == request->number;
}

/* These two send one frame at once. They return false if it was dropped, because memory is short or
 * too many messages are queued for that node. The payload of messages_words_send is `words`, as
 * little-endian u64, and then the `n` bytes at `bytes`, or zeros if that is NULL. */
bool messages_send(struct driver *driver, struct messages_envelope envelope, coder_function code,
                   void *subject);
bool messages_words_send(struct driver *driver, struct messages_envelope envelope,
                         const uint64_t *words, size_t n_words, const void *bytes, size_t n);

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
/* Adds a frame with the payload that `code` writes. Returns false if out of memory. */
bool messages_batch_encode(struct messages_batch *batch, uint64_t number, coder_function code,
                           void *subject);
/* Sends the frames and empties the batch. Returns false if they were dropped. */
bool messages_batch_send(struct messages_batch *batch, struct driver *driver, raft_id to);
void messages_batch_free(struct messages_batch *batch);

/* Returns the kind of a batch, or MESSAGES_NONE for an ordinary message of Raft. */
enum messages_kind messages_kind(const struct raft_message *message);
/* Returns frame `i` of a received batch. */
struct messages_frame messages_frame_of(const struct raft_message *message, unsigned i);

#endif
