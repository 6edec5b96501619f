/* Enforces the rules about room. Every member keeps the ledger. The leader asks for a verdict on each write before it
 * is proposed, whichever node has sent it.
 *
 * Most writes pass or return at once. Near a limit a write stays until the end of the turn, or until the sizes of its
 * keys are in memory. It is parked if it has to wait for a count, for writes in flight, or for a sure leader.
 *
 * Failure: a write returns as REPLICA_BUSY after four election timeouts, and at once if too many wait (limit.h). Those of
 * one rule take a quarter of the limit at most. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_QUOTA_QUOTAS_H
#define TIERKV_CLUSTER_REPLICA_QUOTA_QUOTAS_H

#include "cluster/replica/queue.h"
#include "cluster/replica/quota/counter.h"
#include "cluster/replica/status.h"

#include <pthread.h>

/* Only quotas.c writes it. */
struct quotas {
    struct ledger *ledger; /* Never NULL once it is open */
    bool are_in_force;     /* It has an account */
    struct quota_counter counter;
    struct tiers_preload *preload;
    bool preloads;     /* It waits for the disk */
    uint64_t applying; /* The index of the entry that is applied, or was last */
    /* Writes that have arrived, those whose keys are being read, and those that wait */
    struct operation_queue fresh, reading, parked;
    bool parked_are_due;
    int leader_status;     /* Of this node, when writes were judged last */
    pthread_mutex_t mutex; /* Guards `shown` */
    struct replica_quotas shown;
};

/* 0, or -1: out of memory. Call quotas_close in either case. */
int quotas_open(struct replica *replica);
void quotas_close(struct replica *replica);

/* The stage. A write that passes is charged, unless it has is_dry or no quota covers it. */
int quotas_take(struct replica *replica, struct replica_operation *operation);
/* Ends the charge of a write that is no longer pending or in flight. `refunds`: it has changed nothing. */
void quotas_settle(struct quotas *quotas, struct replica_operation *operation, bool refunds);

/* Whether the state has other rules than the ledger. */
bool quotas_are_outdated(const struct replica *replica);
/* Begins a ledger for those rules. No pending write may be charged, and the caller passes each write in flight to
 * quotas_carry. False: out of memory, and the old rules hold. */
bool quotas_renew(struct replica *replica);
void quotas_carry(struct quotas *quotas, struct replica_operation *operation);

/* Before an entry is applied. */
static inline void quotas_applying(struct quotas *quotas, uint64_t index)
{
    quotas->applying = index;
}
/* In each turn of the loop, before writes are proposed. */
void quotas_turn(struct replica *replica);
/* When the next turn is needed; 0: at no certain time. */
uint64_t quotas_due_ms(const struct quotas *quotas);
/* The loop ends: returns all writes. */
void quotas_abandon(struct replica *replica, int status);

#endif
