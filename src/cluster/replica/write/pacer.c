/* Paces large deletes. pacer.h explains the design.
 *
 * 1. A write first waits for the earlier writes of its keys (overlap.h).
 * 2. A write that may be large (deletion.h) becomes a step at once, if no other one waits or is
 *    unflushed. So a lone delete costs nothing extra.
 * 3. Otherwise its keys are counted. It passes if they are few.
 * 4. Otherwise it waits for a step, and then until its part of the index is in memory.
 */
#include "cluster/replica/write/pacer.h"

#include "base/number.h"
#include "cluster/replica/health/status_report.h"
#include "cluster/replica/history/history_feed.h"
#include "cluster/replica/lease/leases.h"
#include "cluster/replica/operation_private.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/truncate.h"
#include "cluster/replica/write/deletion.h"
#include "cluster/replica/write/overlap.h"
#include "cluster/replica/write/stage.h"

#include "state/machine/store.h"
#include "tiers/backlog.h"

/* The debt limit is this fraction of the engine's room for unflushed writes. Other writes are
 * slowed from one half on, and a step may end above the limit. */
#define DEBT_SHARE 4
/* A mark of the debt stands for at least this fraction of the limit. */
#define MARK_SHARE 16
/* Smaller deletes share a step up to this many keys. One turn counts about as many. */
#define STEP_KEYS 8192
/* Counting the keys of a write costs as much as this many keys, even if it finds none. */
#define COUNT_KEYS_MIN 16
/* The leader stops waiting for a follower that has not flushed a step within this many times
 * `delete_wait_ms_max`. */
#define FOLLOWER_WAITS 3

/* ---- The debts of the leader and its followers ---- */

static uint64_t debt_bytes_max(const struct replica *replica)
{
    struct tiers_backlog backlog;
    tiers_backlog(replica->tiers, &backlog);
    return backlog.bytes_max / DEBT_SHARE;
}

static uint64_t flushed_index(const struct replica *replica)
{
    return atomic_load(&replica->truncation->durable_index);
}

static bool debts_are_low(const struct replica *replica)
{
    const struct flush_debt *debt = &replica->pacer->debt;
    const struct census *census = &replica->reports->census;
    const uint64_t bytes_max = debt_bytes_max(replica), now_ms = replica_now_ms(replica);
    const uint64_t wait_ms = FOLLOWER_WAITS * (uint64_t)replica->options.delete_wait_ms_max;
    const uint64_t old_ms = now_ms > wait_ms ? now_ms - wait_ms : 0;
    /* The first row of the census is the leader's. */
    for (size_t i = 1; i < census->n; i++) {
        const uint64_t index = census->rows[i].flushed_index;
        if (flush_debt_bytes(debt, index) >= bytes_max &&
            !flush_debt_is_older(debt, index, old_ms) &&
            driver_peer_answers(&replica->driver, census->rows[i].raft_id)) {
            return false;
        }
    }
    /* Steps that pile up before the history would make later writes wait for it. */
    return flush_debt_bytes(debt, flushed_index(replica)) < bytes_max &&
           !history_feed_lags(replica);
}

void pacer_applied(struct replica *replica, uint64_t index, uint64_t bytes)
{
    struct pacer *pacer = replica->pacer;
    if (bytes == 0) {
        return;
    }
    const uint64_t bytes_max = debt_bytes_max(replica);
    const struct flush_debt_mark mark = {index, replica_now_ms(replica), bytes};
    flush_debt_add(&pacer->debt, mark, bytes_max / MARK_SHARE);
    /* Flush each half of the limit, so that the next steps overlap with that flush. */
    const uint64_t begun_index = number_max(pacer->flush_index, flushed_index(replica));
    if (flush_debt_bytes(&pacer->debt, begun_index) >= bytes_max / 2) {
        pacer->flush_index = index;
        (void)history_feed_hurry(replica, index);
    }
}

/* ---- Holding writes ---- */

/* Waiting frees no disk space, and deletes do. */
static bool is_off(struct replica *replica)
{
    return replica->driver.health == DRIVER_SHORT_OF_SPACE || tiers_no_space(replica->tiers);
}

static size_t waiting_count(const struct replica *replica)
{
    return replica->queue.loads[OPERATION_WAITS_FOR_PACE].n;
}

