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

struct lock_queue {
    struct lock_queue *next; /* In its bucket */
    struct replica_operation *first;
    struct replica_operation *last;
    uint64_t holder; /* Of the lock, when the first one was refused */
    size_t key_len;
    unsigned char key[];
};

static struct replica_operation *operation_next(const struct replica_operation *operation)
{
    return (struct replica_operation *)operation->item.next;
}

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
static struct lock_queue **queue_place(struct locks *locks, const void *key, size_t key_len)
{
    uint64_t hash = 1469598103934665603u;
    for (size_t i = 0; i < key_len; i++) {
        hash = (hash ^ ((const unsigned char *)key)[i]) * 1099511628211u;
    }
    struct lock_queue **place = &locks->buckets[hash % LOCKS_BUCKETS];
    while (*place != NULL &&
           ((*place)->key_len != key_len || memcmp((*place)->key, key, key_len) != 0)) {
        place = &(*place)->next;
    }
    return place;
}

static struct lock_queue *queue_make(struct lock_queue **place, const void *key, size_t key_len)
{
    if (*place == NULL) {
        struct lock_queue *queue = calloc(1, sizeof(*queue) + key_len);
        if (queue == NULL) {
            return NULL;
        }
        queue->key_len = key_len;
        memcpy(queue->key, key, key_len);
        *place = queue;
    }
    return *place;
}

/* In the order of arrival, whether it comes for the first time or again. */
static void queue_insert(struct locks *locks, struct lock_queue *queue,
                         struct replica_operation *operation)
{
    struct replica_operation *before = NULL;
    if (queue->first != NULL && queue->last->arrival < operation->arrival) {
        before = queue->last;
    } else {
        for (struct replica_operation *next = queue->first;
             next != NULL && next->arrival < operation->arrival; next = operation_next(next)) {
            before = next;
        }
    }
    struct inbox_item **link =
        before != NULL ? &before->item.next : (struct inbox_item **)&queue->first;
    operation->item.next = *link;
    *link = &operation->item;
    if (operation->item.next == NULL) {
        queue->last = operation;
    }
    locks->n++;
}

static struct replica_operation *queue_pop(struct locks *locks, struct lock_queue *queue)
{
    assert(queue->first != NULL && locks->n > 0);
    struct replica_operation *operation = queue->first;
    queue->first = operation_next(operation);
    locks->n--;
    return operation;
}

/* Removes the queue if nobody waits in it. Returns the place of the next one in the bucket. */
static struct lock_queue **queue_settle(struct lock_queue **place)
{
    struct lock_queue *queue = *place;
    if (queue->first != NULL) {
        return &queue->next;
    }
    *place = queue->next;
    free(queue);
    return place;
}

/* ---- Trying again ---- */

/* Whether the lock is free now. Notes who holds it. The key must be in memory: an entry has just named it or its
 * holder, or it was preloaded. */
static bool lock_is_free(struct replica *replica, struct lock_queue *queue)
{
    struct tiers_meta meta;
    struct tiers_claims claims = {0};
    (void)tiers_lookup(replica->tiers, TIERS_SPACE_USER, queue->key, queue->key_len, &meta,
                       &claims);
    queue->holder = claims.holder;
    return claims.holder == 0 || !leases_last(replica, claims.holder);
}

/* Proposes the first write, if the lock is free. Returns the place of the next queue. */
static struct lock_queue **queue_try(struct replica *replica, struct lock_queue **place)
{
    if (!lock_is_free(replica, *place)) {
        return &(*place)->next;
    }
    propose_take(replica, queue_pop(&replica->locks, *place));
    return queue_settle(place);
}

bool locks_take(struct replica *replica, struct replica_operation *operation)
{
    assert(operation->type == REPLICA_WRITE && operation->wait_ms > 0);
    struct locks *locks = &replica->locks;
    const uint64_t now = replica_now_ms(replica);
    const uint64_t arrival = (WAITED_MS_MAX + now) * ARRIVALS_PER_MS;
    const uint64_t waited_ms =
        operation->waited_ms < WAITED_MS_MAX ? operation->waited_ms : WAITED_MS_MAX;
    locks->arrival = arrival > locks->arrival ? arrival : locks->arrival + 1;
    operation->arrival = locks->arrival - waited_ms * ARRIVALS_PER_MS;
    operation->wait_until_ms = now + operation->wait_ms;
    size_t at;
    struct command_op op = lock_of(operation, &at);
    struct lock_queue *queue = *queue_place(locks, op.key, op.key_len);
    if (queue == NULL) {
        return false;
    }
    queue_insert(locks, queue, operation);
    return true;
}

