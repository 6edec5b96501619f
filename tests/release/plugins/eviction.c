/* An eviction policy that is FIFO, or LRU with the parameter `renews=1`. It is built with the header of each release. */
#include <tiers/policy.h>

#include <stdlib.h>

struct policy {
    struct policy_node ring; /* `next` is the newest entry, and `previous` the victim */
    bool renews;
};

static struct policy *queue_create_with(uint64_t capacity, const double *values)
{
    struct policy *queue = calloc(1, sizeof(*queue));

    (void)capacity;
    if (queue != NULL) {
        queue->ring.next = queue->ring.previous = &queue->ring;
        queue->renews = values[0] > 0;
    }
    return queue;
}

static struct policy *queue_create(uint64_t capacity)
{
    return queue_create_with(capacity, (const double[]){0});
}

static void queue_destroy(struct policy *queue)
{
    free(queue);
}

static void queue_insert(struct policy *queue, struct policy_node *node)
{
    node->previous = &queue->ring;
    node->next = queue->ring.next;
    node->previous->next = node->next->previous = node;
    node->list = 1;
}

static void queue_remove(struct policy *queue, struct policy_node *node, bool evicted)
{
    (void)queue, (void)evicted;
    node->previous->next = node->next;
    node->next->previous = node->previous;
    node->list = 0;
}

static void queue_hit(struct policy *queue, struct policy_node *node)
{
    if (queue->renews) {
        queue_remove(queue, node, false);
        queue_insert(queue, node);
    }
}

static struct policy_node *queue_victim(struct policy *queue)
{
    return queue->ring.previous != &queue->ring ? queue->ring.previous : NULL;
}

static const struct policy_type type = {.name = "released",
                                        .create = queue_create,
                                        .destroy = queue_destroy,
                                        .insert = queue_insert,
                                        .hit = queue_hit,
                                        .remove = queue_remove,
                                        .victim = queue_victim};
TIERS_POLICY_EXPORT(type);

static const struct tiers_policy_tuning tuning = {
    .create = queue_create_with, .parameters = {{.name = "renews", .most = 1, .whole = true}}};
TIERS_POLICY_EXPORT_TUNING(tuning);
