/* S3-FIFO (Yang, Zhang, Qiu, Yue, Rashmi, "FIFO Queues are All You Need for Cache Eviction", SOSP
 * 2023). A small FIFO with a tenth of the capacity filters out entries that are used only once. The
 * main FIFO with reinsertion has the rest. It takes entries that were hit at least twice in the
 * small one, and keys that return while they are in the ghost FIFO.
 */
#include "ghost.h"
#include "list.h"
#include "types.h"

#include <stdlib.h>

enum { SMALL = 1, MAIN = 2 };
enum { SMALL_SHARE, GHOST_SHARE, HITS_TO_MOVE }; /* Indexes into policy_s3fifo_tuning.parameters */

#define MAIN_HITS_MAX 3

struct policy {
    struct policy_list small;
    struct policy_list main;
    struct ghost *ghost;
    uint64_t small_capacity;
    uint64_t main_capacity;
    double small_share;
    double ghost_share;
    uint8_t hits_to_move;
    /* The key that is about to be inserted was in the ghost FIFO, so it was evicted recently. Set
     * by s3fifo_prepare. */
    bool returns;
};

static void size_queues(struct policy *s3fifo, uint64_t capacity)
{
    s3fifo->small_capacity = policy_share(capacity, s3fifo->small_share);
    if (s3fifo->small_capacity < 2) {
        s3fifo->small_capacity = 2; /* A smaller queue would not even admit an entry of size 1 */
    }
    if (s3fifo->small_capacity > capacity) {
        s3fifo->small_capacity = capacity;
    }
    s3fifo->main_capacity = capacity - s3fifo->small_capacity;
}

static struct policy *s3fifo_create_tuned(uint64_t capacity, const double *values)
{
    struct policy *s3fifo = calloc(1, sizeof(*s3fifo));

    if (s3fifo == NULL) {
        return NULL;
    }
    s3fifo->small_share = values[SMALL_SHARE];
    s3fifo->ghost_share = values[GHOST_SHARE];
    s3fifo->hits_to_move = (uint8_t)values[HITS_TO_MOVE];
    size_queues(s3fifo, capacity);
    s3fifo->ghost = ghost_new(policy_share_up(capacity, s3fifo->ghost_share));
    if (s3fifo->ghost == NULL) {
        free(s3fifo);
        return NULL;
    }
    return s3fifo;
}

const struct tiers_policy_tuning policy_s3fifo_tuning = {
    .create = s3fifo_create_tuned,
    .parameters = {[SMALL_SHARE] = {"small", 0.1, 0.001, 0.999, false, "share of the small queue"},
                   [GHOST_SHARE] = {"ghost", 0.9, 0, 3, false,
                                    "evicted keys to remember, in capacities"},
                   [HITS_TO_MOVE] = {"hits", 2, 1, MAIN_HITS_MAX, true,
                                     "hits that move an entry to the main queue"}},
};

static struct policy *s3fifo_create(uint64_t capacity)
{
    return policy_create_usual(&policy_s3fifo_tuning, capacity);
}

static void s3fifo_destroy(struct policy *s3fifo)
{
    ghost_free(s3fifo->ghost);
    free(s3fifo);
}

static void s3fifo_resize(struct policy *s3fifo, uint64_t capacity)
{
    size_queues(s3fifo, capacity);
    ghost_resize(s3fifo->ghost, policy_share_up(capacity, s3fifo->ghost_share));
}

static bool s3fifo_admits(const struct policy *s3fifo, uint32_t size)
{
    return size < s3fifo->small_capacity;
}

static void s3fifo_prepare(struct policy *s3fifo, uint64_t key_hash, uint32_t)
{
    s3fifo->returns = ghost_remove(s3fifo->ghost, key_hash);
}

static void s3fifo_insert(struct policy *s3fifo, struct policy_node *node)
{
    node->mark = 0;
    node->list = s3fifo->returns ? MAIN : SMALL;
    policy_list_push(s3fifo->returns ? &s3fifo->main : &s3fifo->small, node);
    s3fifo->returns = false;
}

static void s3fifo_hit(struct policy *, struct policy_node *node)
{
    if (node->mark < MAIN_HITS_MAX) {
        node->mark++;
    }
}

static void s3fifo_remove(struct policy *s3fifo, struct policy_node *node, bool evicted)
{
    policy_list_remove(node->list == MAIN ? &s3fifo->main : &s3fifo->small, node);
    if (evicted && node->list == SMALL) {
        ghost_add(s3fifo->ghost, node->key_hash, node->size);
    }
    node->list = 0;
}

static struct policy_node *main_victim(struct policy *s3fifo)
{
    while (s3fifo->main.tail != NULL && s3fifo->main.tail->mark > 0) {
        s3fifo->main.tail->mark--;
        policy_list_to_head(&s3fifo->main, s3fifo->main.tail);
    }
    return s3fifo->main.tail;
}

/* Returns the victim from the small queue, or NULL if that queue runs empty. Entries at its tail
 * that have enough hits move to the main queue instead. */
static struct policy_node *small_victim(struct policy *s3fifo)
{
    struct policy_node *node;

    while ((node = s3fifo->small.tail) != NULL && node->mark >= s3fifo->hits_to_move) {
        policy_list_remove(&s3fifo->small, node);
        node->mark = 0;
        node->list = MAIN;
        policy_list_push(&s3fifo->main, node);
    }
    return node;
}

static struct policy_node *s3fifo_victim(struct policy *s3fifo)
{
    struct policy_node *node = NULL;

    if (s3fifo->main.size <= s3fifo->main_capacity) {
        node = small_victim(s3fifo);
    }
    if (node != NULL) {
        return node;
    }
    if (s3fifo->main.tail != NULL) {
        return main_victim(s3fifo);
    }
    return s3fifo->small.tail;
}

static size_t s3fifo_bytes(const struct policy *s3fifo)
{
    return sizeof(*s3fifo) + ghost_bytes(s3fifo->ghost);
}

const struct policy_type policy_s3fifo = {
    .name = "s3fifo",
    .create = s3fifo_create,
    .destroy = s3fifo_destroy,
    .insert = s3fifo_insert,
    .hit = s3fifo_hit,
    .remove = s3fifo_remove,
    .victim = s3fifo_victim,
    .prepare = s3fifo_prepare,
    .admits = s3fifo_admits,
    .resize = s3fifo_resize,
    .bytes = s3fifo_bytes,
    /* Estimated memory of the ghost FIFO, which has 0.9 keys for each cached entry. */
    .bytes_per_entry = 36,
};
