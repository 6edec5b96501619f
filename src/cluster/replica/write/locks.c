/* Queues the writes that wait for a lock, and proposes them again when it becomes free: see
 * locks.h.
 *
 * Each awaited key has a queue, a struct lock, in a chained hash table. A "place" is the pointer
 * that links a queue into its chain. A queue is checked when its key changes or its holder's lease
 * ends. All queues are also checked once a second, so that a missed event leaves no write waiting.
 */
#include "cluster/replica/write/locks.h"

#include "cluster/replica/lease/leases.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/write/stage.h"

#include "state/command/codec.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define CHECK_EVERY_MS 1000
/* A write's `arrival` is counted in units of 1/ARRIVALS_PER_MS milliseconds, so that writes of the
 * same millisecond keep their order. */
#define ARRIVALS_PER_MS 1024
#define WAITED_MS_MAX   (UINT64_C(1) << 40)

struct lock {
    struct lock *next; /* The next queue in the same hash bucket */
    struct replica_queue waiters;
    uint64_t holder; /* The lease that held the lock at the last check; 0: none */
    size_t key_len;
    unsigned char key[];
};

/* Returns the COMMAND_OP_LOCK in the write's command, and sets *ret_at to its index there. */
static struct command_op lock_of(const struct replica_operation *operation, size_t *ret_at)
{
    struct command_view command;
    struct command_op op = {0};
    size_t n = 0;
    if (command_decode(operation->command, operation->command_bytes, &command) == 0) {
        while (n < command.n_ops && op.type != COMMAND_OP_LOCK) {
            command_view_next(&command, &op);
            n++;
        }
    }
    *ret_at = n - 1;
    return op;
}

/* ---- Finding, creating and freeing a key's queue ---- */

/* Returns the link that points to the key's queue. If the key has none, returns the NULL link at
 * the end of its bucket. */
static struct lock **lock_place(struct locks *locks, const void *key, size_t key_len)
{
    uint64_t hash = 1469598103934665603u;
    for (size_t i = 0; i < key_len; i++) {
        hash = (hash ^ ((const unsigned char *)key)[i]) * 1099511628211u;
    }
    struct lock **place = &locks->buckets[hash % LOCKS_BUCKETS];
    while (*place != NULL &&
           ((*place)->key_len != key_len || memcmp((*place)->key, key, key_len) != 0)) {
        place = &(*place)->next;
    }
    return place;
}

static struct lock *lock_make(struct lock **place, const void *key, size_t key_len)
{
    if (*place == NULL) {
        struct lock *lock = calloc(1, sizeof(*lock) + key_len);
        if (lock == NULL) {
            return NULL;
        }
        lock->key_len = key_len;
        memcpy(lock->key, key, key_len);
        *place = lock;
    }
    return *place;
}

/* Frees the queue at *place if it is empty. Returns the link to the next queue in the bucket. */
static struct lock **remove_if_empty(struct lock **place)
{
    struct lock *lock = *place;
    if (lock->waiters.n > 0) {
        return &lock->next;
    }
    *place = lock->next;
    free(lock);
    return place;
}

/* ---- Queueing writes, and proposing them again when the lock is free ---- */

/* Whether the lock is free now. Also updates lock->holder. The key must be in memory: either an
 * entry has just named the key or its holder, or the key was preloaded. */
static bool lock_is_free(struct replica *replica, struct lock *lock)
{
    struct tiers_meta meta;
    struct tiers_claims claims = {0};
    (void)tiers_lookup(replica->tiers, TIERS_SPACE_USER, lock->key, lock->key_len, &meta, &claims);
    lock->holder = claims.holder;
    return claims.holder == 0 || !leases_last(replica, claims.holder);
}

static void first_release(struct replica *replica, struct lock *lock)
{
    assert(lock->waiters.n > 0);
    stage_end(replica, queue_pop(&replica->queue, &lock->waiters), WRITE_LOCK, STAGE_PASS);
}

/* Lets the first waiting write continue if the lock is free. Returns the link to the next queue. */
static struct lock **wake_if_free(struct replica *replica, struct lock **place)
{
    if (!lock_is_free(replica, *place)) {
        return &(*place)->next;
    }
    first_release(replica, *place);
    return remove_if_empty(place);
}

/* Adds a write to the lock's queue in the order of arrival, and returns STAGE_HOLD. If too many
 * writes wait, returns REPLICA_BUSY, or `if_brief` if the write's wait would end by the next timer
 * tick anyway. */
static int waiter_add(struct replica *replica, struct lock *lock,
                      struct replica_operation *operation, int if_brief)
{
    if (!queue_may_hold(&replica->queue, &lock->waiters, OPERATION_WAITS_FOR_LOCK)) {
        return operation->lock_until_ms <= replica_now_ms(replica) + REPLICA_HOUSEKEEPING_MS
                   ? if_brief
                   : REPLICA_BUSY;
    }
    queue_insert(&replica->queue, &lock->waiters, operation, OPERATION_WAITS_FOR_LOCK);
    return STAGE_HOLD;
}

