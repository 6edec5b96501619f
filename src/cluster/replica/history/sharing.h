/* Shares the history between the members of a cluster. Members answer each other's queries, and
 * copy the parts that they lack.
 *
 * Nothing is sent while this node's own history answers completely. Each message is one frame
 * (cluster/replica/messages/transport.h) of little-endian u64 fields:
 *
 *   MESSAGES_REACH_WANTED   zero
 *   MESSAGES_REACH          oldest, wanted, is_in_trouble (see struct history_reach)
 *   MESSAGES_PART_WANTED    offset, largest size of the part, size of the question;
 *                          at offset 0 the encoded question follows (codec.h)
 *   MESSAGES_PART           status (one of REPLICA_ERRORS, as a positive number), stamp (an id
 *                          of the answer), size of the answer, offset, size of the part;
 *                          the bytes of the part follow
 *
 * The requester fetches an answer part by part, as its flow-control window allows. So log entries
 * never wait behind a large answer. An answer ends with its XXH3 checksum. A lost frame is requested
 * again.
 *
 * Everything runs on the Raft loop, unless marked otherwise.
 */
#ifndef TIERKV_CLUSTER_REPLICA_HISTORY_SHARING_H
#define TIERKV_CLUSTER_REPLICA_HISTORY_SHARING_H

#include "base/bytes.h"
#include "base/rate.h"
#include "cluster/peer/window.h"
#include "cluster/replica/history/codec.h"
#include "cluster/replica/messages/member_request.h"
#include "cluster/replica/status.h"
#include "history/history.h"

/* ---- Querying this node's own history: lookup.c ---- */

/* One query of the local history. The owner embeds this struct in its own, and sets `operation` and
 * the two callbacks. */
struct history_lookup {
    struct history_query query;
    struct inbox_item item;
    struct replica *replica;
    struct replica_operation *operation; /* Receives the answer and the status */
    /* Called on the history's thread when the answer is ready; may be NULL. If it returns true, it
     * has taken ownership of the lookup. Otherwise `landed` is then called on the Raft loop. */
    bool (*answered)(struct history_lookup *lookup);
    void (*landed)(struct history_lookup *lookup);
};

/* Starts the lookup, which answers as of the applied position `moment`. Returns 0, or a REPLICA_
 * code and then calls no callback. */
int history_lookup_begin(struct replica *replica, struct history_lookup *lookup,
                         struct history_moment moment);
/* Whether a lookup would hang or fail because of the cold disk. Call it only on a node that keeps a
 * history. */
bool history_lookup_is_hopeless(const struct replica *replica);
/* Calls `landed` for each lookup that the history's thread has finished. */
void history_lookups_land(struct replica *replica);

/* ---- How far back the histories of the other members reach: reach.c ---- */

struct history_reach {
    raft_id id;
    enum { SHARING_REACH_AWAITED, SHARING_REACH_KNOWN, SHARING_REACH_SILENT } state;
    /* The next three fields hold the member's last report, and are valid in SHARING_REACH_KNOWN. */
    /* The member's history is complete from this revision on; 0: it has no history, or cannot use
     * it now. */
    uint64_t oldest;
    /* The member has yet to copy the history up to this revision from others; 0: it needs no copy.
     */
    uint64_t wanted;
    bool is_in_trouble;

    uint64_t told_ms;
    /* Timer ticks since the member was asked. Ticks are counted instead of time, so that a pause of
     * this process does not make the member look silent. */
    uint64_t n_ticks;
    uint64_t late_ms; /* When a request to the member last timed out; 0: never */
};

/* Lists the other voters and observers in sharing.reaches. Asks a member how far back its history
 * reaches if the member is new, or if its last report is over a second old. */
void history_reach_survey(struct replica *replica);
/* Records that a request to the member `id` has timed out. */
void history_reach_doubt(struct replica *replica, raft_id id);
/* Answers a MESSAGES_REACH_WANTED frame: tells how far back the local history reaches. */
void history_reach_tell(struct replica *replica, const struct messages_frame *frame);
/* Stores the report from a MESSAGES_REACH frame. */
void history_reach_receive(struct replica *replica, const struct messages_frame *frame);
/* Asks again those members that have not reported, and marks them as silent after a timeout. */
void history_reach_tick(struct replica *replica);

