/* Makes a change of users, roles or rules, or an erasure, hold on every node.
 *
 * The node that was asked holds the write back until each member has confirmed that its engine has the entry
 * durably: a restart then cannot bring the old rights back. After two election timeouts the write returns with
 * the names of the others.
 *
 * Those go on by old rights, but have no data from after the change. They must not get or change any through
 * the leader either. So a request says by which grants and rules it was allowed, and the leader refuses it
 * if those have been outdated for some time. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_FORWARD_CONFIRM_H
#define TIERKV_CLUSTER_REPLICA_FORWARD_CONFIRM_H

#include "cluster/replica/forward/transport.h"
#include "cluster/replica/queue.h"
#include "cluster/replica/replica.h"

/* What this node and another one want of each other. */
struct confirm_peer {
    raft_id id;           /* 0: the place is free */
    raft_index confirmed; /* By the peer */
    raft_index wanted;    /* By the peer; 0: nothing */
};

/* Begins as zeros. Only confirm.c writes it. */
struct confirm {
    struct operation_queue waiting;
    raft_index asked; /* The highest index that the members were asked for */
    uint64_t asked_ms;
    raft_index flush_to, flush_asked;
    struct confirm_peer peers[REPLICA_MEMBERS_MAX + 1];
    uint64_t version_recent, version_settled; /* Of grants and rules, one and two looks ago */
    uint64_t looked_ms;
};

/* Takes a write with `everywhere` that this node has applied. */
void confirm_take(struct replica *replica, struct replica_operation *operation);
/* A frame of FORWARD_WANTED or FORWARD_CONFIRMED. Its number is a log index. */
void confirm_receive(struct replica *replica, const struct forward_frame *frame);
/* Makes this node write its state to disk, once it has applied that entry. */
void confirm_flush_want(struct replica *replica, raft_index index);
/* Once in each turn of the loop. */
void confirm_turn(struct replica *replica);
/* Returns the writes that wait. */
void confirm_abandon(struct replica *replica);

/* Whether the grants or rules that allowed this operation of another node have been outdated for too long. */
bool confirm_is_outdated(const struct replica *replica, const struct replica_operation *operation);

#endif
