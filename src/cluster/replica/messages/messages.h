/* Dispatches the messages between members that are not part of Raft (transport.h) to their
 * handlers. Each such message is a "frame", and frames travel together in a "batch". Runs on the
 * Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_MESSAGES_MESSAGES_H
#define TIERKV_CLUSTER_REPLICA_MESSAGES_MESSAGES_H

#include "cluster/replica/messages/transport.h"

struct replica;

/* If the message is a batch of frames, passes them to their handlers, frees the message and returns
 * true. Returns false if the message is for Raft. */
bool messages_receive(struct replica *replica, struct raft_message *message);
/* Sends pending requests, responses and confirmations, and handles their timeouts. Call it once in
 * each iteration of the loop. */
void messages_turn(struct replica *replica);

#endif