enum history_need { HISTORY_NEED_NONE, HISTORY_NEED_SURE, HISTORY_NEED_UNKNOWN };
/* On the leader: whether the member `id` may have history that the others have yet to copy. The
 * result is HISTORY_NEED_UNKNOWN while a living member's report is awaited, for at most 2 s. */
enum history_need history_reach_need(struct replica *replica, raft_id id);

/* ---- Sending a query to one member and fetching its answer: ask.c ---- */

/* One request to another member. The owner embeds this struct in its own, and sets the fields above
 * `open`. The others start zeroed. */
struct history_asking {
    unsigned char *question; /* From history_question_encode; borrowed */
    size_t question_bytes;
    /* Timeout: after this long without progress, the request fails with REPLICA_UNREACHABLE. */
    uint64_t patience_ms;
    /* Called once, when the request ends. With status 0, the callback owns `answer`: a copy of the
     * requested operation that holds the member's results. */
    void (*done)(struct replica *replica, struct history_asking *asking, int status,
                 struct replica_operation *answer);

    struct member_request open;
    struct member_parts answer;
    uint64_t stamp, progress_ms;
};

/* Sends the question to the member `to`. asking->done is called later, never from within this call.
 */
void history_ask(struct replica *replica, struct history_asking *asking, raft_id to);
void history_ask_receive(struct replica *replica, const struct messages_frame *frame);
void history_ask_tick(struct replica *replica);
void history_ask_abandon(struct replica *replica);

/* ---- Answering the queries of other members: serve.c ---- */

#define HISTORY_PART_BYTES_MAX   (1u << 20)
#define HISTORY_ANSWER_BYTES_MAX (256u << 20)

/* Handles a MESSAGES_PART_WANTED frame: queues a new question, or sends the requested part of an
 * answer that is ready. */
void history_serve_receive(struct replica *replica, const struct messages_frame *frame);
/* Frees finished questions, and passes the next waiting one to the local history. */
void history_serve_turn(struct replica *replica);

/* ---- Answering the queries of this node's clients: query.c ---- */

/* Takes over a REPLICA_HISTORY, REPLICA_CHANGES or REPLICA_HISTORY_COPY operation, and answers it
 * as of `moment`. For the first two types, other members are asked if the local answer is
 * incomplete. */
void history_query_take(struct replica *replica, struct replica_operation *operation,
                        struct history_moment moment);
/* Sends waiting queries to other members, and fails the queries that have waited too long. */
void history_query_turn(struct replica *replica);
/* Entry point for a REPLICA_HISTORY, REPLICA_CHANGES or REPLICA_HISTORY_COPY operation. Answers at
 * once if the state alone decides the result. Otherwise calls history_query_take() with the applied
 * position. */
void history_operation_take(struct replica *replica, struct replica_operation *operation);

/* ---- Copying the history that this node lacks: copier.c ---- */

struct history_copier {
    /* The history is copied piece by piece from one member, the "source". In SHARING_COPIER_IDLE no
     * source is chosen. Each piece is first due (WANTS), then requested (FETCHES), received
     * (HOLDS), and written (STORES). After the last piece or a failure, the state is IDLE again. */
    enum {
        SHARING_COPIER_IDLE,
        SHARING_COPIER_WANTS,
        SHARING_COPIER_FETCHES,
        SHARING_COPIER_HOLDS,
        SHARING_COPIER_STORES
    } state;
    uint64_t copied_bytes; /* Bytes copied since the replica started */
    /* The revision up to which the history wants a copy (history_status.wanted). When it changes,
     * all fields below are reset. */
    uint64_t wanted;
    /* The revision at which the history of the last completely copied member began; 0 if no copy is
     * complete yet. */
    uint64_t reached;
    /* A member's history was copied completely, and that member was not itself waiting to copy
     * missing history. */
    bool has_whole_source;
    bool has_ended;
    uint64_t after_ms, pause_ms; /* Earliest time for the next step; current backoff */
    struct rate rate;
    raft_id source, failed;
    uint64_t source_oldest;
    bool is_source_whole;
    unsigned n_repeats;
    struct history_copy next;
    struct history_asking asking;
    struct history_lookup lookup; /* lookup.operation holds the fetched piece */
};

