/* Gives each message that members send beside Raft's own (transport.h) to its receiver. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_FORWARD_MESSAGES_H
#define TIERKV_CLUSTER_REPLICA_FORWARD_MESSAGES_H

#include "cluster/replica/forward/transport.h"

struct replica;

/* Whether the message is a batch; it is then opened and freed. */
bool forward_receive(struct replica *replica, struct raft_message *message);
/* Once in each turn of the loop. */
void forward_turn(struct replica *replica);

#endif
