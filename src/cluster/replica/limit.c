/* Admission control: bounds the number and the bytes of the operations in the replica. limit.h has
 * the rules. */
#include "cluster/replica/limit.h"

#include "cluster/replica/health/catch_up.h"
#include "cluster/replica/health/health.h"
#include "cluster/replica/replica_private.h"
#include "state/command/codec.h"

#include <assert.h>

/* Each priority raises the limit of the priority below it by 1/RESERVE_SHARE of the basic limit,
 * plus RESERVE_MIN operations. */
#define RESERVE_SHARE 16
#define RESERVE_MIN   4
/* A command above this size gets no priority. */
#define PRIORITY_BYTES_MAX 4096

enum priority { PRIORITY_NONE, PRIORITY_ACQUIRES, PRIORITY_RELEASES, PRIORITY_RENEWS };

void limit_open(struct limit *limit, const struct replica_options *options)
{
    limit->max = (struct limit_load){options->operations_max, options->operations_bytes_max};
}

/* ---- Admission ---- */

/* Returns the priority of an operation: whether it acquires, releases or renews a lease or lock. A
 * delete counts as a release, because clients of etcd release a lock, and resign from an election,
 * by a delete. */
static enum priority priority_of(const struct replica_operation *operation)
{
    struct command_view command;
    if (operation->type == REPLICA_LEASE_RENEW) {
        return PRIORITY_RENEWS;
    }
    if (operation->type != REPLICA_WRITE || operation->command_bytes > PRIORITY_BYTES_MAX ||
        command_decode(operation->command, operation->command_bytes, &command) != 0) {
        return PRIORITY_NONE;
    }
    if (command.type != COMMAND_WRITE && command.type != COMMAND_TXN) {
        return command.type == COMMAND_LEASE_END   ? PRIORITY_RELEASES
               : command.type == COMMAND_LEASE_SET ? PRIORITY_ACQUIRES
                                                   : PRIORITY_NONE;
    }
    bool is_guarded = false;
    for (size_t i = 0; i < command.n_ops; i++) {
        struct command_op op;
        command_view_next(&command, &op);
        is_guarded = is_guarded || op.type == COMMAND_OP_GUARD;
        if (op.type == COMMAND_OP_UNLOCK || (op.type == COMMAND_OP_DELETE && operation->deletes)) {
            return PRIORITY_RELEASES;
        }
        if (command_op_acquires(&op, is_guarded)) {
            return PRIORITY_ACQUIRES;
        }
    }
    return PRIORITY_NONE;
}

/* Adds `amount` to the counter, or returns false if the counter has reached `max`. The check
 * ignores `amount`. So large writes get in as easily as small ones, and one write may exceed the
 * limit. */
static bool count_add(_Atomic uint64_t *count, uint64_t amount, uint64_t max)
{
    uint64_t before = atomic_load(count);
    while (before < max) {
        if (atomic_compare_exchange_weak(count, &before, before + amount)) {
            return true;
        }
    }
    return false;
}

static bool load_add(struct limit *limit, const struct replica_operation *operation,
                     struct limit_load max)
{
    if (!count_add(&limit->n, 1, max.n)) {
        return false;
    }
    if (operation->type == REPLICA_WRITE &&
        !count_add(&limit->bytes, operation->command_bytes, max.bytes)) {
        atomic_fetch_sub(&limit->n, 1);
        return false;
    }
    return true;
}

/* Admits an operation that has a priority into the reserve above the limit. Returns false if it has
 * none, or the reserve is full. One large write may have doubled the bytes in use, so the reserve
 * of bytes begins at twice the limit. */
static bool reserve_add(struct limit *limit, const struct replica_operation *operation)
{
    const enum priority priority = priority_of(operation);
    const struct limit_load max = {
        limit->max.n + priority * (limit->max.n / RESERVE_SHARE + RESERVE_MIN),
        2 * limit->max.bytes + priority * (limit->max.bytes / RESERVE_SHARE)};
    return priority != PRIORITY_NONE && load_add(limit, operation, max);
}

int replica_admit(struct replica *replica, const struct replica_operation *operation)
{
    struct limit *limit = &replica->queue.limit;
    const int ended = replica_loop_ended(&replica->loop);
    assert(operation->state == OPERATION_WITH_REQUESTER);
    if (ended != 0 || catch_up_is_probe(operation)) {
        /* A probe, the read by which a node measures how far it lags, bypasses the limit: each node
         * sends only one at a time. */
        return ended;
    }
    /* A shut node refuses new requests. This check is for streams that are open already, and for
     * requests that a member forwards before it knows. */
    if ((operation->type == REPLICA_WRITE || operation->type == REPLICA_LEASE_RENEW) &&
        atomic_load_explicit(&replica->status.in_wrong_cluster, memory_order_relaxed)) {
        return REPLICA_NO_LEADER;
    }
    if (operation->type == REPLICA_WRITE &&
        (tiers_no_space(replica->tiers) || health_refuses(replica->health, operation->deletes))) {
        return REPLICA_NO_SPACE;
    }
    if (load_add(limit, operation, limit->max) || reserve_add(limit, operation)) {
        return 0;
    }
    return REPLICA_BUSY;
}

void limit_release(struct limit *limit, const struct replica_operation *operation)
{
    if (operation->type == REPLICA_WRITE) {
        atomic_fetch_sub(&limit->bytes, operation->command_bytes);
    }
    if (!catch_up_is_probe(operation)) {
        atomic_fetch_sub(&limit->n, 1);
    }
}

void limit_resize(struct limit *limit, struct replica_operation *write, size_t bytes)
{
    assert(write->type == REPLICA_WRITE && write->state == OPERATION_ACTIVE);
    atomic_fetch_add(&limit->bytes, (uint64_t)bytes - write->command_bytes);
    write->command_bytes = bytes;
}

/* ---- Limiting the writes that wait for a lock, a key or a quota ---- */

/* Whether waiting writes stay within their shares of the limit `max`:
 *
 * - `cause`, the writes that wait for the same lock or quota, may take max / 2.
 * - `reason`, all writes in the same waiting state, may take 5/6 * (3/4 * max - others). `others`
 *   are the writes in the other waiting states.
 */
static bool share_is_left(uint64_t cause, uint64_t reason, uint64_t others, uint64_t max)
{
    return 2 * cause <= max && 24 * reason + 20 * others <= 15 * max;
}

bool limit_may_hold(const struct limit *limit,
                    const struct limit_load loads[static OPERATION_STATES],
                    enum operation_state state, struct limit_load cause)
{
    struct limit_load others = {0};
    assert(state >= OPERATION_WAITS_FOR_LOCK && state <= OPERATION_WAITS_FOR_QUOTA);
    for (enum operation_state other = OPERATION_WAITS_FOR_LOCK; other <= OPERATION_WAITS_FOR_QUOTA;
         other++) {
        others.n += other != state ? loads[other].n : 0;
        others.bytes += other != state ? loads[other].bytes : 0;
    }
    return share_is_left(cause.n + 1, loads[state].n + 1, others.n, limit->max.n) &&
           share_is_left(cause.bytes, loads[state].bytes, others.bytes, limit->max.bytes);
}