/* Returns the log index and the revision that this node has applied. */
struct history_moment history_moment_now(const struct replica *replica);
/* Asks the member `to` for the piece that `next` describes. copier.c and repairer.c both use this
 * function. Returns false if memory runs out. */
bool history_piece_ask(struct replica *replica, struct history_asking *asking,
                       struct history_copy *next, raft_id to);
/* Sets up the rate limit for the pieces of one copy or repair. */
void history_piece_rate_init(const struct replica *replica, struct rate *rate);
/* Fetches or stores the next piece, once the rate limit allows it. */
void history_copier_turn(struct replica *replica);
/* Checks whether the history wants a copy, and if so chooses a member to copy from. */
void history_copier_tick(struct replica *replica);

/* ---- Repairing damaged changes with the copies of other members: repairer.c ---- */

struct history_repairer {
    uint64_t number; /* Serial number of `holes`, the damaged ranges being repaired */
    struct history_holes holes;
    enum {
        SHARING_REPAIRER_IDLE,
        SHARING_REPAIRER_WANTS,
        SHARING_REPAIRER_FETCHES,
        SHARING_REPAIRER_STORES
    } state;
    size_t hole, member; /* Current indexes into `holes` and sharing.reaches */
    uint64_t began_ms, after_ms;
    struct rate rate;
    struct history_copy next;
    struct history_asking asking;
    struct history_lookup lookup; /* lookup.operation holds the fetched piece */
};

/* Requests the next piece of a running repair, or ends the repair after the last damaged range. */
void history_repairer_turn(struct replica *replica);
/* Starts a repair if the history reports new damaged ranges. */
void history_repairer_tick(struct replica *replica);

/* ---- Common state and entry points: sharing.c ---- */

/* The state of all parts above. To initialize it, zero it and call history_sharing_open(). */
struct history_sharing {
    bool has_ended;
    struct inbox *landing; /* Finished lookups on their way to the Raft loop (lookup.c) */

    struct history_reach reaches[REPLICA_MEMBERS_MAX]; /* One for each other member (reach.c) */
    size_t n_reaches;

    struct member_requests askings; /* The requests in flight (ask.c) */
    struct window window;
    uint64_t received_bytes; /* Total size of all answer parts received */

    struct history_copier copier;
    struct history_repairer repairer;

    /* Requests from other members, oldest first (serve.c). */
    struct history_incoming_request *incoming;
    uint64_t stamp; /* Counter for the stamps, the ids of the answers that this node gives */

    /* Queue of the clients' queries that wait to be sent to another member (query.c). */
    struct history_inquiry *waiting, *last_waiting;
    size_t n_asking;
    bool is_due; /* Set after any event that may let a query in `waiting` continue */
};

/* Creates the inbox for finished lookups. Returns 0, or -1 if memory or descriptors run out. Call
 * history_sharing_close() in either case. */
int history_sharing_open(struct history_sharing *sharing);
void history_sharing_close(struct history_sharing *sharing);
/* Whether this node may send history requests to other members. */
bool history_sharing_is_possible(const struct replica *replica);
/* Like messages_words_send(), but sends nothing after history_sharing_abandon(). */
void history_sharing_send(struct replica *replica, struct messages_envelope envelope,
                          const uint64_t *words, size_t n_words, const void *bytes, size_t n);
/* Handles a received frame of one of the four kinds listed at the top of this file. */
void history_sharing_receive(struct replica *replica, const struct messages_frame *frame);
/* Advances all lookups, queries, copies and repairs. Call it once in each iteration of the Raft
 * loop. */
void history_sharing_turn(struct replica *replica);
/* Handles timeouts and retries, and starts copies and repairs. Call it every
 * REPLICA_HOUSEKEEPING_MS. */
void history_sharing_tick(struct replica *replica);
/* Ends all sharing when the node stops, and returns the waiting operations to their requesters.
 * Operations that the history's thread still holds are left, so call it again after
 * history_feed_stop(). */
void history_sharing_abandon(struct replica *replica);

#endif