static bool step_is_over(const struct replica *replica)
{
    return replica->pacer->step == NULL && replica_now_ms(replica) >= replica->pacer->rest_until_ms;
}

static bool is_idle(const struct replica *replica)
{
    return waiting_count(replica) == 0 && step_is_over(replica) &&
           flush_debt_bytes(&replica->pacer->debt, flushed_index(replica)) == 0 &&
           debts_are_low(replica);
}

static void step_begin(struct replica *replica, const struct replica_operation *last)
{
    replica->pacer->step = last;
    replica->pacer->step_ms = replica_now_ms(replica);
}

/* Whether a client's write changes a key of a client's write in one of the lists before `end`. */
static bool would_overtake(const struct pacer *pacer, const struct replica_operation *write,
                           enum pacer_list end)
{
    for (enum pacer_list list = 0; list < end; list++) {
        for (const struct replica_operation *earlier = pacer->lists[list].first;
             earlier != NULL && list != PACER_OWN; earlier = queue_next(earlier)) {
            if (overlap_exists(earlier, write)) {
                return true;
            }
        }
    }
    return false;
}

static int hold(struct replica *replica, struct replica_operation *write, enum pacer_list list)
{
    /* A write that comes again, as after the state machine has postponed it, keeps its deadline. */
    if (write->paced_until_ms == 0) {
        write->paced_until_ms = replica_now_ms(replica) + replica->options.delete_wait_ms_max;
    }
    queue_push(&replica->queue, &replica->pacer->lists[list], write, OPERATION_WAITS_FOR_PACE);
    return STAGE_HOLD;
}

static int hold_if_large(struct replica *replica, struct replica_operation *write)
{
    /* A contender (precedence.h) does not wait, because other writes wait for it. */
    if (!deletion_may_be_large(write) || write->contender != 0 || is_off(replica)) {
        return STAGE_PASS;
    }
    if (is_idle(replica)) {
        step_begin(replica, write);
        return STAGE_PASS;
    }
    if (!queue_may_hold(&replica->queue, NULL, OPERATION_WAITS_FOR_PACE)) {
        return STAGE_PASS;
    }
    if (!operation_is_own(write)) {
        overlap_prepare(write);
    }
    return hold(replica, write, PACER_UNCOUNTED);
}

int pacer_take(struct replica *replica, struct replica_operation *write)
{
    if (waiting_count(replica) == 0 || operation_is_own(write)) {
        return hold_if_large(replica, write);
    }
    overlap_prepare(write);
    if (!would_overtake(replica->pacer, write, PACER_LISTS)) {
        return hold_if_large(replica, write);
    }
    if (!queue_may_hold(&replica->queue, NULL, OPERATION_WAITS_FOR_PACE)) {
        return REPLICA_BUSY;
    }
    return hold(replica, write, PACER_BEHIND);
}

/* ---- Releasing writes ---- */

static void write_release(struct replica *replica, struct replica_operation *write)
{
    stage_end(replica, write, WRITE_PACE,
              leases_end_is_outdated(replica, write) ? REPLICA_NO_LEASE : STAGE_PASS);
}

/* Whether a delete of so many keys needs no step. If so, it is charged to the allowance. A single
 * key always passes, because its lease may be a lock for which others wait. */
static bool passes_steps(struct replica *replica, uint32_t keys)
{
    struct pacer *pacer = replica->pacer;
    if (keys <= 1) {
        return true;
    }
    if (pacer->passed_index != flushed_index(replica)) {
        pacer->passed_index = flushed_index(replica);
        pacer->passed_keys = 0;
    }
    if (keys > DELETION_FEW_KEYS ||
        pacer->passed_keys * STORE_TOMBSTONE_BYTES >= debt_bytes_max(replica) / 2) {
        return false;
    }
    pacer->passed_keys += keys;
    return true;
}

