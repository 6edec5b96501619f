/* Operations on their way from other threads to the Raft loop, and back: replica_admit,
 * replica_send and replica_submit in replica.h. */
#ifndef TIERKV_CLUSTER_REPLICA_QUEUE_H
#define TIERKV_CLUSTER_REPLICA_QUEUE_H

#include "runtime/inbox.h"

#include <stdatomic.h>
#include <stdint.h>

struct replica;
struct replica_operation;

/* Only queue.c writes it. */
struct queue {
    struct inbox *inbox; /* Read by the loop */
    /* Any thread. Operations that are admitted and not yet returned, and bytes of their commands */
    _Atomic uint64_t waiting_n, waiting_bytes;
    /* Operations that return to one inbox. They are collected, so that its owner wakes once. */
    struct inbox *reply;
    struct inbox_item *first, *last; /* first is NULL: there are none */
};

/* 0, or -1: out of memory. Call queue_close in either case. */
int queue_open(struct queue *queue);
void queue_close(struct queue *queue);

/* Raft loop. Returns the operation with a status. It leaves with the next queue_flush, at the end
 * of the loop's turn at the latest. */
void queue_return(struct replica *replica, struct replica_operation *operation, int status);
void queue_flush(struct queue *queue);
/* Any thread. Returns an operation at once. */
void queue_return_now(struct replica *replica, struct replica_operation *operation, int status);

#endif
