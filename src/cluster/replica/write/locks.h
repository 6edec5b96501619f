/* Writes that wait for a lock, in the order of their arrival.
 *
 * The first one is proposed like any write. If another lease holds the lock, the state machine
 * refuses it, and it waits here. The leader proposes it again when the lock becomes free. Later ones
 * queue behind it. The leases of all that wait are renewed meanwhile.
 *
 * The queues are in the leader's memory. If it loses leadership, the writes return, and their
 * requesters ask the next leader. They tell it how long they have waited, which restores the order.
 * Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_WRITE_LOCKS_H
#define TIERKV_CLUSTER_REPLICA_WRITE_LOCKS_H

#include "cluster/replica/queue.h"

struct lock;

#define LOCKS_BUCKETS 1024

/* Begins as zeros. Only locks.c writes it. */
struct locks {
    struct lock *buckets[LOCKS_BUCKETS]; /* By the hash of the key */
    uint64_t arrival;                    /* The latest */
    uint64_t check_ms;                   /* When to look at all queues next */
};

static inline bool locks_are_awaited(const struct queue *queue)
{
    return queue->loads[OPERATION_WAITS_FOR_LOCK].n > 0;
}

/* The stage, for a write with wait_ms: holds it behind others that wait for its lock. REPLICA_BUSY: too many wait. */
int locks_take(struct replica *replica, struct replica_operation *operation);
/* Takes the result of a write with wait_ms. Returns STAGE_HOLD if it waits here, or else the status for its requester. */
int locks_result(struct replica *replica, struct replica_operation *operation, int status);
/* What an entry has changed. Must be called while locks are awaited. */
void locks_changed(struct replica *replica, const struct tiers_record *const *records, size_t n);
/* A lease has ended, and so its locks. */
void locks_lease_ended(struct replica *replica, uint64_t lease);
/* Every REPLICA_HOUSEKEEPING_MS. */
void locks_turn(struct replica *replica);
/* This node does not lead, or ends: releases all writes. */
void locks_forget(struct replica *replica);

#endif