/* Counts the keys of the new writes. Each then passes, or goes on to wait for a step. */
static void writes_count(struct replica *replica)
{
    struct pacer *pacer = replica->pacer;
    struct replica_queue *uncounted = &pacer->lists[PACER_UNCOUNTED];
    for (uint64_t work = 0; uncounted->n > 0 && work < STEP_KEYS;) {
        pacer->is_reading =
            !deletion_count(replica, uncounted->first, &uncounted->first->deleted_keys);
        if (pacer->is_reading) {
            return;
        }
        struct replica_operation *write = queue_pop(&replica->queue, uncounted);
        work += COUNT_KEYS_MIN + number_min(write->deleted_keys, DELETION_FEW_KEYS);
        if (passes_steps(replica, write->deleted_keys)) {
            write_release(replica, write);
        } else {
            const enum pacer_list list = operation_is_own(write) ? PACER_OWN : PACER_CLIENTS;
            queue_push(&replica->queue, &pacer->lists[list], write, OPERATION_WAITS_FOR_PACE);
        }
    }
}

/* Whether the first write of the list may be proposed. Nobody waits for the replica's own writes,
 * so they have no deadline each. They get one step for each `delete_wait_ms_max`. */
static bool list_is_due(const struct replica *replica, enum pacer_list list, bool are_debts_low)
{
    const struct pacer *pacer = replica->pacer;
    const struct replica_operation *first = pacer->lists[list].first;
    if (first == NULL) {
        return false;
    }
    uint64_t until_ms = first->paced_until_ms;
    if (list == PACER_OWN) {
        until_ms = number_max(until_ms, pacer->own_step_ms + replica->options.delete_wait_ms_max);
    }
    return are_debts_low || replica_now_ms(replica) >= until_ms;
}

/* Releases the first write of the list, and the next ones that fit into the same step. Does nothing
 * while the SSD reads for the first one, unless its time is up. */
static void step_release(struct replica *replica, enum pacer_list list)
{
    struct pacer *pacer = replica->pacer;
    struct replica_queue *waiting = &pacer->lists[list];
    if (!deletion_preload(replica, waiting->first) && !list_is_due(replica, list, false)) {
        return;
    }
    uint64_t keys = 0;
    do {
        struct replica_operation *write = queue_pop(&replica->queue, waiting);
        keys += write->deleted_keys;
        step_begin(replica, write);
        write_release(replica, write);
    } while (waiting->n > 0 && keys + waiting->first->deleted_keys <= STEP_KEYS);
    pacer->step_list = list;
    if (list == PACER_OWN) {
        pacer->own_step_ms = pacer->step_ms;
    }
}

static void step_release_if_due(struct replica *replica)
{
    if (!step_is_over(replica)) {
        return;
    }
    const bool are_debts_low = is_off(replica) || debts_are_low(replica);
    const bool are_own_due = list_is_due(replica, PACER_OWN, are_debts_low);
    if (list_is_due(replica, PACER_CLIENTS, are_debts_low) &&
        (!are_own_due || replica->pacer->step_list == PACER_OWN)) {
        step_release(replica, PACER_CLIENTS);
    } else if (are_own_due) {
        step_release(replica, PACER_OWN);
    }
}

/* Lets the writes go on, in their order, whose earlier writes have left. */
static void behind_release(struct replica *replica)
{
    struct replica_queue *behind = &replica->pacer->lists[PACER_BEHIND];
    while (behind->n > 0 && !would_overtake(replica->pacer, behind->first, PACER_BEHIND)) {
        struct replica_operation *write = queue_pop(&replica->queue, behind);
        stage_end(replica, write, WRITE_PACE, hold_if_large(replica, write));
    }
}

void pacer_turn(struct replica *replica)
{
    if (flushed_index(replica) < replica->pacer->flush_index) {
        truncate_flush_ask(replica, &replica->pacer->flush_asked);
    }
    if (waiting_count(replica) == 0) {
        return;
    }
    writes_count(replica);
    step_release_if_due(replica);
    behind_release(replica);
}

uint64_t pacer_due_ms(const struct replica *replica)
{
    const struct pacer *pacer = replica->pacer;
    const uint64_t now_ms = replica_now_ms(replica);
    if (pacer->lists[PACER_UNCOUNTED].n > 0 && !pacer->is_reading) {
        return now_ms;
    }
    return waiting_count(replica) > 0 && pacer->rest_until_ms > now_ms ? pacer->rest_until_ms : 0;
}

void pacer_forget(struct replica *replica)
{
    struct pacer *pacer = replica->pacer;
    for (struct replica_queue *list = pacer->lists; list < pacer->lists + PACER_LISTS; list++) {
        while (list->n > 0) {
            write_release(replica, queue_pop(&replica->queue, list));
        }
    }
    pacer->is_reading = false;
}