int locks_take(struct replica *replica, struct replica_operation *operation)
{
    assert(operation->type == REPLICA_WRITE && operation->wait_ms > 0);
    struct locks *locks = replica->locks;
    const uint64_t now = replica_now_ms(replica);
    const uint64_t arrival = (WAITED_MS_MAX + now) * ARRIVALS_PER_MS;
    const uint64_t waited_ms =
        operation->waited_ms < WAITED_MS_MAX ? operation->waited_ms : WAITED_MS_MAX;
    locks->arrival = arrival > locks->arrival ? arrival : locks->arrival + 1;
    operation->arrival = locks->arrival - waited_ms * ARRIVALS_PER_MS;
    operation->lock_until_ms = now + operation->wait_ms;
    size_t at;
    struct command_op op = lock_of(operation, &at);
    struct lock *lock = *lock_place(locks, op.key, op.key_len);
    if (lock == NULL || !leases_last(replica, op.lease)) {
        return STAGE_PASS;
    }
    return waiter_add(replica, lock, operation, STAGE_PASS);
}

int locks_result(struct replica *replica, struct replica_operation *operation, int status)
{
    assert(operation->type == REPLICA_WRITE && operation->wait_ms > 0 && status <= 0);
    size_t at;
    struct command_op op = lock_of(operation, &at);
    struct lock **place = lock_place(replica->locks, op.key, op.key_len);
    if (driver_is_leader(&replica->driver) && status == REPLICA_REFUSED &&
        operation->refused_at == at && replica_now_ms(replica) < operation->lock_until_ms &&
        lock_make(place, op.key, op.key_len) != NULL) {
        status = waiter_add(replica, *place, operation, status);
        if ((*place)->waiters.n == 0) {
            (void)remove_if_empty(place);
            return status;
        }
    }
    if (status == 0) {
        (void)leases_renew(replica, op.lease);
    }
    if (*place != NULL) {
        /* Check whether the lock is free even if the write succeeded: a retry of an already applied
         * request succeeds without taking the lock again. */
        (void)wake_if_free(replica, place);
    }
    return status;
}

/* ---- Reacting to changed keys, ended leases and timeouts ---- */

void locks_changed(struct replica *replica, const struct tiers_record *const *records, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        struct lock **place =
            lock_place(replica->locks, tiers_record_key(records[i]), records[i]->key_len);
        if (*place != NULL) {
            (void)wake_if_free(replica, place);
        }
    }
}

/* Callback of locks_each() for the queue at *place. It may remove the queue, and returns the link
 * to the next one. */
typedef struct lock **(*lock_visit)(struct replica *replica, struct lock **place, uint64_t number);

static void locks_each(struct replica *replica, lock_visit visit, uint64_t number)
{
    for (size_t i = 0; i < LOCKS_BUCKETS && locks_are_awaited(&replica->queue); i++) {
        struct lock **place = &replica->locks->buckets[i];
        while (*place != NULL) {
            place = visit(replica, place, number);
        }
    }
}

static struct lock **lease_ended(struct replica *replica, struct lock **place, uint64_t lease)
{
    if ((*place)->holder != lease) {
        return &(*place)->next;
    }
    return wake_if_free(replica, place);
}

void locks_lease_ended(struct replica *replica, uint64_t lease)
{
    locks_each(replica, lease_ended, lease);
}

/* Goes through one queue, and ends the wait of each write that:
 *
 * - has timed out. It is proposed once more, so that the log decides whether it gets the lock,
 *   because this leader may have been deposed;
 * - has the lease that holds the lock. Such a write is proposed once more, since it may repeat the
 *   request that took the lock;
 * - has a lease that has ended, as happens when its requester goes away. It fails with
 *   REPLICA_NO_LEASE. That is certain without the log, because this node has seen the lease before.
 *
 * Renews the leases of the writes that keep waiting.
 */
static struct lock **waits_end(struct replica *replica, struct lock **place, uint64_t now)
{
    struct lock *lock = *place;
    for (size_t n = lock->waiters.n; n > 0; n--) {
        struct replica_operation *operation = queue_pop(&replica->queue, &lock->waiters);
        size_t at;
        uint64_t lease = lock_of(operation, &at).lease;
        const bool is_late = now >= operation->lock_until_ms;
        const bool holds = lease == lock->holder;
        if (!holds && !is_late && (leases_renew(replica, lease) || leases_last(replica, lease))) {
            queue_push(&replica->queue, &lock->waiters, operation, OPERATION_WAITS_FOR_LOCK);
        } else {
            stage_end(replica, operation, WRITE_LOCK,
                      holds || is_late ? STAGE_PASS : REPLICA_NO_LEASE);
        }
    }
    return remove_if_empty(place);
}

static struct lock **check(struct replica *replica, struct lock **place, uint64_t)
{
    return wake_if_free(replica, place);
}

static void keys_announce(void *context, struct tiers_preload *preload)
{
    const struct locks *locks = context;
    for (size_t i = 0; i < LOCKS_BUCKETS; i++) {
        for (const struct lock *lock = locks->buckets[i]; lock != NULL; lock = lock->next) {
            (void)tiers_preload_range(preload, TIERS_SPACE_USER, lock->key, lock->key_len, NULL, 0,
                                      1);
        }
    }
}

void locks_turn(struct replica *replica)
{
    struct locks *locks = replica->locks;
    uint64_t now = replica_now_ms(replica);
    locks_each(replica, waits_end, now);
    if (locks_are_awaited(&replica->queue) && now >= locks->check_ms &&
        state_ranges_preload(replica->state, STATE_READER_LOCKS, keys_announce, locks)) {
        locks->check_ms = now + CHECK_EVERY_MS;
        locks_each(replica, check, now);
    }
}

static struct lock **release_all_waiters(struct replica *replica, struct lock **place, uint64_t)
{
    while ((*place)->waiters.n > 0) {
        first_release(replica, *place);
    }
    return remove_if_empty(place);
}

void locks_forget(struct replica *replica)
{
    locks_each(replica, release_all_waiters, 0);
}
