/* Any node takes any request: see client.h and server.h. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_FORWARD_MESSAGES_H
#define TIERKV_CLUSTER_REPLICA_FORWARD_MESSAGES_H

#include "cluster/replica/forward/transport.h"

struct replica;

/* Sends the batch, or opens it here if it is for this node itself. Empties it in any case. False: it is
 * lost. */
bool forward_deliver(struct replica *replica, struct forward_batch *batch, raft_id to);
/* Whether the message is a batch; it is then opened and freed. */
bool forward_receive(struct replica *replica, struct raft_message *message);
/* Once in each turn of the loop. */
void forward_turn(struct replica *replica);

#endif
