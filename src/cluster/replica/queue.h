/* The queues of operations: from other threads to the Raft loop, within the loop, and back. Only this module links
 * operations and changes their state. It counts operations and bytes by state; limit.h bounds them.
 *
 * To let operations wait for a new reason, give the reason a state in operation.h, and keep an operation_queue. Ask
 * queue_may_hold() before queue_push(), and empty the queue in operations_end() of loop.c.
 *
 * Raft loop, unless a comment says otherwise. Nothing here blocks or allocates. */
#ifndef TIERKV_CLUSTER_REPLICA_QUEUE_H
#define TIERKV_CLUSTER_REPLICA_QUEUE_H

#include "cluster/replica/limit.h"

/* Oldest first. Zeros: empty. */
struct operation_queue {
    struct replica_operation *first, *last;
    size_t n, bytes;
    uint64_t due_ms; /* The earliest until_ms of its writes since it was last empty; 0: none */
};

/* Only queue.c writes it. */
struct queue {
    struct inbox *inbox; /* Read by the loop */
    struct limit limit;
    struct operation_load loads[OPERATION_STATES]; /* From OPERATION_RELEASED on */
    /* Operations that return to one inbox. They are collected, so that its owner wakes once. */
    struct inbox *reply;
    struct operation_queue returned;
};

/* 0, or -1: out of memory. Call queue_close in either case. */
int queue_open(struct queue *queue, const struct replica_options *options);
void queue_close(struct queue *queue);

/* ---- Into the loop ---- */

/* Visits the operations of an inbox, which may be NULL. `visit` takes each one over. */
void queue_inbox_take(struct inbox *inbox,
                      void (*visit)(void *context, struct replica_operation *operation),
                      void *context);
/* The loop takes the operation from its requester. */
void queue_activate(struct replica_operation *operation);

/* ---- Waiting ---- */

/* Appends an active operation, which gets that state. */
void queue_push(struct queue *queue, struct operation_queue *list,
                struct replica_operation *operation, enum operation_state state);
/* The same for a write, in the order of `arrival`. */
void queue_insert(struct queue *queue, struct operation_queue *list,
                  struct replica_operation *operation, enum operation_state state);
/* Removes the first operation, which becomes active. NULL: the list is empty. */
struct replica_operation *queue_pop(struct queue *queue, struct operation_queue *list);
/* Moves all operations of `from` to the end of `to`. They keep their state. */
void queue_join(struct operation_queue *to, struct operation_queue *from);
/* NULL: it is the last one. */
static inline struct replica_operation *queue_next(const struct replica_operation *operation)
{
    return (struct replica_operation *)operation->item.next;
}
/* As queue_push and queue_pop, for a part that keeps the operation in a structure of its own. */
void queue_enter(struct queue *queue, struct replica_operation *operation,
                 enum operation_state state);
void queue_leave(struct queue *queue, struct replica_operation *operation,
                 enum operation_state state);
/* As limit_may_hold, for the writes of that list, which may be NULL. */
bool queue_may_hold(const struct queue *queue, const struct operation_queue *list,
                    enum operation_state state);
/* Whether no operation waits in any state. */
bool queue_is_idle(const struct queue *queue);

/* ---- Back to the requester ---- */

/* Returns an active operation with its final status. It leaves with the next queue_flush, at the end of the loop's turn at
 * the latest. For an operation that needs the leader, call operation_return() instead. */
void queue_return(struct replica *replica, struct replica_operation *operation, int status);
void queue_flush(struct queue *queue);
/* Any thread. Returns an active operation at once. It must be no write. */
void queue_return_now(struct queue *queue, struct replica_operation *operation, int status);

#endif
