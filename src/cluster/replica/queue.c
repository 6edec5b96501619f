/* Operations on their way to the Raft loop, and back. Any thread puts them into an inbox that the
 * loop empties. The loop returns each to the inbox that its requester named.
 *
 * Failure: an operation is refused at once if too many wait, if the disks lack space, or if the
 * replica has stopped. Nothing blocks. */
#include "cluster/replica/queue.h"

#include "cluster/replica/replica_private.h"

#include <assert.h>

int queue_open(struct queue *queue)
{
    queue->inbox = inbox_new();
    return queue->inbox != NULL ? 0 : -1;
}

void queue_close(struct queue *queue)
{
    inbox_free(queue->inbox);
}

/* ---- What other threads call ---- */

/* Looks only at what already waits, not at the new amount. So large writes get in as easily as
 * small ones, and one write may exceed the limit. */
static bool limit_reserve(_Atomic uint64_t *taken, uint64_t amount, uint64_t limit)
{
    uint64_t before = atomic_load(taken);
    while (before < limit) {
        if (atomic_compare_exchange_weak(taken, &before, before + amount)) {
            return true;
        }
    }
    return false;
}

int replica_admit(struct replica *replica, const struct replica_operation *operation)
{
    int ended = replica_loop_ended(&replica->loop);
    if (ended != 0 || catch_up_is_probe(operation)) { /* A node sends one probe at a time */
        return ended;
    }
    bool write = operation->type == REPLICA_WRITE;
    if (write && health_refuses(replica, operation->deletes)) {
        return REPLICA_NO_SPACE;
    }
    struct queue *queue = &replica->queue;
    if (!limit_reserve(&queue->waiting_n, 1, replica->options.operations_max)) {
        return REPLICA_BUSY;
    }
    if (write && !limit_reserve(&queue->waiting_bytes, operation->command_bytes,
                                replica->options.operations_bytes_max)) {
        atomic_fetch_sub(&queue->waiting_n, 1);
        return REPLICA_BUSY;
    }
    return 0;
}

void replica_send(struct replica *replica, struct replica_operation *first,
                  struct replica_operation *last)
{
    inbox_put_chain(replica->queue.inbox, &first->item, &last->item);
}

int replica_submit(struct replica *replica, struct replica_operation *operation)
{
    int status = replica_admit(replica, operation);
    if (status == 0) {
        replica_send(replica, operation, operation);
    }
    return status;
}

void queue_return_now(struct replica *replica, struct replica_operation *operation, int status)
{
    assert(operation->reply != NULL && operation->type != REPLICA_WRITE);
    operation->status = status;
    atomic_fetch_sub(&replica->queue.waiting_n, 1);
    inbox_put_chain(operation->reply, &operation->item, &operation->item);
}

/* ---- The way back: Raft loop ---- */

void queue_flush(struct queue *queue)
{
    if (queue->first != NULL) {
        inbox_put_chain(queue->reply, queue->first, queue->last);
    }
    queue->first = NULL;
}

void queue_return(struct replica *replica, struct replica_operation *operation, int status)
{
    struct queue *queue = &replica->queue;
    /* A node that was removed finds no leader, unless it is added again. */
    bool is_lost = status == REPLICA_NO_LEADER && atomic_load(&replica->status.removed);
    if (operation->forward && !is_lost && forward_client_take(replica, operation, status)) {
        return;
    }
    if (status == 0 && operation->type == REPLICA_WRITE && operation->everywhere &&
        !operation->is_dry) {
        confirm_take(replica, operation);
        return;
    }
    operation->status = status;
    if (operation->reply == NULL && operation->returned == NULL) { /* It was never admitted */
        replica_operation_free(operation);
        return;
    }
    if (operation->type == REPLICA_WRITE) {
        atomic_fetch_sub(&queue->waiting_bytes, operation->command_bytes);
    }
    if (!catch_up_is_probe(operation)) {
        atomic_fetch_sub(&queue->waiting_n, 1);
    }
    if (operation->returned != NULL) {
        operation->returned(replica, operation);
        return;
    }
    if (queue->first != NULL && queue->reply != operation->reply) {
        queue_flush(queue);
    }
    if (queue->first == NULL) {
        queue->reply = operation->reply;
        queue->first = &operation->item;
    } else {
        queue->last->next = &operation->item;
    }
    queue->last = &operation->item;
}
