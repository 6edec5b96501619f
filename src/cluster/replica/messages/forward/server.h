/* Serves the requests that other nodes forward for their clients: see client.h. Runs on the Raft
 * loop. */
#ifndef TIERKV_CLUSTER_REPLICA_MESSAGES_FORWARD_SERVER_H
#define TIERKV_CLUSTER_REPLICA_MESSAGES_FORWARD_SERVER_H

#include "cluster/raft/driver/driver.h"
#include "cluster/replica/messages/transport.h"

struct replica;
struct response;

/* The responses that are yet to be sent. Only server.c writes the fields. */
struct forward_server {
    struct response *done, **done_end; /* Operations whose responses are to be sent */
    struct messages_batch batch;
};

void forward_server_open(struct replica *replica);
void forward_server_close(struct replica *replica);
/* Handles a forwarded request. It may also come from this node, if it has just become the leader.
 */
void forward_server_take(struct replica *replica, const struct messages_frame *frame);
/* Sends the pending responses. Call it in each iteration of the loop. Returns true if `batch` holds
 * responses for this node itself. The caller then delivers them locally, and calls again. */
bool forward_server_turn(struct replica *replica);

#endif
