/* LFU: the entry with the fewest accesses since its insertion leaves first; among equals, the least
 * recently used one. Counts never age, and stop at 255. An evicted key begins again at 1.
 *
 * There is one LRU list for each count, and policy_node.list is the count.
 */
#include "list.h"
#include "types.h"

#include <stdlib.h>

struct policy {
    uint8_t count_max;
    struct policy_list lists[]; /* lists[i] has the entries with count i + 1 */
};

static size_t bytes_for(uint8_t count_max)
{
    return sizeof(struct policy) + count_max * sizeof(struct policy_list);
}

static struct policy *lfu_create_tuned(uint64_t, const double *values)
{
    struct policy *lfu = calloc(1, bytes_for((uint8_t)values[0]));

    if (lfu != NULL) {
        lfu->count_max = (uint8_t)values[0];
    }
    return lfu;
}

const struct tiers_policy_tuning policy_lfu_tuning = {
    .create = lfu_create_tuned,
    .parameters = {{"most", UINT8_MAX, 1, UINT8_MAX, true, "highest count of accesses"}},
};

static struct policy *lfu_create(uint64_t capacity)
{
    return policy_create_usual(&policy_lfu_tuning, capacity);
}

static void lfu_destroy(struct policy *lfu)
{
    free(lfu);
}

static void lfu_insert(struct policy *lfu, struct policy_node *node)
{
    node->list = 1;
    policy_list_push(&lfu->lists[0], node);
}

static void lfu_hit(struct policy *lfu, struct policy_node *node)
{
    policy_list_remove(&lfu->lists[node->list - 1], node);
    if (node->list < lfu->count_max) {
        node->list++;
    }
    policy_list_push(&lfu->lists[node->list - 1], node);
}

static void lfu_remove(struct policy *lfu, struct policy_node *node, bool)
{
    policy_list_remove(&lfu->lists[node->list - 1], node);
    node->list = 0;
}

static struct policy_node *lfu_victim(struct policy *lfu)
{
    for (size_t i = 0; i < lfu->count_max; i++) {
        if (lfu->lists[i].tail != NULL) {
            return lfu->lists[i].tail;
        }
    }
    return NULL;
}

static size_t lfu_bytes(const struct policy *lfu)
{
    return bytes_for(lfu->count_max);
}

const struct policy_type policy_lfu = {
    .name = "lfu",
    .create = lfu_create,
    .destroy = lfu_destroy,
    .insert = lfu_insert,
    .hit = lfu_hit,
    .remove = lfu_remove,
    .victim = lfu_victim,
    .bytes = lfu_bytes,
};
