/* Sends the operations of waiting requests to the replica, and passes its replies back. The
 * consistent reads of one turn share one operation. */
#include "front/loop/request_private.h"

#include "base/clock.h"
#include "front/loop/caller.h"
#include "front/rules/write_gate.h"
#include "runtime/metrics.h"

#include <stdlib.h>

/* libh2o takes a buffer of 80 KiB for each connection that has a response to send, and keeps only
 * 16 spare buffers. So responses are sent after this many connections, while their memory is still
 * in the processor's cache. */
#define UNSENT_CLIENTS_MAX 8

/* The connections whose responses to consistent reads are not yet written to their sockets. */
struct unsent {
    const void *last_client;
    size_t n_clients;
};

/* The consistent reads that wait for one REPLICA_READ_INDEX operation, which completes once a local
 * read is linearizable. */
struct read_batch {
    struct request *requests;
};

/* Queues an operation. All queued operations are sent together at the end of the loop iteration, so
 * that the Raft thread wakes only once. */
int request_outgoing_add(struct loop *loop, struct replica_operation *operation)
{
    const int status = replica_admit(loop->server->options.replica, operation);

    if (status != 0) {
        return status;
    }
    if (operation->type == REPLICA_WRITE) {
        struct request *request = operation->owner;
        request->write = operation;
        replica_pack(loop->server->options.replica, operation);
    }
    if (loop->outgoing_first == NULL) {
        loop->outgoing_first = operation;
    } else {
        loop->outgoing_last->item.next = &operation->item;
    }
    loop->outgoing_last = operation;
    return 0;
}

void request_outgoing_flush(struct loop *loop)
{
    if (loop->outgoing_first != NULL) {
        replica_send(loop->server->options.replica, loop->outgoing_first, loop->outgoing_last);
    }
    loop->outgoing_first = NULL;
}

static void request_refuse(struct request *request, int status)
{
    if (status == REPLICA_BUSY) {
        metrics_add(METRIC_REFUSED_BUSY, 1);
    }
    request_fail(request, status, NULL);
}

/* Queues an operation for the replica. A write first gets the request's id and the client's
 * identity, and goes through the validation of its values (write_gate.h). Returns 0 or a REPLICA_
 * code. On failure, the operation is not freed. */
static int tag_and_queue(struct request *request, struct replica_operation *operation)
{
    int added = 0;

    if (request->id != NULL && operation->type == REPLICA_WRITE) {
        added = replica_operation_id_add(operation, request->id, request->n_refused);
    }
    request->id_is_added = added > 0;
    if (added < 0) {
        return REPLICA_NO_MEMORY;
    }
    if (request->caller != NULL && !caller_sign(request->loop, request->caller, operation)) {
        return REPLICA_NO_MEMORY;
    }
    if (operation->type == REPLICA_WRITE) {
        return write_gate_submit(request, operation);
    }
    return request_outgoing_add(request->loop, operation);
}

int request_try_submit(struct request *request, struct replica_operation *operation,
                       void (*replied)(struct request *, const struct replica_operation *))
{
    operation->owner = request;
    operation->reply = request->loop->inbox;
    operation->forward =
        operation->forward || request->redirects == NULL || !request->redirects(request);
    operation->allowed_by = loop_allowed_by(request->loop, loop_rules(request->loop));
    request->replied = replied;
    request->renews = operation->type == REPLICA_LEASE_RENEW ||
                      (operation->type == REPLICA_LEASE_GET && request->renews);
    const int status = tag_and_queue(request, operation);
    request->outcome_known = false;
    if (status != 0) {
        replica_operation_free(operation);
        return status;
    }
    request_hold(request);
    return 0;
}

void request_submit(struct request *request, struct replica_operation *operation,
                    void (*replied)(struct request *, const struct replica_operation *))
{
    if (operation == NULL) {
        request_refuse(request, REPLICA_NO_MEMORY);
        return;
    }
    const int status = request_try_submit(request, operation, replied);
    if (status != 0) {
        request_refuse(request, status);
    }
}

void request_send_off(struct loop *loop, struct replica_operation *operation)
{
    if (operation == NULL) {
        return;
    }
    struct request *request = request_allocate(loop);
    if (request == NULL) {
        goto fail;
    }
    operation->owner = request;
    operation->reply = loop->inbox;
    if (request_outgoing_add(loop, operation) != 0) {
        goto fail;
    }
    request->references = 1;
    loop->n_waiting++;
    return;
fail:
    replica_operation_free(operation);
    free(request);
}

void request_submit_consistent(struct request *request,
                               void (*replied)(struct request *, const struct replica_operation *))
{
    request->replied = replied;
    request_hold(request);
    request->next = request->loop->consistent;
    request->loop->consistent = request;
}

/* Prefetches the keys of up to TIERS_PREFETCH_MAX reads of a batch, starting at `request`. Returns
 * the first read that was not covered, or NULL. */
