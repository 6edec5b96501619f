/* Lets a request succeed whose guards the writes of others refuse again and again.
 *
 * A node reads keys, and sends its changes with guards. The farther it is from the leader, the likelier another
 * write comes between. So a request that has lost a few times marks its commands: see `contender` in operation.h.
 * If one of them is refused, the leader reserves the keys of its guards. Later writes of these keys wait here, until
 * a command of the contender succeeds. Contenders get their turns in the order of their first refusals.
 *
 * A reservation lasts one election timeout at most, and so no write waits longer. Correctness depends on none of
 * this: a leader before release 0.4 ignores the mark. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_WRITE_PRECEDENCE_H
#define TIERKV_CLUSTER_REPLICA_WRITE_PRECEDENCE_H

#include "cluster/replica/queue.h"

struct reservation;

/* Further contenders go without, until one of their refusals finds a place. */
#define RESERVATIONS_MAX 64

/* Begins as zeros. Only precedence.c writes it. */
struct precedence {
    struct reservation *reservations[RESERVATIONS_MAX]; /* By arrival */
    size_t n;
    struct operation_queue writes; /* That wait */
    uint64_t arrival;              /* The latest */
};

/* The stage: holds a write until its keys are free. If too many wait, it lets the write pass. */
int precedence_take(struct precedence *precedence, struct queue *queue,
                    struct replica_operation *operation);
/* Takes note of the result of a contender's command. */
void precedence_result(struct replica *replica, const struct replica_operation *operation,
                       int status);
/* Every REPLICA_HOUSEKEEPING_MS. */
void precedence_turn(struct replica *replica);
/* This node does not lead, or ends: releases all writes. */
void precedence_forget(struct replica *replica);

#endif