bool locks_result(struct replica *replica, struct replica_operation *operation, int status)
{
    assert(operation->type == REPLICA_WRITE && operation->wait_ms > 0);
    struct locks *locks = &replica->locks;
    size_t at;
    struct command_op op = lock_of(operation, &at);
    struct lock_queue **place = queue_place(locks, op.key, op.key_len);
    bool waits = driver_is_leader(&replica->driver) && status == REPLICA_REFUSED &&
                 operation->refused_at == at &&
                 replica_now_ms(replica) < operation->wait_until_ms &&
                 locks->n < replica->options.operations_max / 2;
    if (waits && queue_make(place, op.key, op.key_len) != NULL) {
        queue_insert(locks, *place, operation);
    } else {
        waits = false;
    }
    if (status == 0) {
        (void)leases_renew(replica, op.lease);
    }
    if (*place != NULL) { /* A repeated request succeeds without taking the lock */
        (void)queue_try(replica, place);
    }
    return waits;
}

/* ---- Events ---- */

void locks_changed(struct replica *replica, const struct tiers_record *const *records, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        struct lock_queue **place =
            queue_place(&replica->locks, tiers_record_key(records[i]), records[i]->key_len);
        if (*place != NULL) {
            (void)queue_try(replica, place);
        }
    }
}

/* For the place of a queue. It may remove the queue, and returns the place of the next one. */
typedef struct lock_queue **(*queue_visit)(struct replica *replica, struct lock_queue **place,
                                           uint64_t number);

static void queues_each(struct replica *replica, queue_visit visit, uint64_t number)
{
    for (size_t i = 0; i < LOCKS_BUCKETS && replica->locks.n > 0; i++) {
        struct lock_queue **place = &replica->locks.buckets[i];
        while (*place != NULL) {
            place = visit(replica, place, number);
        }
    }
}

static struct lock_queue **lease_ended(struct replica *replica, struct lock_queue **place,
                                       uint64_t lease)
{
    return (*place)->holder == lease ? queue_try(replica, place) : &(*place)->next;
}

void locks_lease_ended(struct replica *replica, uint64_t lease)
{
    queues_each(replica, lease_ended, lease);
}

/* Returns the writes that have waited long enough, and those whose own lease is over: a requester
 * that has gone away ends it. Renews the leases of the others. A write whose lease holds the lock waits for
 * nothing: it may repeat the request that has taken it.
 *
 * A leader in doubt refuses nothing by its own state. It proposes the write, and the log decides. */
static struct lock_queue **waits_end(struct replica *replica, struct lock_queue **place,
                                     uint64_t now)
{
    struct locks *locks = &replica->locks;
    struct lock_queue *queue = *place;
    struct replica_operation *operation = queue->first;
    queue->first = NULL;
    while (operation != NULL) {
        struct replica_operation *next = operation_next(operation);
        size_t at;
        uint64_t lease = lock_of(operation, &at).lease;
        locks->n--;
        const bool is_late = now >= operation->wait_until_ms;
        const bool holds = lease == queue->holder;
        if (!holds && !is_late && (leases_renew(replica, lease) || leases_last(replica, lease))) {
            queue_insert(locks, queue, operation);
        } else if (holds || !leadership_has_lease(replica)) {
            propose_take(replica, operation);
        } else {
            queue_return(replica, operation, is_late ? REPLICA_REFUSED : REPLICA_NO_LEASE);
        }
        operation = next;
    }
    return queue_settle(place);
}

static struct lock_queue **check(struct replica *replica, struct lock_queue **place, uint64_t now)
{
    (void)now;
    return queue_try(replica, place);
}

static void keys_announce(void *context, struct tiers_preload *preload)
{
    const struct locks *locks = context;
    for (size_t i = 0; i < LOCKS_BUCKETS && locks->n > 0; i++) {
        for (const struct lock_queue *queue = locks->buckets[i]; queue != NULL;
             queue = queue->next) {
            (void)tiers_preload_range(preload, TIERS_SPACE_USER, queue->key, queue->key_len, NULL,
                                      0, 1);
        }
    }
}

void locks_turn(struct replica *replica)
{
    struct locks *locks = &replica->locks;
    uint64_t now = replica_now_ms(replica);
    queues_each(replica, waits_end, now);
    if (now >= locks->check_ms &&
        state_ranges_preload(replica->state, STATE_READER_LOCKS, keys_announce, locks)) {
        locks->check_ms = now + CHECK_EVERY_MS;
        queues_each(replica, check, now);
    }
}

static struct lock_queue **waits_forget(struct replica *replica, struct lock_queue **place,
                                        uint64_t number)
{
    (void)number;
    while ((*place)->first != NULL) {
        propose_hold(replica, queue_pop(&replica->locks, *place));
    }
    return queue_settle(place);
}

void locks_forget(struct replica *replica)
{
    queues_each(replica, waits_forget, 0);
}