static const struct request *prefetch_keys(struct loop *loop, const struct request *request)
{
    struct tiers_key keys[TIERS_PREFETCH_MAX];
    size_t n = 0;

    for (; request != NULL && n < TIERS_PREFETCH_MAX; request = request->next) {
        if (request_waits(request)) {
            keys[n++] = (struct tiers_key){.bytes = request->key, .len = request->key_len};
        }
    }
    tiers_prefetch(loop->server->options.tiers, TIERS_SPACE_USER, keys, n);
    return request;
}

/* Makes libh2o write its pending responses, and free their buffers. That may end any request. Must
 * not run inside a callback of libh2o. */
static void responses_send(struct loop *loop)
{
    h2o_context_t *context = &loop->context;

    h2o_timeout__do_post_callback(context->loop);
    h2o_timeout_run(context->loop, &context->zero_timeout, h2o_now(context->loop));
}

/* Counts the connection of a request that is about to be answered. If that is one too many, sends
 * the earlier responses first. So the caller must hold a reference to the request. */
static void unsent_add(struct unsent *unsent, const struct request *request)
{
    if (request->client == unsent->last_client) {
        return;
    }
    if (unsent->n_clients == UNSENT_CLIENTS_MAX) {
        responses_send(request->loop);
        unsent->n_clients = 0;
    }
    unsent->last_client = request->client;
    unsent->n_clients++;
}

/* Gives the operation's result to each read of the batch, and frees the batch. If `unsent` is NULL,
 * all responses wait for libh2o's next iteration. */
static void batch_replied(struct loop *loop, struct read_batch *batch,
                          const struct replica_operation *operation, struct unsent *unsent)
{
    struct request *request = batch->requests;
    const struct request *announced = request;

    free(batch);
    while (request != NULL) {
        struct request *next = request->next;
        if (unsent != NULL && request_waits(request)) {
            unsent_add(unsent, request);
        }
        if (request == announced && next != NULL && operation->status == 0) {
            announced = prefetch_keys(loop, request);
        }
        loop->n_waiting--;
        if (request_waits(request)) {
            metrics_observe(METRIC_CONSISTENT_READ_LATENCY, loop->replies_us - request->began_us);
            request->replied(request, operation);
        }
        request_release(request);
        request = next;
    }
}

void request_consistent_flush(struct loop *loop)
{
    struct replica_operation *operation, failed = {.type = REPLICA_READ_INDEX};
    struct read_batch *batch;

    if (loop->consistent == NULL) {
        return;
    }
    /* If memory runs out, the reads stay queued for the next attempt, or until they time out. */
    batch = malloc(sizeof(*batch));
    if (batch == NULL) {
        return;
    }
    operation = replica_read_index_new();
    if (operation == NULL) {
        free(batch);
        return;
    }
    batch->requests = loop->consistent;
    loop->consistent = NULL;
    operation->owner = batch;
    operation->allowed_by = loop_allowed_by(loop, loop_rules(loop));
    operation->reply = loop->inbox;
    failed.status = request_outgoing_add(loop, operation);
    if (failed.status != 0) {
        replica_operation_free(operation);
        loop->replies_us = clock_now_us();
        batch_replied(loop, batch, &failed, NULL);
    }
}

/* Passes a completed operation to the request's callback. Also records the latency of a write,
 * unless the write was allowed to wait for a lock. */
static void operation_replied(struct request *request, struct replica_operation *operation)
{
    if (operation->type == REPLICA_WRITE && operation->wait_ms == 0) {
        metrics_observe(METRIC_WRITE_LATENCY, request->loop->replies_us - request->began_us);
    }
    if (operation->refusal != NULL || request->refusal != NULL) {
        free(request->refusal);
        request->refusal = operation->refusal;
        operation->refusal = NULL;
    }
    if (request->id_is_added) {
        replica_operation_id_hide(operation);
        request->n_refused += operation->status == REPLICA_REFUSED;
    }
    request->replied(request, operation);
}

/* Passes each operation in the inbox to its requests. */
static void replies_deliver(struct loop *loop, struct unsent *unsent)
{
    struct inbox_item *item = inbox_take(loop->inbox);

    loop->replies_us = clock_now_us();
    while (item != NULL) {
        struct replica_operation *operation = container_of(item, struct replica_operation, item);
        item = item->next;
        if (operation->type == REPLICA_READ_INDEX) {
            batch_replied(loop, operation->owner, operation, unsent);
        } else {
            struct request *request = operation->owner;
            request->write = NULL;
            if (request->passage != NULL && !write_gate_returned(request, operation)) {
                continue;
            }
            loop->n_waiting--;
            if (request_waits(request)) {
                operation_replied(request, operation);
            }
            request_release(request);
        }
        replica_operation_free(operation);
    }
}

void request_replies(struct loop *loop)
{
    replies_deliver(loop, &(struct unsent){0});
    responses_send(loop);
}

void request_replies_drop(struct loop *loop)
{
    replies_deliver(loop, NULL);
}
