/* The clock by which keys and lock delays expire. A cluster has one such clock, and setting a wall
 * clock does not move it.
 *
 * Each node keeps the time as an offset from its machine's monotonic clock. The leader sends the
 * time to the other members, so that the next leader can continue from it.
 *
 * The replicated state has a record, the "note", of how far Unix time is ahead of this clock. That
 * offset is 0 until the wall clocks of most voters are changed. The note also lets a cluster find
 * the time again after all nodes were down.
 *
 * These functions only compute. timekeeper.h reads the clocks and sends the messages.
 */
#ifndef TIERKV_CLUSTER_REPLICA_LEASE_EXPIRY_CLOCK_H
#define TIERKV_CLUSTER_REPLICA_LEASE_EXPIRY_CLOCK_H

#include "state/machine/state.h"

/* A machine's monotonic clock and its wall clock, read at the same moment. */
struct expiry_reading {
    uint64_t machine_ms, wall_ms;
};

/* A "witness" is another voter that has reported its wall clock. These are the lower and upper
 * bound on how far that clock is ahead of this machine's monotonic clock. */
struct expiry_witness {
    int64_t least_ms, most_ms;
};

/* One node's view of the cluster's clock. Starts zeroed. */
struct expiry_clock {
    bool runs;             /* This node knows the cluster's time */
    int64_t ahead_ms;      /* The cluster's time minus the machine's monotonic clock */
    int64_t unix_ahead_ms; /* How far the Unix time is ahead of this clock */
    uint64_t told_term;    /* Term of the last leader that sent the time */
};

/* Returns the cluster's time; clock->runs must be set. If the wall clock nearly agrees, its reading
 * is used, so that message delays do not add up from leader to leader. */
uint64_t expiry_clock_now(const struct expiry_clock *clock, struct expiry_reading now);
void expiry_clock_set(struct expiry_clock *clock, struct expiry_reading now, uint64_t time_ms);
/* Sets the clock to the time that the leader of `term` has sent. The message may have been delayed,
 * so within one term it sets the clock back only by the possible drift. */
void expiry_clock_told(struct expiry_clock *clock, struct expiry_reading now, uint64_t term,
                       uint64_t time_ms);

/* Recovers the time from the note after a restart. Does so only if the clock does not run yet, and
 * this machine wrote the note since its last boot. */
void expiry_clock_recall(struct expiry_clock *clock, struct expiry_reading now,
                         const struct state_clock *note, uint64_t machine);
/* Prepares the clock of a new leader. If the clock does not run, it starts from the median of the
 * wall clocks of this node and the witnesses. With an even number of clocks, the earlier middle one
 * counts. The time is never set before the note's time. n_witnesses must be below
 * STATE_MEMBERS_MAX. */
void expiry_clock_lead(struct expiry_clock *clock, struct expiry_reading now,
                       const struct state_clock *note, const struct expiry_witness *witnesses,
                       size_t n_witnesses);
/* Returns the value that unix_ahead_ms should have. It differs from the current value only if the
 * wall clocks of most voters are too far off in the same direction. */
int64_t expiry_clock_unix_ahead(const struct expiry_clock *clock, struct expiry_reading now,
                                const struct expiry_witness *witnesses, size_t n_witnesses,
                                size_t n_voters);

#endif
