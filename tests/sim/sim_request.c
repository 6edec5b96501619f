/* See sim_request.h. */
#include "sim/sim_request.h"

#include <assert.h>

struct sim_node *sim_request_node(const struct sim_world *world, struct random *random)
{
    const size_t first = random_below(random, world->n);

    for (size_t i = 0; i < world->n; i++) {
        struct sim_node *node = world->nodes[(first + i) % world->n];
        if (node->running && !node->failed) {
            return node;
        }
    }
    return NULL;
}

void sim_request_send(struct sim_request *request, struct replica_operation *operation,
                      uint64_t patience_ms)
{
    assert(request->operation == NULL && operation != NULL);
    request->node = sim_node_current;
    sim_node_current = NULL;
    if (request->replies == NULL) {
        request->replies = inbox_new();
        assert(request->replies != NULL);
    }
    request->operation = operation;
    request->sent_ms = sim_world->now_ms;
    request->end_ms = sim_world->now_ms + patience_ms;
    operation->reply = request->replies;
    request->refusal = sim_node_submit(request->node, operation);
}

/* Frees the operations that were given up. */
static struct replica_operation *reply_take(struct sim_request *request)
{
    struct inbox_item *item = request->replies == NULL || inbox_is_empty(request->replies)
                                  ? NULL
                                  : inbox_take(request->replies);
    struct replica_operation *reply = NULL;

    while (item != NULL) {
        struct replica_operation *operation = (struct replica_operation *)item;
        item = item->next;
        if (operation == request->operation) {
            reply = operation;
        } else {
            replica_operation_free(operation);
        }
    }
    return reply;
}

struct replica_operation *sim_request_take(struct sim_request *request)
{
    struct replica_operation *reply = reply_take(request);

    if (request->operation == NULL) {
        return NULL;
    }
    if (request->refusal != 0) {
        reply = request->operation;
        reply->status = request->refusal;
    } else if (reply == NULL && sim_world->now_ms < request->end_ms) {
        return NULL;
    } else if (reply == NULL || request->node->crashing || !request->node->running ||
               reply->status == REPLICA_STOPPED) {
        if (reply != NULL) {
            replica_operation_free(reply);
        }
        reply = replica_read_index_new();
        assert(reply != NULL);
        reply->status = REPLICA_UNKNOWN;
    }
    request->operation = NULL;
    return reply;
}

void sim_request_close(struct sim_request *request)
{
    struct replica_operation *reply = sim_request_take(request);

    if (reply != NULL) {
        replica_operation_free(reply);
    }
    if (request->replies != NULL) {
        inbox_free(request->replies);
    }
}
