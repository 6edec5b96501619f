/* Paces large deletes, so that other writes go on.
 *
 * A command of a few bytes can delete tens of thousands of keys. Each key leaves a tombstone in
 * memory until a flush, and a full memory stops all writes. The rate limits of throttle.h count the
 * bytes of entries, and so do not slow such commands. Therefore the leader proposes them in
 * "steps":
 *
 * - A step is one large delete, or several smaller ones. One step is under way at a time.
 * - A rest follows each step, in which the writes that have waited for it are committed.
 * - A step begins only while the unflushed tombstones, the "debt" of flush_debt.h, fill less than a
 *   quarter of the engine's room for unflushed writes. That holds for the leader and for each
 *   follower. A flush waits for the history, so the history sets the pace, too.
 *
 * Deletes of a few keys pass the steps, up to an allowance for each flush. The leader stops waiting
 * for a follower that is silent or far behind. A delete that has waited for `delete_wait_ms_max` gets a step
 * whatever the debts are, so that its client does not time out.
 *
 * A client may give up a delete that waits, and then write a key in its range. The leader cannot
 * know that the client has gone. So no client's write passes a waiting write of the same key.
 *
 * The pace changes no command. Runs on the Raft loop.
 */
#ifndef TIERKV_CLUSTER_REPLICA_WRITE_PACER_H
#define TIERKV_CLUSTER_REPLICA_WRITE_PACER_H

#include "cluster/replica/queue.h"
#include "cluster/replica/write/flush_debt.h"

#include <raft.h>
#include <uv.h>

/* The lists of waiting writes. Clients' deletes and the replica's own, which expire keys and
 * leases, take turns for the steps. PACER_BEHIND has the writes that wait for an earlier write of
 * one of their keys. */
enum pacer_list { PACER_UNCOUNTED, PACER_CLIENTS, PACER_OWN, PACER_BEHIND, PACER_LISTS };

/* Starts zeroed. Only the functions below write it. */
struct pacer {
    /* Every node keeps these fields. */
    struct flush_debt debt;
    uint64_t flush_index;   /* The engine should flush the entries up to here at once */
    raft_index flush_asked; /* For truncate_flush_ask */

    struct replica_queue lists[PACER_LISTS];
    /* The last write of the step that is under way, or NULL. */
    const struct replica_operation *step;
    enum pacer_list step_list; /* Where the last step came from */
    uint64_t step_ms;          /* When the last step began */
    uint64_t own_step_ms;      /* When the last step from PACER_OWN began */
    uint64_t rest_until_ms;
    /* The keys of the small deletes that have passed since the flush of `passed_index`. */
    uint64_t passed_keys, passed_index;
    bool is_reading; /* The first uncounted write waits for the SSD */
};

/* Runs the pace stage for a write. Returns STAGE_HOLD or STAGE_PASS. If too many writes wait, or
 * the disk is full, the write passes at once, unless it would pass a write of the same key. Such a
 * write gets REPLICA_BUSY if too many wait. */
int pacer_take(struct replica *replica, struct replica_operation *write);
/* Asks for a flush if one is due, and releases the writes whose turn has come. Call it in each
 * iteration of the loop. */
void pacer_turn(struct replica *replica);
/* Returns when pacer_turn has work although no event wakes the loop, or 0. */
uint64_t pacer_due_ms(const struct replica *replica);
/* Notes that the applied entry `index` has left `bytes` of tombstones, as state_effects counts
 * them. Call it on every node. */
void pacer_applied(struct replica *replica, uint64_t index, uint64_t bytes);
/* Releases all waiting writes. Call it when this node loses leadership or stops. */
void pacer_forget(struct replica *replica);

/* The rest after a step lasts a quarter of the step's time, but at most this long. */
#define PACER_REST_MS_MAX 50

/* Ends the step if `write` is its last. Call it whenever a write has its result. */
static inline void pacer_settle(struct pacer *pacer, const struct replica_operation *write)
{
    if (write == pacer->step) {
        /* The loop's own time has stood still while the step was applied. */
        const uint64_t now_ms = uv_hrtime() / 1000000;
        const uint64_t rest_ms = (now_ms - pacer->step_ms) / 4;
        pacer->rest_until_ms = now_ms + (rest_ms < PACER_REST_MS_MAX ? rest_ms : PACER_REST_MS_MAX);
        pacer->step = NULL;
    }
}

#endif
