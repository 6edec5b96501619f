/* Runs each write through the stages that write.h lists, and passes it on to the batcher, which
 * puts it into the log. */
#include "cluster/replica/write/write.h"

#include "cluster/replica/health/catch_up.h"
#include "cluster/replica/history/eraser.h"
#include "cluster/replica/leadership.h"
#include "cluster/replica/members/forming.h"
#include "cluster/replica/members/recovery.h"
#include "cluster/replica/operation_return.h"
#include "cluster/replica/quota/quotas.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/write/batch.h"
#include "cluster/replica/write/locks.h"
#include "cluster/replica/write/pacer.h"
#include "cluster/replica/write/packer.h"
#include "cluster/replica/write/precedence.h"
#include "cluster/replica/write/result.h"
#include "cluster/replica/write/stage.h"

#include "base/cluster_version_table.h"
#include "state/command/codec.h"
#include "state/command/request.h"

#include <assert.h>

/* Checks a write that is allowed only as the retry of an earlier request (only_repeats). It passes
 * if a request with its id was applied or is on its way through the log. */
static int repetition_stage(struct replica *replica, const struct replica_operation *write)
{
    const struct command_view command = command_view_of(write->command, write->command_bytes);
    if (command_has_request(write->command) &&
        (state_is_repetition(replica->state, &command) ||
         batcher_count(replica->batcher, command_shares_request, write->command) > 0)) {
        return STAGE_PASS;
    }
    /* Until this node has caught up after its start, ask for a retry: the earlier request may be in
     * the part of the log that is not yet applied. */
    return atomic_load(&replica->catch_up->current_ms) != 0 ? REPLICA_DAMAGED : REPLICA_BUSY;
}

static int version_stage(const struct replica *replica)
{
    /* This node is about to form a new cluster from its existing data (members/recovery.h). Refuse
     * writes until it has proposed that, because they would get revisions of the old cluster. */
    if (replica->recovery->due) {
        return REPLICA_NO_LEADER;
    }
    /* The leader first has to raise the version (members/cluster_version.h). */
    if (driver_is_leader(&replica->driver) &&
        leadership_cluster_version(replica) < CLUSTER_VERSION_OLDEST) {
        return REPLICA_NO_LEADER;
    }
    return STAGE_PASS;
}

static int leader_stage(struct replica *replica)
{
    if (!driver_is_leader(&replica->driver)) {
        return replica_not_leader_status(replica);
    }
    return forming_is_under_way(replica) ? REPLICA_FORMING : STAGE_PASS;
}

static bool is_erasure(const void *command, const void *)
{
    return *(const unsigned char *)command == COMMAND_ERASE;
}

static int erasures_stage(struct replica *replica, const struct replica_operation *write)
{
    return is_erasure(write->command, NULL) &&
                   eraser_is_full(replica, batcher_count(replica->batcher, is_erasure, NULL))
               ? REPLICA_TOO_MANY_ERASURES
               : STAGE_PASS;
}

static int stage_run(struct replica *replica, struct replica_operation *write,
                     enum write_stage stage)
{
    switch (stage) {
    case WRITE_REPETITION:
        if (write->only_repeats) {
            return repetition_stage(replica, write);
        }
        return STAGE_PASS;
    case WRITE_VERSION:
        return version_stage(replica);
    case WRITE_LEADER:
        return leader_stage(replica);
    case WRITE_LOCK:
        if (write->wait_ms > 0 && !write->is_dry) {
            return locks_take(replica, write);
        }
        return STAGE_PASS;
    case WRITE_PRECEDENCE:
        if (write->wait_ms == 0 && !write->is_dry) {
            return precedence_take(replica->precedence, &replica->queue, write);
        }
        return STAGE_PASS;
    case WRITE_ERASURES:
        return erasures_stage(replica, write);
    case WRITE_PACE:
        if (!write->is_dry) {
            return pacer_take(replica, write);
        }
        return STAGE_PASS;
    case WRITE_QUOTA:
        if (replica->quotas->are_in_force || write->is_dry) {
            return quotas_take(replica, write);
        }
        return STAGE_PASS;
    case WRITE_STAGES:
        break;
    }
    return STAGE_PASS;
}

static void stages_run(struct replica *replica, struct replica_operation *write,
                       enum write_stage first)
{
    assert(write->type == REPLICA_WRITE && write->state == OPERATION_ACTIVE);
    for (enum write_stage stage = first; stage < WRITE_STAGES; stage++) {
        const int answer = stage_run(replica, write, stage);
        if (answer != STAGE_PASS) {
            assert((answer == STAGE_HOLD) == (write->state != OPERATION_ACTIVE));
            stage_end(replica, write, stage, answer);
            return;
        }
    }
    if (write->is_dry) {
        operation_return(replica, write, 0);
    } else {
        batcher_take(replica, write);
    }
}

/* Continues the writes that a stage has released, each with its next stage. Drops a write whose
 * client has gone meanwhile, unless others wait for its result: for a lock, or for booked keys. */
static void released_run(struct replica *replica)
{
    while (replica->released.n > 0) {
        struct replica_operation *write = queue_pop(&replica->queue, &replica->released);
        if (write->is_abandoned && write->wait_ms == 0 && write->contender == 0) {
            write_failed(replica, write, REPLICA_UNKNOWN);
        } else {
            stages_run(replica, write, write->stage);
        }
    }
}

void write_take(struct replica *replica, struct replica_operation *write)
{
    released_run(replica);
    stages_run(replica, write, WRITE_REPETITION);
}

/* Updates the quotas after the rules that define them have changed. Pending writes may have been
 * judged by outdated rules, for example because a new leader takes writes before it has applied all
 * entries. So they pass the quota stage again. Writes in the log can no longer be refused, but
 * count against the new quotas. A change that leaves all quotas alone disturbs no write. */
void write_rules_follow(struct replica *replica)
{
    if (!quotas_are_outdated(replica) ||
        ledger_adopt(replica->quotas->ledger, state_rules(replica->state))) {
        return;
    }
    released_run(replica);
    while (replica->batcher->pending.n > 0) {
        struct replica_operation *write = queue_pop(&replica->queue, &replica->batcher->pending);
        quotas_settle(replica->quotas, write, true);
        stage_end(replica, write, WRITE_QUOTA - 1, STAGE_PASS);
    }
    if (quotas_renew(replica)) {
        for (const struct write_batch *batch = replica->batcher->batches; batch != NULL;
             batch = batch->next) {
            for (size_t i = 0; i < batch->n; i++) {
                quotas_carry(replica->quotas, batch->operations[i]);
            }
        }
    }
    released_run(replica);
}

void write_turn(struct replica *replica)
{
    write_rules_follow(replica);
    released_run(replica);
    pacer_turn(replica);
    released_run(replica);
    quotas_turn(replica);
    released_run(replica);
    packer_turn(replica);
}

/* Puts the writes that have passed all stages into log entries. It repeats, because submitting an
 * entry may apply earlier entries, which may release further writes. */
void write_pump(struct replica *replica)
{
    do {
        released_run(replica);
        batcher_pump(replica);
    } while (replica->released.n > 0);
}

static void waiters_release(struct replica *replica)
{
    locks_forget(replica);
    precedence_forget(replica);
    released_run(replica);
    /* The writes that were just released may have stopped at the pacer. */
    pacer_forget(replica);
    released_run(replica);
}

void write_suspend(struct replica *replica)
{
    waiters_release(replica);
    batcher_suspend(replica);
}

void write_abandon(struct replica *replica, int status)
{
    waiters_release(replica);
    quotas_abandon(replica, status);
    batcher_abandon(replica, status);
}
