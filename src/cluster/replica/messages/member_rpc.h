/* Remote procedure calls (RPCs) to one particular member: questions (REPLICA_ASK), and changes of
 * the membership for the leader.
 *
 * Unlike a request of forward/client.h, an RPC has no request id. So it is never sent again while
 * its outcome is unknown. A reply also reaches a sender that was removed meanwhile.
 *
 * Without a reply, a question fails with REPLICA_UNREACHABLE, and a change with REPLICA_UNKNOWN.
 * All functions run on the Raft loop.
 */
#ifndef TIERKV_CLUSTER_REPLICA_MESSAGES_MEMBER_RPC_H
#define TIERKV_CLUSTER_REPLICA_MESSAGES_MEMBER_RPC_H

#include "cluster/replica/messages/member_request.h"

struct replica;
struct replica_operation;

/* The open requests to and from other members. Only member_rpc.c writes the fields. */
struct member_rpc {
    struct member_requests requests; /* Open requests that this node has sent */
    struct inbox *questions;         /* Received questions: see replica_questions() */
    struct inbox *check_questions;
    size_t n_incoming; /* Received requests that have no reply yet */
};

/* Creates the inboxes. Returns 0, or -1 if out of memory or descriptors. Call member_rpc_close in
 * either case. */
int member_rpc_open(struct member_rpc *rpc);
void member_rpc_close(struct member_rpc *rpc);
/* Sends the question of a REPLICA_ASK operation. If that fails, gives the operation back to its
 * requester with an error. */
void member_rpc_ask(struct replica *replica, struct replica_operation *operation);
/* Gives a change of the membership back to its requester, as queue_return() does. But if the change
 * has the flag `forward` and another node leads, sends it to that node instead. */
void member_rpc_change_return(struct replica *replica, struct replica_operation *operation,
                              int status);
/* These two handle a received request (MESSAGES_RPC_REQUEST) and a received reply
 * (MESSAGES_RPC_REPLY). */
void member_rpc_request_receive(struct replica *replica, const struct messages_frame *frame);
void member_rpc_reply_receive(struct replica *replica, const struct messages_frame *frame);
/* Fails requests that have timed out. If the receiver of a change did not lead, submits the change
 * again once there is a new leader. Call it once in each iteration of the loop. */
void member_rpc_turn(struct replica *replica);
/* Fails all requests that this node has sent, when the node stops. */
void member_rpc_abandon(struct replica *replica);

#endif
