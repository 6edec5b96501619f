/* The CLOCK eviction policy, as FIFO with reinsertion (Corbato, "A Paging Experiment with the
 * Multics System", 1968). A hit only increments the entry's counter (policy_node.mark), which has
 * one bit by default. The oldest entry is evicted if its counter is 0. Otherwise its counter is
 * decremented, it moves to the head of the queue, and the next entry is tried. */
#include "list.h"
#include "types.h"

#include <stdlib.h>

struct policy {
    struct policy_list queue;
    uint8_t mark_max;
};

static struct policy *clock_create_tuned(uint64_t, const double *values)
{
    struct policy *clock = calloc(1, sizeof(*clock));

    if (clock != NULL) {
        clock->mark_max = (uint8_t)((1u << (unsigned)values[0]) - 1);
    }
    return clock;
}

const struct tiers_policy_tuning policy_clock_tuning = {
    .create = clock_create_tuned,
    .parameters = {{"bits", 1, 1, 8, true, "bits of the counter of hits"}},
};

static struct policy *clock_create(uint64_t capacity)
{
    return policy_create_usual(&policy_clock_tuning, capacity);
}

static void clock_destroy(struct policy *clock)
{
    free(clock);
}

static void clock_insert(struct policy *clock, struct policy_node *node)
{
    node->mark = 0;
    node->list = 1;
    policy_list_push(&clock->queue, node);
}

static void clock_hit(struct policy *clock, struct policy_node *node)
{
    if (node->mark < clock->mark_max) {
        node->mark++;
    }
}

static void clock_remove(struct policy *clock, struct policy_node *node, bool)
{
    policy_list_remove(&clock->queue, node);
    node->list = 0;
}

static struct policy_node *clock_victim(struct policy *clock)
{
    struct policy_list *queue = &clock->queue;

    while (queue->tail != NULL && queue->tail->mark != 0) {
        queue->tail->mark--;
        policy_list_to_head(queue, queue->tail);
    }
    return queue->tail;
}

const struct policy_type policy_clock = {
    .name = "clock",
    .create = clock_create,
    .destroy = clock_destroy,
    .insert = clock_insert,
    .hit = clock_hit,
    .remove = clock_remove,
    .victim = clock_victim,
};
