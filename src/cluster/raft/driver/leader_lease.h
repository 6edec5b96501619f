/* How long this node's leadership holds unless the Raft loop confirms it again.
 *
 * Other threads trust in leadership only until that time, by the monotonic clock. A Raft thread
 * that hangs, for example in a write to a frozen disk, cannot tell them that another node was
 * elected.
 *
 * Happy path: the driver notes when a majority of the voters last answered this leader. Leadership
 * holds for most of an election timeout from then on, since voters wait that long for a silent leader. libraft's own
 * timer is of no use here: under steady writes it is renewed only when it has run out.
 *
 * Voters that find the leader's port closed do not wait (failover.c). So a voter's answers count only until a
 * connection with it ends. The leader may not notice that end. The lease therefore proves only that no other node has
 * led for longer than an election timeout.
 *
 * After a pause of the loop, old messages in the sockets look like new ones. So leadership is then
 * in doubt, until a majority has answered a question that was sent after the pause.
 *
 * A successor waits for no timeout. So the lease ends when a handover begins. After one that has
 * failed, it returns only when the successor can no longer take over: see driver_transfer_check.
 *
 * Raft loop, except leader_lease_clock_ms. Nothing here fails. */
#ifndef TIERKV_CLUSTER_RAFT_DRIVER_LEADER_LEASE_H
#define TIERKV_CLUSTER_RAFT_DRIVER_LEADER_LEASE_H

#include <stdbool.h>
#include <stdint.h>

struct driver;

/* In place of a time: this node is the only voter, so nobody else can lead. */
#define LEADER_LEASE_FOR_EVER UINT64_MAX

struct leader_lease {
    uint64_t turned_ms; /* When the loop last ran; 0: never */
    uint64_t doubts;    /* Number of times that leadership came into doubt */
    uint64_t settled;   /* Number of these doubts that are settled */
    uint64_t asked; /* The doubt that the current question is about; 0: no question is under way */
};

/* The same clock as the loop's, but read now. Any thread. */
uint64_t leader_lease_clock_ms(void);

/* The loop runs, and its time is now_ms. Call this before the loop acts on anything it knows: after
 * a long pause that may be out of date. */
void leader_lease_turn(struct leader_lease *lease, const struct driver *driver, uint64_t now_ms);
/* Asks the other voters if leadership is in doubt. Not to be called within a step of the driver. */
void leader_lease_settle(struct leader_lease *lease, struct driver *driver);
/* The time until which this node leads. 0: it does not lead, or leadership is in doubt. */
uint64_t leader_lease_until_ms(const struct leader_lease *lease, const struct driver *driver);

#endif
