/* Serves the requests that other nodes pass on from their clients: see client.h. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_FORWARD_SERVER_H
#define TIERKV_CLUSTER_REPLICA_FORWARD_SERVER_H

#include "cluster/raft/driver/driver.h"
#include "cluster/replica/forward/transport.h"

struct replica;
struct response;

/* Only server.c writes it. */
struct forward_server {
    struct response *done, **done_end; /* Operations whose responses are to be sent */
    struct forward_batch batch;
};

void forward_server_open(struct replica *replica);
void forward_server_close(struct replica *replica);
/* A request of another node, or of this one. */
void forward_server_take(struct replica *replica, const struct forward_frame *frame);
/* In each turn of the loop: sends the responses. True: `batch` holds responses for this node itself. The caller opens
 * them, and calls again. */
bool forward_server_turn(struct replica *replica);

#endif
