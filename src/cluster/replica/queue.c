/* Moves operations into the Raft loop, between its waiting lists, and back to their requesters. See
 * queue.h. */
#include "cluster/replica/queue.h"

#include "base/prefetch.h"
#include "cluster/replica/operation_private.h"
#include "cluster/replica/replica_private.h"

#include <assert.h>

int queue_open(struct queue *queue, const struct replica_options *options)
{
    limit_open(&queue->limit, options);
    queue->inbox = inbox_new();
    return queue->inbox != NULL ? 0 : -1;
}

void queue_close(struct queue *queue)
{
    inbox_free(queue->inbox);
}

/* ---- Passing operations to the Raft loop ---- */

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

void queue_inbox_take(struct inbox *inbox,
                      void (*visit)(void *context, struct replica_operation *operation),
                      void *context)
{
    if (inbox == NULL) {
        return;
    }
    struct replica_operation *operation = queue_operation_of(inbox_take(inbox));
    while (operation != NULL) {
        struct replica_operation *next = queue_next(operation);
        if (next != NULL && next->type == REPLICA_WRITE) {
            /* Prefetch the next command: another core wrote it, so it is not in this core's cache.
             */
            prefetch_bytes(next->command, next->command_bytes);
        }
        visit(context, operation);
        operation = next;
    }
}

void queue_activate(struct replica_operation *operation)
{
    assert(operation->state == OPERATION_WITH_REQUESTER);
    operation->state = OPERATION_ACTIVE;
}

/* ---- Lists and counts of waiting operations ---- */

static bool fits(const struct replica_operation *operation, enum operation_state state)
{
    switch (state) {
    case OPERATION_WITH_REQUESTER:
    case OPERATION_ACTIVE:
    case OPERATION_STATES:
        return false;
    case OPERATION_WAITS_FOR_LEASES:
        return operation->type == REPLICA_LEASE_RENEW || operation->type == REPLICA_LEASE_GET;
    case OPERATION_FORWARDED:
        return operation->forward;
    case OPERATION_PENDING:
    case OPERATION_IN_LOG:
        return operation->type == REPLICA_WRITE && !operation->is_dry;
    case OPERATION_RELEASED:
        return operation->type == REPLICA_WRITE;
    default: /* In the other states only writes wait, and they must not be charged to a quota */
        return operation->type == REPLICA_WRITE && !operation->is_charged;
    }
}

void queue_enter(struct queue *queue, struct replica_operation *operation,
                 enum operation_state state)
{
    assert(operation->state == OPERATION_ACTIVE && fits(operation, state));
    operation->state = state;
    queue->loads[state].n++;
    queue->loads[state].bytes += limit_operation_bytes(operation);
}

void queue_leave(struct queue *queue, struct replica_operation *operation,
                 enum operation_state state)
{
    struct limit_load *load = &queue->loads[state];
    assert(operation->state == state);
    assert(load->n > 0 && load->bytes >= limit_operation_bytes(operation));
    operation->state = OPERATION_ACTIVE;
    load->n--;
    load->bytes -= limit_operation_bytes(operation);
}

bool queue_may_hold(const struct queue *queue, const struct replica_queue *list,
                    enum operation_state state)
{
    const struct limit_load none = {0};
    return limit_may_hold(&queue->limit, queue->loads, state,
                          list != NULL ? (struct limit_load){list->n, list->bytes} : none);
}

bool queue_is_idle(const struct queue *queue)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < OPERATION_STATES; i++) {
        sum += queue->loads[i].n + queue->loads[i].bytes;
    }
    return sum == 0;
}

static void due_note(struct replica_queue *list, uint64_t due_ms)
{
    if (due_ms != 0 && (list->due_ms == 0 || due_ms < list->due_ms)) {
        list->due_ms = due_ms;
    }
}

/* Links `operation` into the list after `before`, or at the front if `before` is NULL. */
static void link_behind(struct replica_queue *list, struct replica_operation *before,
                        struct replica_operation *operation)
{
    if (before != NULL) {
        operation->item.next = before->item.next;
        before->item.next = &operation->item;
    } else {
        operation->item.next = list->first != NULL ? &list->first->item : NULL;
        list->first = operation;
    }
    if (before == list->last) {
        list->last = operation;
    }
    list->n++;
    list->bytes += limit_operation_bytes(operation);
    due_note(list, operation->type == REPLICA_WRITE ? operation->until_ms : 0);
}

void queue_push(struct queue *queue, struct replica_queue *list,
                struct replica_operation *operation, enum operation_state state)
{
    assert(list->last == NULL || list->last->state == state);
    queue_enter(queue, operation, state);
    link_behind(list, list->last, operation);
}

void queue_insert(struct queue *queue, struct replica_queue *list,
                  struct replica_operation *operation, enum operation_state state)
{
    struct replica_operation *before = list->last;
    if (before != NULL && before->arrival >= operation->arrival) {
        before = NULL;
        for (struct replica_operation *next = list->first; next->arrival < operation->arrival;
             next = queue_next(next)) {
            before = next;
        }
    }
    queue_enter(queue, operation, state);
    link_behind(list, before, operation);
}

struct replica_operation *queue_pop(struct queue *queue, struct replica_queue *list)
{
    struct replica_operation *operation = list->first;
    if (operation == NULL) {
        return NULL;
    }
    list->first = queue_next(operation);
    list->bytes -= limit_operation_bytes(operation);
    if (--list->n == 0) {
        assert(list->first == NULL && list->last == operation);
        *list = (struct replica_queue){0};
    }
    queue_leave(queue, operation, operation->state);
    return operation;
}

void queue_join(struct replica_queue *to, struct replica_queue *from)
{
    if (from->first == NULL) {
        return;
    }
    if (to->last != NULL) {
        assert(to->last->state == from->first->state);
        to->last->item.next = &from->first->item;
    } else {
        to->first = from->first;
    }
    to->last = from->last;
    to->n += from->n;
    to->bytes += from->bytes;
    due_note(to, from->due_ms);
    *from = (struct replica_queue){0};
}

/* ---- Returning finished operations to their requesters ---- */

static void deactivate(struct replica_operation *operation, int status)
{
    assert(operation->state == OPERATION_ACTIVE);
    assert(operation->type != REPLICA_WRITE || !operation->is_charged);
    operation->state = OPERATION_WITH_REQUESTER;
    operation->status = status;
}

void queue_return_now(struct queue *queue, struct replica_operation *operation, int status)
{
    assert(operation->reply != NULL && operation->type != REPLICA_WRITE);
    deactivate(operation, status);
    limit_release(&queue->limit, operation);
    inbox_put_chain(operation->reply, &operation->item, &operation->item);
}

void queue_flush(struct queue *queue)
{
    if (queue->returned.first != NULL) {
        inbox_put_chain(queue->reply, &queue->returned.first->item, &queue->returned.last->item);
        queue->returned = (struct replica_queue){0};
    }
}

void queue_return(struct replica *replica, struct replica_operation *operation, int status)
{
    struct queue *queue = &replica->queue;
    deactivate(operation, status);
    if (operation_is_own(operation)) {
        replica_operation_free(operation);
        return;
    }
    limit_release(&queue->limit, operation);
    if (operation->returned != NULL) {
        operation->returned(replica, operation);
        return;
    }
    if (queue->reply != operation->reply) {
        queue_flush(queue);
        queue->reply = operation->reply;
    }
    link_behind(&queue->returned, queue->returned.last, operation);
}
