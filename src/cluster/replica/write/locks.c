/* See locks.h. Each key that somebody waits for has a queue. Once a second all of them are looked
 * at, so that no waiting write depends on an event alone. */
#include "cluster/replica/write/locks.h"

#include "cluster/replica/replica_private.h"

#include "state/command/codec.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define CHECK_EVERY_MS 1000
/* An arrival is a time in these steps, so that writes of the same millisecond keep their order. */
#define ARRIVALS_PER_MS 1024
#define WAITED_MS_MAX   (UINT64_C(1) << 40)

struct lock {
    struct lock *next; /* In its bucket */
    struct operation_queue waiters;
    uint64_t holder; /* Of the lock, when the first one was refused */
    size_t key_len;
    unsigned char key[];
};

/* The operation of the command that takes the lock, and its number. */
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

/* ---- Queues ---- */

/* The place of the key's queue, or of NULL at the end of its bucket. */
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

/* Removes the queue if nobody waits in it. Returns the place of the next one in the bucket. */
static struct lock **lock_settle(struct lock **place)
{
    struct lock *lock = *place;
    if (lock->waiters.n > 0) {
        return &lock->next;
    }
    *place = lock->next;
    free(lock);
    return place;
}

/* ---- Trying again ---- */

/* Whether the lock is free now. Notes who holds it. The key must be in memory: an entry has just named it or its
 * holder, or it was preloaded. */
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

/* Releases the first write, if the lock is free. Returns the place of the next queue. */
static struct lock **lock_try(struct replica *replica, struct lock **place)
{
    if (!lock_is_free(replica, *place)) {
        return &(*place)->next;
    }
    first_release(replica, *place);
    return lock_settle(place);
}

/* Without room, a write whose wait would end in the next turn gets `if_brief`. */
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
    struct locks *locks = &replica->locks;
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
    struct lock **place = lock_place(&replica->locks, op.key, op.key_len);
    if (driver_is_leader(&replica->driver) && status == REPLICA_REFUSED &&
        operation->refused_at == at && replica_now_ms(replica) < operation->lock_until_ms &&
        lock_make(place, op.key, op.key_len) != NULL) {
        status = waiter_add(replica, *place, operation, status);
        if ((*place)->waiters.n == 0) {
            (void)lock_settle(place);
            return status;
        }
    }
    if (status == 0) {
        (void)leases_renew(replica, op.lease);
    }
    if (*place != NULL) { /* A repeated request succeeds without taking the lock */
        (void)lock_try(replica, place);
    }
    return status;
}

/* ---- Events ---- */

void locks_changed(struct replica *replica, const struct tiers_record *const *records, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        struct lock **place =
            lock_place(&replica->locks, tiers_record_key(records[i]), records[i]->key_len);
        if (*place != NULL) {
            (void)lock_try(replica, place);
        }
    }
}

/* For the place of a queue. It may remove the queue, and returns the place of the next one. */
typedef struct lock **(*lock_visit)(struct replica *replica, struct lock **place, uint64_t number);

static void locks_each(struct replica *replica, lock_visit visit, uint64_t number)
{
    for (size_t i = 0; i < LOCKS_BUCKETS && locks_are_awaited(&replica->queue); i++) {
        struct lock **place = &replica->locks.buckets[i];
        while (*place != NULL) {
            place = visit(replica, place, number);
        }
    }
}

static struct lock **lease_ended(struct replica *replica, struct lock **place, uint64_t lease)
{
    return (*place)->holder == lease ? lock_try(replica, place) : &(*place)->next;
}

void locks_lease_ended(struct replica *replica, uint64_t lease)
{
    locks_each(replica, lease_ended, lease);
}

/* Ends the wait of writes that have waited long enough, and of those whose own lease is over: a requester
 * that has gone away ends it. Renews the leases of the others. A write whose lease holds the lock waits for
 * nothing: it may repeat the request that has taken it.
 *
 * The leader may be deposed, so the log decides whether a wait ends without the lock. But the end of a waiter's lease is
 * certain: this node has seen the lease before. */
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
    return lock_settle(place);
}

static struct lock **check(struct replica *replica, struct lock **place, uint64_t now)
{
    (void)now;
    return lock_try(replica, place);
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
    struct locks *locks = &replica->locks;
    uint64_t now = replica_now_ms(replica);
    locks_each(replica, waits_end, now);
    if (locks_are_awaited(&replica->queue) && now >= locks->check_ms &&
        state_ranges_preload(replica->state, STATE_READER_LOCKS, keys_announce, locks)) {
        locks->check_ms = now + CHECK_EVERY_MS;
        locks_each(replica, check, now);
    }
}

static struct lock **waits_forget(struct replica *replica, struct lock **place, uint64_t number)
{
    (void)number;
    while ((*place)->waiters.n > 0) {
        first_release(replica, *place);
    }
    return lock_settle(place);
}

void locks_forget(struct replica *replica)
{
    locks_each(replica, waits_forget, 0);
}
