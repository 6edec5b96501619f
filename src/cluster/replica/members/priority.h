/* Moves the leadership to the voter with the highest `leader_priority`.
 *
 * The member table has each member's priority. After a failover the voters stand for election in
 * that order (raft/driver/failover.c), and a leader that stops chooses its successor by it
 * (handover.c). This module keeps the table current, and corrects all other outcomes:
 *
 * 1. A member with a priority sends its leader a "bid" twice a second.
 * 2. The leader enters the bid's priority into the member table, if that has another one.
 * 3. If the priority exceeds the leader's, and the voter has been "steady" for long enough, the
 *    leader hands over. A node is steady while it is healthy, its state is current, and it hears
 *    its leader without interruption.
 *
 * A leader that an operator's transfer has made is "chosen". It stays until a better voter has been
 * away and is steady again: one that has restarted, or was out of touch for some election timeouts.
 *
 * A bid is one frame (cluster/replica/messages/transport.h) of four little-endian u64: the priority, for how many
 * milliseconds the member has been steady, for how many it has not been away, and whether it has
 * transferred the leadership to the receiver on request. A lost bid does no harm.
 *
 * All functions but priority_withdraw run on the Raft loop.
 */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_PRIORITY_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_PRIORITY_H

#include "cluster/replica/messages/transport.h"

#include <stdatomic.h>

struct replica;

/* Initialize it with zeros. Only priority.c writes it. */
struct priority_state {
    _Atomic bool is_withdrawn;
    uint64_t unsteady_ms, away_ms; /* When this node was last found to be so */
    uint64_t current_ms;           /* How current its state was at the last turn: see catch_up.h */
    /* When the next bid is due, and the term of the last one. */
    uint64_t due_ms;
    raft_term term;
    /* The chosen leader of a term, as far as this node knows, and since when it is chosen. That time
     * is 0 once the choice has ended. */
    raft_id chosen;
    raft_term chosen_term;
    uint64_t chosen_ms;
    /* How often this node has recently handed over for a priority, and when it last did. */
    unsigned n_handovers;
    uint64_t handed_over_ms;
};

/* Returns the member's priority in the member table, or 0. */
unsigned priority_of(const struct replica *replica, raft_id id);
/* Records that this leader is transferring the leadership to `id` on request. `id` may be this
 * node. */
void priority_choose(struct replica *replica, raft_id id);
/* Keeps the leadership from returning to this node, which is about to stop. Any thread may call it.
 */
void priority_withdraw(struct replica *replica);
/* Sends a bid if one is due. Call it every REPLICA_HOUSEKEEPING_MS. */
void priority_turn(struct replica *replica);
/* Handles a frame of the kind MESSAGES_BID. */
void priority_bid_receive(struct replica *replica, const struct messages_frame *frame);

#endif
