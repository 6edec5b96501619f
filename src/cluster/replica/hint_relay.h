/* Carries the leader's hints (tiers/hints.h) to the other members, so that their tiers hold what clients
 * read when one of them takes over. Hints are not in the log, and may be lost. Raft loop.
 *
 * A member that has caught up asks the leader for one batch, and asks again when that has come. So at
 * most one small batch is ahead of Raft's messages, however slow the network is. Both wait for cluster
 * version 2: older programs see neither question nor batch.
 *
 *   kind                   number of the frame                      payload
 *   FORWARD_HINTS_WANTED   how often the member has dropped hints   zeros
 *   FORWARD_HINTS          bytes of the batch                       the batch */
#ifndef TIERKV_CLUSTER_REPLICA_HINT_RELAY_H
#define TIERKV_CLUSTER_REPLICA_HINT_RELAY_H

#include "cluster/replica/forward/transport.h"
#include "cluster/replica/status.h"

#include <raft.h>

/* Only hint_relay.c writes it. */
struct hint_relay {
    /* As the leader */
    struct hint_receiver {
        raft_id id;
        uint64_t run, losses; /* Of its last question */
        uint64_t asked_ms;    /* 0: the place is free */
        bool waits;           /* That question has no answer yet */
    } receivers[REPLICA_MEMBERS_MAX];
    uint64_t taken_ms;

    /* As another member */
    raft_id asked;   /* The leader that it has asked last */
    uint64_t ask_ms; /* Time of the next question */
    uint64_t losses;
};

/* Every REPLICA_HOUSEKEEPING_MS. */
void hint_relay_turn(struct replica *replica);
/* FORWARD_HINTS_WANTED, whose number counts the losses; and FORWARD_HINTS, whose number is the size of the hints. */
void hint_relay_asked(struct replica *replica, const struct forward_frame *frame);
void hint_relay_receive(struct replica *replica, const struct forward_frame *frame);

#endif
