/* The trust in a leader: how long this node counts as the leader unless the Raft loop confirms it
 * again. The status, readiness and redirects go by it. It proves only that no other node has led
 * for longer than an election timeout, so reads go by the read lease instead (read_lease.c).
 *
 * Other threads trust in leadership only until that time, by the monotonic clock. A Raft thread
 * that hangs, for example in a write to a frozen disk, cannot tell them that another node was
 * elected.
 *
 * The driver notes when a majority of the voters last answered this leader. The trust lasts for
 * most of an election timeout from then on, the longest that voters wait for a silent leader.
 * libraft's own timer is of no use here: under steady writes it is renewed only when it has run
 * out.
 *
 * Voters may wait less (patience.c), and not at all if they find the leader's port closed. So a
 * voter's responses count only until a connection with it ends, if the leader notices that.
 *
 * After a pause of the loop, old messages in the sockets look like new ones, and the state would
 * seem current. So leadership is then "in doubt", until a majority has answered a probe that was
 * sent after the pause.
 *
 * The trust ends when a transfer of leadership begins. If the transfer fails, it returns only when
 * the successor can no longer take over: see driver_transfer_check.
 *
 * Raft loop only, except leader_trust_clock_ms. Nothing here fails.
 */
#ifndef TIERKV_CLUSTER_RAFT_DRIVER_LEADER_TRUST_H
#define TIERKV_CLUSTER_RAFT_DRIVER_LEADER_TRUST_H

#include <stdint.h>

struct driver;

/* The end of the trust if this node is the only voter, so that no other node can lead. */
#define LEADER_TRUST_FOR_EVER UINT64_MAX

struct leader_trust {
    uint64_t turned_ms; /* When the loop last ran; 0: never */
    uint64_t doubts;    /* Number of times that leadership came into doubt */
    uint64_t settled;   /* How many of the `doubts` a majority's confirmation has resolved */
    uint64_t asked; /* The value of `doubts` when the pending probe was sent; 0: none is pending */
};

/* Reads the event loop's clock directly, not the loop's cached time. Any thread may call it. */
uint64_t leader_trust_clock_ms(void);

/* Records that the Raft loop runs at `now_ms`, and puts leadership in doubt after a long pause.
 * Call it before the loop acts as the leader, since another node may have been elected during the
 * pause. */
void leader_trust_turn(struct leader_trust *trust, const struct driver *driver, uint64_t now_ms);
/* If leadership is in doubt, asks the voters to confirm it. Do not call it from within driver_step.
 */
void leader_trust_settle(struct leader_trust *trust, struct driver *driver);
/* The time until which this node leads. 0: it does not lead, or leadership is in doubt. */
uint64_t leader_trust_until_ms(const struct leader_trust *trust, const struct driver *driver);

#endif
