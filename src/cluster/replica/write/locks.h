/* Lets writes wait for a lock, in the order of their arrival.
 *
 * The first write for a lock is proposed like any other. If another lease holds the lock, the state
 * machine refuses the write, and it waits here. The leader proposes it again when the lock becomes
 * free. Later writes queue behind it. The leases of all waiting writes are renewed meanwhile.
 *
 * The queues are in the leader's memory. If it loses leadership, the writes fail, and their
 * requesters ask the next leader. They tell it how long they have waited, which restores the order.
 * Runs on the Raft loop.
 */
#ifndef TIERKV_CLUSTER_REPLICA_WRITE_LOCKS_H
#define TIERKV_CLUSTER_REPLICA_WRITE_LOCKS_H

#include "cluster/replica/queue.h"

struct lock;

#define LOCKS_BUCKETS 1024

/* The queues of all awaited locks. Starts zeroed. Only locks.c writes it. */
struct locks {
    struct lock *buckets[LOCKS_BUCKETS]; /* Hash table of the queues, by key */
    uint64_t arrival;  /* Arrival time of the latest write, made unique to order the waiters */
    uint64_t check_ms; /* When to look at all queues next */
};

static inline bool locks_are_awaited(const struct queue *queue)
{
    return queue->loads[OPERATION_WAITS_FOR_LOCK].n > 0;
}

/* Checks a write that is willing to wait for a lock (wait_ms > 0), before it is proposed. If others
 * already wait for that lock, queues the write and returns STAGE_HOLD, or returns REPLICA_BUSY if
 * too many wait. Otherwise returns STAGE_PASS, and the write continues. */
int locks_take(struct replica *replica, struct replica_operation *operation);
/* Handles the result of an applied write with wait_ms. Returns STAGE_HOLD if the write now waits
 * for its lock, or else the status for its requester. */
int locks_result(struct replica *replica, struct replica_operation *operation, int status);
/* Checks whether the changed `records` have freed an awaited lock. Must be called for each applied
 * entry while locks_are_awaited() is true. */
void locks_changed(struct replica *replica, const struct tiers_record *const *records, size_t n);
/* Wakes the first waiter of each lock that the ended `lease` held. */
void locks_lease_ended(struct replica *replica, uint64_t lease);
/* Ends waits that have timed out, renews the waiters' leases, and periodically checks all locks.
 * Call it every REPLICA_HOUSEKEEPING_MS. */
void locks_turn(struct replica *replica);
/* Empties all queues, and lets their writes continue on the write path (write.h). Call it when this
 * node loses leadership or stops. */
void locks_forget(struct replica *replica);

#endif
