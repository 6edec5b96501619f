/* The queues of operations: from other threads to the Raft loop, within the loop, and back. Only
 * this module links operations and changes their state. It counts operations and bytes by state;
 * limit.h bounds them.
 *
 * To let operations wait for a new reason, give the reason a state in operation.h, and keep an
 * replica_queue. Ask queue_may_hold() before queue_push(), and empty the queue in
 * operations_end() of loop.c.
 *
 * All functions run on the Raft loop, unless a comment says otherwise. Nothing here blocks or
 * allocates.
 */
#ifndef TIERKV_CLUSTER_REPLICA_QUEUE_H
#define TIERKV_CLUSTER_REPLICA_QUEUE_H

#include "base/container.h"
#include "cluster/replica/limit.h"

/* A list of operations, oldest first. A zeroed struct is an empty list. */
struct replica_queue {
    struct replica_operation *first, *last;
    size_t n, bytes;
    /* The earliest deadline (until_ms) of any write added since the list was last empty; 0: none.
     */
    uint64_t due_ms;
};

/* The replica's inbox, and the counts of its operations. Only queue.c writes the fields. */
struct queue {
    struct inbox *inbox; /* New operations, which the Raft loop takes */
    struct limit limit;
    /* The number and the bytes of the operations in each waiting state. These are the states from
     * OPERATION_RELEASED on. */
    struct limit_load loads[OPERATION_STATES];
    /* Finished operations for the inbox `reply`. They are collected, so that its owner wakes only
     * once. */
    struct inbox *reply;
    struct replica_queue returned;
};

/* Creates the inbox and sets the limits. Returns 0, or -1 if out of memory. Call queue_close in
 * either case. */
int queue_open(struct queue *queue, const struct replica_options *options);
void queue_close(struct queue *queue);

/* ---- Passing operations to the Raft loop ---- */

/* Empties `inbox`, which may be NULL, and passes each operation to `visit`, which takes ownership.
 */
void queue_inbox_take(struct inbox *inbox,
                      void (*visit)(void *context, struct replica_operation *operation),
                      void *context);
/* Sets an operation's state to OPERATION_ACTIVE, when the loop takes it from its requester. An
 * "active" operation belongs to the loop, and is in no waiting list. */
void queue_activate(struct replica_operation *operation);

/* ---- Lists and counts of waiting operations ---- */

/* Appends an active operation to `list`, and sets its state to `state`. */
void queue_push(struct queue *queue, struct replica_queue *list,
                struct replica_operation *operation, enum operation_state state);
/* Like queue_push, but inserts a write in the order of the field `arrival`. */
void queue_insert(struct queue *queue, struct replica_queue *list,
                  struct replica_operation *operation, enum operation_state state);
/* Removes and returns the first operation, which becomes active. Returns NULL if the list is empty.
 */
struct replica_operation *queue_pop(struct queue *queue, struct replica_queue *list);
/* Moves all operations of `from` to the end of `to`. They keep their state. */
void queue_join(struct replica_queue *to, struct replica_queue *from);
/* Returns the operation that `item` belongs to, or NULL if `item` is NULL. */
static inline struct replica_operation *queue_operation_of(struct inbox_item *item)
{
    return item != NULL ? container_of(item, struct replica_operation, item) : NULL;
}
/* Returns the next operation in the same list, or NULL after the last. */
static inline struct replica_operation *queue_next(const struct replica_operation *operation)
{
    return queue_operation_of(operation->item.next);
}
/* Both functions change an operation's state and the counts, as queue_push and queue_pop do, but
 * link it into no list. They are for modules that keep the operation in a structure of their own.
 */
void queue_enter(struct queue *queue, struct replica_operation *operation,
                 enum operation_state state);
void queue_leave(struct queue *queue, struct replica_operation *operation,
                 enum operation_state state);
/* Whether one more write may wait in `list`, which may be NULL, without exceeding the limits on the
 * number and the bytes of waiting operations (limit.h). */
bool queue_may_hold(const struct queue *queue, const struct replica_queue *list,
                    enum operation_state state);
/* Whether no operation waits in any state. */
bool queue_is_idle(const struct queue *queue);

/* ---- Returning finished operations to their requesters ---- */

/* Gives an active operation back to its requester, with its final status. It is delivered by the
 * next queue_flush, at the latest when this iteration of the loop ends. For an operation that needs
 * the leader, call operation_return() instead. */
void queue_return(struct replica *replica, struct replica_operation *operation, int status);
void queue_flush(struct queue *queue);
/* Gives an active operation back to its requester at once. The operation must not be a write. Any
 * thread may call this. */
void queue_return_now(struct queue *queue, struct replica_operation *operation, int status);

#endif
