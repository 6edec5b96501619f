/* The history belongs to the cluster: members answer each other's questions, and copy what they lack.
 *
 * Nothing is sent while this node's own history answers completely. All messages need cluster version 3. Each is one
 * frame (forward/transport.h) of little-endian u64:
 *
 *   FORWARD_REACH_WANTED   zero
 *   FORWARD_REACH          oldest, wanted, whether the member is in trouble
 *   FORWARD_PART_WANTED    offset, largest size of the part, size of the question; at offset 0 the question (codec.h)
 *   FORWARD_PART           status (of REPLICA_ERRORS, positive), stamp and size of the answer, offset, size; the bytes
 *
 * The asker fetches an answer part by part, as its window allows. So log entries never wait behind a large answer.
 * From cluster version 4 on, an answer ends with its XXH3. A frame that is lost is asked for again. Raft loop, unless marked otherwise. */
#ifndef TIERKV_CLUSTER_REPLICA_HISTORY_SHARING_H
#define TIERKV_CLUSTER_REPLICA_HISTORY_SHARING_H

#include "base/bytes.h"
#include "cluster/history/history.h"
#include "cluster/peer/window.h"
#include "cluster/replica/forward/transport.h"
#include "cluster/replica/history/codec.h"
#include "cluster/replica/status.h"

/* ---- This node's own history: lookup.c ---- */

/* Part of a larger struct. The owner sets the operation and the functions. */
struct history_lookup {
    struct history_query query; /* First */
    struct inbox_item item;
    struct replica *replica;
    struct replica_operation *operation; /* Gets the answer, and its status */
    /* On the history's thread; may be NULL. True: it has taken over the lookup, and `landed` is not called. */
    bool (*answered)(struct history_lookup *lookup);
    void (*landed)(struct history_lookup *lookup);
};

/* Answers as of that applied position. 0, or a REPLICA_ code and nothing is called. */
int history_lookup_begin(struct replica *replica, struct history_lookup *lookup,
                         struct history_moment moment);
/* Whether the cold disk would keep a lookup waiting, or is the reason why it fails. Needs a history. */
bool history_lookup_is_hopeless(const struct replica *replica);
void history_lookups_land(struct replica *replica);

/* ---- How far back the other members reach: reach.c ---- */

struct history_reach {
    raft_id id;
    enum { REACH_AWAITED, REACH_KNOWN, REACH_SILENT } state;
    /* While it is known */
    uint64_t oldest; /* 0: it keeps no history, or is in trouble */
    uint64_t wanted; /* See history_status */
    bool is_in_trouble;

    uint64_t told_ms;
    uint64_t n_ticks; /* Since it was asked. So a pause of this process is not blamed on it */
    uint64_t late_ms; /* When an answer last failed to come; 0: never */
};

/* Lists the other voters and observers in sharing.reaches, and asks those whose last word is over a second old. */
void history_reach_survey(struct replica *replica);
/* An answer of that member has not come in time. */
void history_reach_doubt(struct replica *replica, raft_id id);
void history_reach_tell(struct replica *replica, raft_id to, uint64_t run);
void history_reach_receive(struct replica *replica, raft_id from, struct bytes_reader frame);
void history_reach_tick(struct replica *replica);

/* ---- A question to one member: ask.c ---- */

/* Part of a larger struct. The owner sets the members above `next`. */
struct history_asking {
    unsigned char *question; /* From history_question_encode; borrowed */
    size_t question_bytes;
    uint64_t patience_ms; /* Without progress. Then REPLICA_UNREACHABLE */
    /* Called once. With status 0 it owns `answer`: an operation like the question's, with the member's results. */
    void (*done)(struct replica *replica, struct history_asking *asking, int status,
                 struct replica_operation *answer);

    struct history_asking *next;
    raft_id to;
    uint64_t number, stamp, sent_ms, progress_ms;
    unsigned char *answer;
    size_t n, capacity, total;
};

/* `done` is called later. */
void history_ask(struct replica *replica, struct history_asking *asking, raft_id to);
void history_ask_receive(struct replica *replica, raft_id from, uint64_t number,
                         struct bytes_reader frame);
void history_ask_tick(struct replica *replica);
void history_ask_abandon(struct replica *replica);

/* ---- Questions of other members: serve.c ---- */

#define HISTORY_PART_BYTES_MAX   (1u << 20)
#define HISTORY_ANSWER_BYTES_MAX (256u << 20)

void history_serve_receive(struct replica *replica, raft_id from, uint64_t run, uint64_t number,
                           struct bytes_reader frame);
