/* LIRS (Jiang, Zhang, "LIRS: An Efficient Low Inter-reference Recency Set Replacement Policy",
 * SIGMETRICS 2002). Entries that were used twice within a short time (LIR) have nearly all of the
 * capacity. The others (HIR) pass through a small queue, and are evicted first.
 *
 * The stack has all keys that were used since the oldest LIR entry, also evicted ones. A HIR key
 * that is used again while it is in the stack becomes LIR, and the oldest LIR entry becomes HIR.
 * The evicted keys in the stack are limited; the first evicted is forgotten first.
 *
 * An access takes constant time on average. But a single one may prune the whole stack, under the
 * lock of the hot tier. So the option "auto" does not choose this policy.
 */
#include "ghost.h"
#include "list.h"
#include "types.h"

#include <stdlib.h>

enum { LIR = 1, HIR = 2 };
enum { HIR_SHARE, GHOST_SHARE }; /* Indexes into policy_lirs_tuning.parameters */

struct policy {
    struct policy_list lir; /* The LIR entries, in the order of the stack */
    struct policy_list hir;
    /* The LIRS stack. Each key is added with size 1, so ghost_size counts the keys. */
    struct ghost *stack;
    struct ghost *evicted; /* The keys in the stack whose entries were evicted */
    uint64_t n_keys;       /* The number of cached entries plus keys in `evicted` */
    uint64_t n_reserved;   /* How many keys the stack has preallocated memory for */
    uint64_t lir_capacity;
    uint64_t hir_capacity;
    uint64_t evicted_capacity;
    double hir_share;
    double ghost_share;
    /* The key that is about to be inserted was still in the stack. Set by lirs_prepare. */
    bool returns;
};

/* Removes a key from the stack and from `evicted`. Returns whether it was in the stack. */
static bool forget(struct policy *lirs, uint64_t key_hash)
{
    lirs->n_keys -= ghost_remove(lirs->evicted, key_hash);
    return ghost_remove(lirs->stack, key_hash);
}

static void evicted_limit(struct policy *lirs)
{
    while (ghost_size(lirs->evicted) > lirs->evicted_capacity) {
        (void)forget(lirs, ghost_oldest(lirs->evicted));
    }
}

/* Puts the key on top of the stack, if the reserved memory has room. Never allocates, because a hit
 * must not change the policy's memory use. */
static void stack_push(struct policy *lirs, uint64_t key_hash)
{
    if (ghost_size(lirs->stack) < lirs->n_reserved) {
        ghost_add(lirs->stack, key_hash, 1);
    }
}

static void lirs_resize(struct policy *lirs, uint64_t capacity)
{
    uint64_t hir = policy_share(capacity, lirs->hir_share);

    lirs->hir_capacity = hir > 0 ? hir : 1;
    lirs->lir_capacity = capacity > 0 ? capacity - lirs->hir_capacity : 0;
    lirs->evicted_capacity = policy_share(capacity, lirs->ghost_share);
    evicted_limit(lirs);
}

static void lirs_destroy(struct policy *lirs)
{
    ghost_free(lirs->stack);
    ghost_free(lirs->evicted);
    free(lirs);
}

static struct policy *lirs_create_tuned(uint64_t capacity, const double *values)
{
    struct policy *lirs = calloc(1, sizeof(*lirs));

    if (lirs == NULL) {
        return NULL;
    }
    lirs->stack = ghost_new(UINT64_MAX);
    lirs->evicted = ghost_new(UINT64_MAX);
    if (lirs->stack == NULL || lirs->evicted == NULL) {
        lirs_destroy(lirs);
        return NULL;
    }
    lirs->hir_share = values[HIR_SHARE];
    lirs->ghost_share = values[GHOST_SHARE];
    lirs_resize(lirs, capacity);
    return lirs;
}

const struct tiers_policy_tuning policy_lirs_tuning = {
    .create = lirs_create_tuned,
    .parameters = {[HIR_SHARE] = {"hir", 0.01, 0.001, 0.999, false,
                                  "share of the queue for new entries"},
                   [GHOST_SHARE] = {"ghost", 1, 0, 3, false,
                                    "evicted keys to remember, in capacities"}},
};

