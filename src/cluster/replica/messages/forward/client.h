/* Forwards operations to the leader, for clients that do not follow redirects
 * (replica_operation.forward). Runs on the Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_MESSAGES_FORWARD_CLIENT_H
#define TIERKV_CLUSTER_REPLICA_MESSAGES_FORWARD_CLIENT_H

#include "cluster/replica/messages/member_request.h"

struct replica;
struct replica_operation;

/* The requests that this node is forwarding. Starts zeroed. Only client.c writes the fields. */
struct forward_client {
    struct member_requests waiting;  /* Requests that are yet to be sent */
    struct member_requests sent;     /* Requests without a response, oldest first */
    struct member_requests answered; /* Answered requests whose log index is not applied here yet */
    raft_id leader;                  /* The leader that was last asked; `term` is its term */
    raft_term term;
    uint64_t again_ms;  /* When to ask again after the leader could not answer */
    uint64_t looked_ms; /* When the requests were last checked for timeouts */
    struct messages_batch batch;
};

void forward_client_close(struct replica *replica);
/* Takes over an operation that has failed on this node with `status`, to forward it to the leader.
 * Returns false if it cannot be forwarded; `status` is then final. */
bool forward_client_take(struct replica *replica, struct replica_operation *operation, int status);
/* Sends requests, and gives finished operations back to their requesters. Call it in each iteration
 * of the loop. Returns true if this node itself leads and `batch` holds requests for it. The caller
 * then delivers them locally, and calls again. */
bool forward_client_turn(struct replica *replica);
/* Whether no forwarded request is open. */
bool forward_client_is_idle(const struct forward_client *client);
/* Handles a response from the leader. */
void forward_client_receive(struct replica *replica, const struct messages_frame *frame);
/* Fails all forwarded operations when the node stops. Writes that may be in the log get
 * REPLICA_UNKNOWN, and all others `status`. */
void forward_client_abandon(struct replica *replica, int status);

#endif
