/* Full 2Q (Johnson, Shasha, "2Q: A Low Overhead High Performance Buffer Management Replacement
 * Algorithm", VLDB 1994). New entries pass through the FIFO queue A1in, which has a quarter of the
 * capacity. The ghost list A1out remembers keys that left it, for half of the capacity. A key that
 * returns from there enters the LRU queue Am.
 */
#include "ghost.h"
#include "list.h"
#include "types.h"

#include <stdlib.h>

enum { A1IN = 1, AM = 2 };
enum { IN, OUT }; /* Indexes into policy_twoq_tuning.parameters */

struct policy {
    struct policy_list a1in;
    struct policy_list am;
    struct ghost *a1out;
    uint64_t a1in_capacity;
    double in_share;
    double out_share;
    /* The key that is about to be inserted was in A1out, so it enters Am. Set by twoq_prepare. */
    bool returns;
};

static struct policy *twoq_create_tuned(uint64_t capacity, const double *values)
{
    struct policy *twoq = calloc(1, sizeof(*twoq));

    if (twoq == NULL) {
        return NULL;
    }
    twoq->in_share = values[IN];
    twoq->out_share = values[OUT];
    twoq->a1in_capacity = policy_share(capacity, twoq->in_share);
    twoq->a1out = ghost_new(policy_share(capacity, twoq->out_share));
    if (twoq->a1out == NULL) {
        free(twoq);
        return NULL;
    }
    return twoq;
}

const struct tiers_policy_tuning policy_twoq_tuning = {
    .create = twoq_create_tuned,
    .parameters = {[IN] = {"in", 0.25, 0.001, 0.999, false, "share of the queue for new entries"},
                   [OUT] = {"out", 0.5, 0, 3, false, "evicted keys to remember, in capacities"}},
};

static struct policy *twoq_create(uint64_t capacity)
{
    return policy_create_usual(&policy_twoq_tuning, capacity);
}

static void twoq_destroy(struct policy *twoq)
{
    ghost_free(twoq->a1out);
    free(twoq);
}

static void twoq_resize(struct policy *twoq, uint64_t capacity)
{
    twoq->a1in_capacity = policy_share(capacity, twoq->in_share);
    ghost_resize(twoq->a1out, policy_share(capacity, twoq->out_share));
}

static bool twoq_admits(const struct policy *twoq, uint32_t size)
{
    return size <= twoq->a1in_capacity;
}

static void twoq_prepare(struct policy *twoq, uint64_t key_hash, uint32_t)
{
    twoq->returns = ghost_remove(twoq->a1out, key_hash);
}

static void twoq_insert(struct policy *twoq, struct policy_node *node)
{
    node->list = twoq->returns ? AM : A1IN;
    policy_list_push(twoq->returns ? &twoq->am : &twoq->a1in, node);
    twoq->returns = false;
}

static void twoq_hit(struct policy *twoq, struct policy_node *node)
{
    if (node->list == AM) {
        policy_list_to_head(&twoq->am, node);
    }
}

static void twoq_remove(struct policy *twoq, struct policy_node *node, bool evicted)
{
    policy_list_remove(node->list == AM ? &twoq->am : &twoq->a1in, node);
    if (evicted && node->list == A1IN) {
        ghost_add(twoq->a1out, node->key_hash, node->size);
    }
    node->list = 0;
}

static struct policy_node *twoq_victim(struct policy *twoq)
{
    if (twoq->a1in.size > twoq->a1in_capacity || twoq->am.tail == NULL) {
        return twoq->a1in.tail;
    }
    return twoq->am.tail;
}

static size_t twoq_bytes(const struct policy *twoq)
{
    return sizeof(*twoq) + ghost_bytes(twoq->a1out);
}

const struct policy_type policy_twoq = {
    .name = "twoq",
    .create = twoq_create,
    .destroy = twoq_destroy,
    .insert = twoq_insert,
    .hit = twoq_hit,
    .remove = twoq_remove,
    .victim = twoq_victim,
    .prepare = twoq_prepare,
    .admits = twoq_admits,
    .resize = twoq_resize,
    .bytes = twoq_bytes,
    /* Estimated memory of the ghost list A1out, which has 0.5 keys for each cached entry. */
    .bytes_per_entry = 20,
};