static struct policy *lirs_create(uint64_t capacity)
{
    return policy_create_usual(&policy_lirs_tuning, capacity);
}

static struct policy_list *list_of(struct policy *lirs, const struct policy_node *node)
{
    return node->list == LIR ? &lirs->lir : &lirs->hir;
}

/* Moves the LIR entries that exceed lir_capacity to the HIR queue. Then prunes the stack, so that
 * it ends with the oldest LIR entry. Pruning is skipped if that entry is missing from the stack,
 * which can happen when two keys have the same hash. */
static void settle(struct policy *lirs)
{
    struct policy_node *oldest;

    while ((oldest = lirs->lir.tail) != NULL && lirs->lir.size > lirs->lir_capacity) {
        policy_list_remove(&lirs->lir, oldest);
        oldest->list = HIR;
        policy_list_push(&lirs->hir, oldest);
    }
    if (oldest != NULL && ghost_has(lirs->stack, oldest->key_hash)) {
        while (ghost_oldest(lirs->stack) != oldest->key_hash) {
            (void)forget(lirs, ghost_oldest(lirs->stack));
        }
    }
}

/* Adds a node to the LIR or the HIR list, and puts its key on top of the stack. The node must not
 * be in a list. */
static void touch(struct policy *lirs, struct policy_node *node, bool is_lir)
{
    node->list = is_lir ? LIR : HIR;
    policy_list_push(list_of(lirs, node), node);
    stack_push(lirs, node->key_hash);
    if (is_lir) {
        settle(lirs);
    }
}

static bool lirs_admits(const struct policy *lirs, uint32_t size)
{
    return size <= lirs->hir_capacity;
}

static void lirs_prepare(struct policy *lirs, uint64_t key_hash, uint32_t)
{
    lirs->returns = forget(lirs, key_hash);
}

static void lirs_insert(struct policy *lirs, struct policy_node *node)
{
    bool returns = forget(lirs, node->key_hash) || lirs->returns;

    lirs->returns = false;
    if (++lirs->n_keys > lirs->n_reserved && ghost_reserve(lirs->stack, lirs->n_keys)) {
        lirs->n_reserved = lirs->n_keys;
    }
    touch(lirs, node, returns || lirs->lir.size + node->size <= lirs->lir_capacity);
}

static void lirs_hit(struct policy *lirs, struct policy_node *node)
{
    bool was_in_stack = ghost_remove(lirs->stack, node->key_hash);

    policy_list_remove(list_of(lirs, node), node);
    touch(lirs, node, was_in_stack || node->list == LIR);
}

static void lirs_remove(struct policy *lirs, struct policy_node *node, bool evicted)
{
    bool was_lir = node->list == LIR;
    uint64_t size_before = ghost_size(lirs->evicted);

    policy_list_remove(list_of(lirs, node), node);
    node->list = 0;
    if (evicted && ghost_has(lirs->stack, node->key_hash)) {
        ghost_add(lirs->evicted, node->key_hash, node->size > 0 ? node->size : 1);
    }
    if (ghost_size(lirs->evicted) == size_before) {
        lirs->n_keys--;
        (void)forget(lirs, node->key_hash);
    }
    evicted_limit(lirs);
    if (was_lir) {
        settle(lirs);
    }
}

static struct policy_node *lirs_victim(struct policy *lirs)
{
    return lirs->hir.tail != NULL ? lirs->hir.tail : lirs->lir.tail;
}

static size_t lirs_bytes(const struct policy *lirs)
{
    return sizeof(*lirs) + ghost_bytes(lirs->stack) + ghost_bytes(lirs->evicted);
}

const struct policy_type policy_lirs = {
    .name = "lirs",
    .create = lirs_create,
    .destroy = lirs_destroy,
    .insert = lirs_insert,
    .hit = lirs_hit,
    .remove = lirs_remove,
    .victim = lirs_victim,
    .prepare = lirs_prepare,
    .admits = lirs_admits,
    .resize = lirs_resize,
    .bytes = lirs_bytes,
    .bytes_per_entry = 120, /* For each cached entry: two keys in the stack, and one in `evicted` */
};
