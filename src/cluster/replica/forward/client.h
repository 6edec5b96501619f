/* Operations that this node passes on to the leader, because their requester does not follow
 * redirects (replica_operation.forward). Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_FORWARD_CLIENT_H
#define TIERKV_CLUSTER_REPLICA_FORWARD_CLIENT_H

#include "cluster/replica/forward/transport.h"

struct replica;
struct replica_operation;
struct request;

struct request_list {
    struct request *first, **end;
};

/* Only client.c writes it. */
struct forward_client {
    struct request_list waiting;  /* To be sent */
    struct request_list sent;     /* The oldest first */
    struct request_list answered; /* Until this node has applied their index */
    uint64_t number;              /* Of the last request */
    raft_id leader;               /* Who was last asked, and in which term */
    raft_term term;
    uint64_t again_ms;  /* When to ask again after the leader could not answer */
    uint64_t looked_ms; /* When requests were last looked through for late ones */
    struct forward_batch batch;
};

void forward_client_open(struct replica *replica);
void forward_client_close(struct replica *replica);
/* Takes an operation that needs the leader and returned with this status. False: it cannot be passed
 * on, and the status is final. */
bool forward_client_take(struct replica *replica, struct replica_operation *operation, int status);
/* In each turn of the loop: sends requests and returns what is done. True: this node leads, and `batch` holds requests
 * for itself. The caller opens them, and calls again. */
bool forward_client_turn(struct replica *replica);
/* A response of the leader. */
void forward_client_receive(struct replica *replica, const struct forward_frame *frame);
/* Returns all operations, for a node that ends. */
void forward_client_abandon(struct replica *replica, int status);

#endif