void history_serve_turn(struct replica *replica);

/* ---- Questions of this node's clients: query.c ---- */

/* Takes a REPLICA_HISTORY, REPLICA_CHANGES or REPLICA_HISTORY_COPY. */
void history_query_take(struct replica *replica, struct replica_operation *operation,
                        struct history_moment moment);
void history_query_turn(struct replica *replica);
/* Takes a REPLICA_HISTORY, REPLICA_CHANGES or REPLICA_HISTORY_COPY. */
void history_operation_take(struct replica *replica, struct replica_operation *operation);

/* ---- The copy of what this node lacks: copier.c ---- */

struct history_copier {
    /* IDLE: no source. WANTS, FETCHES, HOLDS and STORES a piece, in that order; after the last one or a failure IDLE */
    enum { COPIER_IDLE, COPIER_WANTS, COPIER_FETCHES, COPIER_HOLDS, COPIER_STORES } state;
    uint64_t copied_bytes; /* Since the start */
    uint64_t wanted;       /* The history_status.wanted for which the following hold */
    uint64_t reached;      /* `oldest` of the last source that was copied to its end; 0: none was */
    bool has_whole_source; /* One of those wanted no copy itself */
    bool has_ended;
    uint64_t after_ms,
        pause_ms; /* When the next step may begin; the pause after the last failure */
    raft_id source, failed;
    uint64_t source_oldest;
    bool is_source_whole;
    unsigned n_repeats;
    struct history_copy next;
    struct history_asking asking;
    struct history_lookup lookup; /* Has the piece */
};

/* For both kinds of pieces: this node's position, and the question to a member. False: no memory. */
struct history_moment history_moment_now(const struct replica *replica);
bool history_piece_ask(struct replica *replica, struct history_asking *asking,
                       struct history_copy *next, raft_id to);
/* Moves the time of the next piece by what these bytes cost. */
void history_piece_pay(const struct replica *replica, size_t bytes, uint64_t *after_ms);
void history_copier_turn(struct replica *replica);
void history_copier_tick(struct replica *replica);

/* ---- Patches for the changes that are damaged here: repairer.c ---- */

struct history_repairer {
    uint64_t number; /* Of the last holes that were taken up */
    struct history_holes holes;
    enum { REPAIRER_IDLE, REPAIRER_WANTS, REPAIRER_FETCHES, REPAIRER_STORES } state;
    size_t hole, member; /* The present ones; the latter in sharing.reaches */
    uint64_t began_ms, after_ms;
    struct history_copy next;
    struct history_asking asking;
    struct history_lookup lookup; /* Has the piece */
};

void history_repairer_turn(struct replica *replica);
void history_repairer_tick(struct replica *replica);

/* ---- All together: sharing.c ---- */

/* Zeros and history_sharing_open are a valid start. */
struct history_sharing {
    bool has_ended;
    struct forward_batch batch;
    struct inbox *landing; /* lookup.c */

    struct history_reach reaches[REPLICA_MEMBERS_MAX]; /* reach.c */
    size_t n_reaches;

    struct history_asking *askings; /* ask.c */
    uint64_t number;                /* Of the last one */
    struct window window;
    uint64_t received_bytes; /* Of all parts */

    struct history_copier copier;
    struct history_repairer repairer;

    struct history_errand *errands; /* serve.c: the oldest first */
    uint64_t stamp;                 /* Of the last one */

    struct history_inquiry *waiting, *last_waiting; /* query.c: for a member to ask */
    size_t n_asking;
    bool is_due; /* Something has happened for which they may wait. Each part sets it */
};

/* 0, or -1: no memory or descriptors. Call history_sharing_close in either case. */
int history_sharing_open(struct history_sharing *sharing);
void history_sharing_close(struct history_sharing *sharing);
/* Whether members may be asked. */
bool history_sharing_is_possible(const struct replica *replica);
/* Sends the words, and after them `n` bytes. They may get lost. */
void history_sharing_send(struct replica *replica, enum forward_kind kind, raft_id to, uint64_t run,
                          uint64_t number, const uint64_t *words, size_t n_words, const void *bytes,
                          size_t n);
/* A frame of one of the four kinds. */
void history_sharing_receive(struct replica *replica, const struct forward_frame *frame);
/* Once in each turn of the loop. */
void history_sharing_turn(struct replica *replica);
/* Every REPLICA_HOUSEKEEPING_MS. */
void history_sharing_tick(struct replica *replica);
/* For a node that ends. Returns all operations but those that the history has: call it again after history_feed_stop. */
void history_sharing_abandon(struct replica *replica);

#endif
