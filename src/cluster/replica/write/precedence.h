/* Keeps a conditional write from starving when other writes keep changing the keys that it tests.
 *
 * A node reads keys, and sends its changes with "guards": conditions that those keys are unchanged.
 * The farther the node is from the leader, the more likely another write gets there first.
 *
 * 1. A request that has lost a few times becomes a "contender", and marks its commands: see
 *    `contender` in operation.h.
 * 2. If a marked command is refused, the leader books the keys of its guards.
 * 3. Later writes of these keys wait here, until a command of the contender succeeds. Contenders
 *    are served in the order of their first refusals.
 *
 * A booking lasts one election timeout at most, and so no write waits longer. Correctness
 * depends on none of this. Runs on the Raft loop.
 */
#ifndef TIERKV_CLUSTER_REPLICA_WRITE_PRECEDENCE_H
#define TIERKV_CLUSTER_REPLICA_WRITE_PRECEDENCE_H

#include "cluster/replica/queue.h"

struct booking;

/* The most bookings at a time. A further contender gets none, but has a new chance each time
 * that its command is refused. */
#define PRECEDENCE_BOOKINGS_MAX 64

/* The bookings, and the writes that they hold back. Starts zeroed. Only precedence.c writes it.
 */
struct precedence {
    struct booking *bookings[PRECEDENCE_BOOKINGS_MAX]; /* Oldest first */
    size_t n;
    struct replica_queue writes; /* The writes that wait for a booking to end */
    uint64_t arrival;            /* Counter that orders writes and bookings */
};

/* Runs the precedence stage for a write. Returns STAGE_HOLD and queues the write if one of its keys
 * is booked, or else STAGE_PASS. If too many writes wait, the write passes anyway. */
int precedence_take(struct precedence *precedence, struct queue *queue,
                    struct replica_operation *operation);
/* Handles the result of a contender's command. REPLICA_REFUSED creates or updates its booking,
 * and any other status ends it. */
void precedence_result(struct replica *replica, const struct replica_operation *operation,
                       int status);
/* Ends the bookings that have expired. Call it every REPLICA_HOUSEKEEPING_MS. */
void precedence_turn(struct replica *replica);
/* Ends all bookings, and so releases all waiting writes. Call it when this node loses
 * leadership or stops. */
void precedence_forget(struct replica *replica);

#endif
