/* Sends the leader's hints to the other members. A hint names a key and how often it is read
 * (tiers/hints.h). So a member that becomes leader already has the popular values in its fast
 * tiers. Hints are not in the log, and may be lost. All functions run on the Raft loop.
 *
 * A member that has caught up asks the leader for one batch, and asks again when that has arrived.
 * So at most one small batch is queued ahead of Raft's messages, however slow the network is.
 *
 *   kind                   number of the frame                      payload
 *   MESSAGES_HINTS_WANTED   how often the member has dropped hints   zeros
 *   MESSAGES_HINTS          bytes of the batch                       the batch
 */
#ifndef TIERKV_CLUSTER_REPLICA_HINT_RELAY_H
#define TIERKV_CLUSTER_REPLICA_HINT_RELAY_H

#include "cluster/replica/messages/transport.h"
#include "cluster/replica/status.h"

#include <raft.h>

/* The state of both sides of the protocol. Only hint_relay.c writes it. */
struct hint_relay {
    /* Used on the leader: the members that ask for hints. */
    struct hint_receiver {
        raft_id id;
        /* From the member's last request. `run` is an id that changes when the member restarts, and
         * `losses` is how often it has dropped hints. */
        uint64_t run, losses;
        /* When the member's last request for hints came. 0: this array element is unused. */
        uint64_t asked_ms;
        bool waits; /* The last request is not answered yet */
    } receivers[REPLICA_MEMBERS_MAX];
    uint64_t taken_ms;

    /* Used on a follower: */
    raft_id asked;   /* The leader that this node asked last */
    uint64_t ask_ms; /* When to send the next request */
    uint64_t losses;
};

/* Sends hints if this node leads, and otherwise asks for them. Call it every
 * REPLICA_HOUSEKEEPING_MS. */
void hint_relay_turn(struct replica *replica);
/* hint_relay_asked handles a member's request for hints, on the leader. hint_relay_receive handles
 * the leader's batch of hints, on the member. */
void hint_relay_asked(struct replica *replica, const struct messages_frame *frame);
void hint_relay_receive(struct replica *replica, const struct messages_frame *frame);

#endif
