/* Makes sure that a change of users, roles or rules, or an erasure, takes effect on every node.
 *
 * The node that has the request holds its response back until each member has confirmed that its
 * storage engine has flushed the log entry with the change. A restart then cannot bring the old
 * rights back. After two election timeouts the write returns anyway, with the names of the members
 * that have not confirmed.
 *
 * Such members may still use the old rights, but have no data from after the change. They must not
 * read or write newer data through the leader either. So a forwarded request names the version of
 * the users, roles and rules that allowed it. The leader refuses the request if that version has
 * been outdated for some time.
 *
 * All functions run on the Raft loop.
 */
#ifndef TIERKV_CLUSTER_REPLICA_MESSAGES_CONFIRM_H
#define TIERKV_CLUSTER_REPLICA_MESSAGES_CONFIRM_H

#include "cluster/replica/messages/transport.h"
#include "cluster/replica/queue.h"
#include "cluster/replica/replica.h"

/* The confirmations exchanged with one other member. */
struct confirm_peer {
    raft_id id;           /* 0: the slot is free */
    raft_index confirmed; /* The peer has flushed the entries up to here */
    raft_index wanted;    /* The index that the peer asks this node to confirm; 0: none */
};

/* The writes that wait for confirmations, and each member's progress. Initialize it with zeros.
 * Only confirm.c writes it. */
struct confirm {
    struct replica_queue waiting;
    raft_index asked; /* The log index that the members were last asked to confirm */
    uint64_t asked_ms;
    raft_index flush_to, flush_asked;
    struct confirm_peer peers[REPLICA_MEMBERS_MAX + 1];
    /* The version of users, roles and rules is sampled every half election timeout. These are the
     * latest sample and the previous one. */
    uint64_t version_recent, version_settled;
    uint64_t looked_ms;
};

/* Holds back the response to a write that has the flag `everywhere`, until all members confirm the
 * write or the wait times out. This node must have applied the write. */
void confirm_take(struct replica *replica, struct replica_operation *operation);
/* Handles a frame of the kind MESSAGES_WANTED or MESSAGES_CONFIRMED. The frame's number is a log
 * index. */
void confirm_receive(struct replica *replica, const struct messages_frame *frame);
/* Makes this node flush its state, once it has applied the entry `index`. */
void confirm_flush_want(struct replica *replica, raft_index index);
/* Sends due requests and confirmations, and gives finished writes back to their requesters. Call it
 * once in each iteration of the loop. */
void confirm_turn(struct replica *replica);
/* Returns all waiting writes to their requesters at once, when the node stops. */
void confirm_abandon(struct replica *replica);

/* Whether the users, roles or rules that allowed this forwarded operation have been outdated for
 * too long. */
bool confirm_is_outdated(const struct replica *replica, const struct replica_operation *operation);

#endif
