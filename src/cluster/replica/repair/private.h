/* Types and functions that the files of repair/ share. The "asking" side fetches copies for this
 * node, and the "serving" side answers other members. All of it runs on the Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_REPAIR_PRIVATE_H
#define TIERKV_CLUSTER_REPLICA_REPAIR_PRIVATE_H

#include "cluster/peer/window.h"
#include "cluster/replica/messages/member_request.h"
#include "cluster/replica/repair/message.h"
#include "cluster/replica/repair/repair.h"

#include <stdatomic.h>
#include <uv.h>

/* The rate limit. The asking and the serving side each get a budget of REPAIR_TICK_BYTES per timer
 * tick, and can save up two ticks' worth. Work beyond the budget waits for the next tick. A request
 * costs the value bytes that it transfers plus REPAIR_QUESTION_COST_BYTES. This allows 80 MiB or
 * 40,000 requests a second. */
#define REPAIR_TICK_BYTES          (8 << 20)
#define REPAIR_QUESTION_COST_BYTES 2048
/* The memory limit of the asking side, and of the serving side. Once the values that a side works
 * on reach this total size, further values wait. Only the serving side exempts small values. */
#define REPAIR_HELD_BYTES_MAX (32u << 20)
#define REPAIR_MEMBERS_MAX    64 /* Sets of members are 64-bit masks */

/* An asynchronous read of this node's copy of a value. Starts zeroed. */
struct repair_lookup {
    struct tiers_read read;
    enum { REPAIR_LOOKUP_WAITS, REPAIR_LOOKUP_READS, REPAIR_LOOKUP_DONE } state;
    const struct tiers_damaged *value;
    enum repair_verdict verdict;       /* The result, in REPAIR_LOOKUP_DONE */
    const struct tiers_record *record; /* The good copy, if the verdict is REPAIR_PART */
};

struct repair_member {
    raft_id id;
    uint64_t asked_ms;
    /* When the member last sent a part of a value; 0 if it never did, or has been slow to answer
     * since. */
    uint64_t answered_ms;
    bool owes; /* The member has not answered since the last request */
    /* Timer ticks for which this node has been waiting for the member's answer. */
    unsigned quiet_ticks;
};

struct repair_asking {
    struct member_requests attempts; /* The repairs in progress */
    size_t held_bytes;
    /* Repairs that wait until this node has applied more of the log. */
    struct member_requests parked;
    uint64_t parked_index; /* The lowest log index that a parked repair waits for */
    bool may_take;         /* The engine may have another damaged value to repair */
    int64_t allowance_bytes;
    struct window window;
    struct repair_member members[REPAIR_MEMBERS_MAX]; /* In the order of Raft's configuration */
    uint64_t others; /* Bit mask of the `members` that may be asked. */
    uint64_t n_received;
};

struct repair_serving {
    struct repair_incoming_request *incoming;
    size_t held_bytes;
    int64_t allowance_bytes;
    uint64_t n_sent;
};

struct repair {
    struct replica *replica;
    bool runs;
    atomic_bool has_news; /* The engine has found damage */
    bool has_told_of_index;
    struct tiers_reader *reader; /* NULL until the first lookup */
    uv_poll_t reader_readable;
    struct messages_batch batch;
    raft_id batch_to;
    struct repair_asking asking;
    struct repair_serving serving;
};

/* Queues a frame, which is sent by the end of this iteration of the Raft loop. If memory runs out,
 * the frame is lost. */
void repair_send(struct repair *repair, struct messages_envelope envelope, coder_function code,
                 void *subject);

/* Starts reading the local copy of `value`, unless the read has begun. Call it in each iteration of
 * the Raft loop until it returns true, which means that the read is done. `value` must stay valid
 * until then. */
bool repair_lookup_run(struct repair *repair, struct repair_lookup *lookup,
                       const struct tiers_damaged *value);
/* Cancels the read or releases its record, and resets the lookup. May be called in any state. */
void repair_lookup_end(struct repair *repair, struct repair_lookup *lookup);
void repair_lookups_close(struct repair *repair);

void repair_ask_receive(struct repair *repair, const struct messages_frame *frame,
                        const struct repair_answer *answer);
void repair_ask_turn(struct repair *repair);
void repair_ask_tick(struct repair *repair);
void repair_ask_abandon(struct repair *repair);

void repair_serve_receive(struct repair *repair, const struct messages_frame *frame,
                          const struct repair_question *question);
void repair_serve_turn(struct repair *repair);
void repair_serve_abandon(struct repair *repair);

#endif
