/* The clock by which keys and lock delays end. A cluster has one, and no change of a wall clock moves it.
 *
 * Each node keeps it as a distance from its machine's clock, which runs evenly. The leader tells the others, so the
 * next leader goes on with it. The state has a note of how far the Unix time is ahead of it. That distance is 0 until
 * most voters' wall clocks are set. The note also lets a cluster find the time again after all nodes were down.
 *
 * Pure. timekeeper.h reads the clocks and sends the messages. */
#ifndef TIERKV_CLUSTER_REPLICA_LEASE_EXPIRY_CLOCK_H
#define TIERKV_CLUSTER_REPLICA_LEASE_EXPIRY_CLOCK_H

#include "state/machine/state.h"

/* A machine's two clocks at one moment. */
struct expiry_reading {
    uint64_t machine_ms, wall_ms;
};

/* Another voter's wall clock was at least and at most so far ahead of this machine's clock. */
struct expiry_witness {
    int64_t least_ms, most_ms;
};

/* Begins as zeros. */
struct expiry_clock {
    bool runs;             /* This node knows the time */
    int64_t ahead_ms;      /* Of the machine's clock */
    int64_t unix_ahead_ms; /* How far the Unix time is ahead of this clock */
    uint64_t told_term;    /* Of the last leader that has told the time */
    uint64_t followed_ms;  /* See expiry_clock_follow */
};

/* The time of a clock that runs. A wall clock that nearly agrees decides, so that the delays of messages do not add
 * up from leader to leader. */
uint64_t expiry_clock_now(const struct expiry_clock *clock, struct expiry_reading now);
void expiry_clock_set(struct expiry_clock *clock, struct expiry_reading now, uint64_t time_ms);
/* The leader of this term has told the time. The message may be old. */
void expiry_clock_told(struct expiry_clock *clock, struct expiry_reading now, uint64_t term,
                       uint64_t time_ms);

/* Starts a clock that does not run, if this machine has written the note since its last boot. */
void expiry_clock_recall(struct expiry_clock *clock, struct expiry_reading now,
                         const struct state_clock *note, uint64_t machine);
/* For a new leader. If the clock does not run, the wall clocks tell the time: the middle one of this node's and the
 * witnesses', or the earlier of two. The time is never before the note. Fewer than STATE_MEMBERS_MAX witnesses. */
void expiry_clock_lead(struct expiry_clock *clock, struct expiry_reading now,
                       const struct state_clock *note, const struct expiry_witness *witnesses,
                       size_t n_witnesses);
/* What unix_ahead_ms should be. It changes only if most of the voters are too far off in the same direction. */
int64_t expiry_clock_unix_ahead(const struct expiry_clock *clock, struct expiry_reading now,
                                const struct expiry_witness *witnesses, size_t n_witnesses,
                                size_t n_voters);

/* Before cluster version 3, the next leader may begin with its wall clock. So the clock follows this node's, at a
 * sixteenth of its own pace. Call it often. */
void expiry_clock_follow(struct expiry_clock *clock, struct expiry_reading now);

#endif
