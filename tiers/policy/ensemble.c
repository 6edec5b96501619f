/* policy_auto: an eviction policy that finds the best of the other policies while it runs, and
 * imitates it.
 *
 * Each candidate policy runs in a shadow: a simulated cache without values that sees every access
 * (shadow.h). The candidate with the fewest misses is the "leader". The real cache first evicts the
 * entries that the leader's shadow no longer holds. So it gets the leader's entries, as if that
 * policy had run from the start, with its ghost lists and frequencies. A change of the leader
 * evicts nothing at once. (Combining experts by their virtual caches: Gramacy, Warmuth, Brandt,
 * Ari, "Adaptive Caching by Refetching", NIPS 2002. The rule that chooses the leader is our own.)
 *
 * A change of the leader costs misses until the new leader's entries are cached. The first change
 * is cheap, since the shadows hardly differ yet. Later changes require a larger gain (GAIN_LATER).
 * If policies are nearly equal, the most adaptable one leads. The cost shows in short traces whose
 * second half favours another policy than the first.
 *
 * An access costs eight times the work of one policy. The engine's option "auto" is another
 * algorithm: it chooses from shadows of a sample of the keys.
 *
 * Entries are in one of two lists, depending on whether the leader holds them too. A hash table
 * finds an entry when the leader evicts its key. Not thread-safe: the caller locks.
 */
#include "list.h"
#include "shadow.h"
#include "types.h"

#include <stdlib.h>

/* The candidate policies, most adaptable first. An earlier one wins a tie. */
static const struct policy_type *const candidates[] = {
    &policy_wtinylfu, &policy_s3fifo, &policy_arc,   &policy_twoq,
    &policy_slru,     &policy_sieve,  &policy_clock, &policy_lru,
};
#define N_CANDIDATES (sizeof(candidates) / sizeof(candidates[0]))
#define LEADER_FIRST 2 /* The first leader is ARC, which is never far from the best on short runs */

/* A policy becomes the leader if it has saved more than this many misses per cached entry.
 * GAIN_FIRST applies to the first change of the leader, GAIN_LATER to all others. */
#define GAIN_FIRST 0.05
#define GAIN_LATER 0.3
/* Policies count as equal if their misses per cached entry differ by at most this much. */
#define GAIN_EVEN 0.02
/* The miss counts are halved after this many accesses per cached entry. */
#define MEMORY_PER_ENTRY 200

#define TABLE_FIRST 1024u

/* Values of policy_node.list: */
enum { KEPT = 1, LEAVING = 2 };

struct policy {
    struct policy_list kept;    /* Entries that the leader's shadow holds too */
    struct policy_list leaving; /* Entries that the leader's shadow lacks; evicted first */
    struct shadow *shadows[N_CANDIDATES];
    uint64_t misses[N_CANDIDATES];
    uint64_t accesses; /* Accesses since `misses` was last halved */
    size_t leader;
    bool changed; /* The leader has changed at least once */
    /* A hash table with open addressing, which finds a node by its key hash. policy_node.mark is 0
     * if the table had no room for the node. Such a node stays in `kept` when the leader evicts its
     * key. */
    struct policy_node **table;
    uint64_t table_size; /* A power of two */
    uint64_t table_used;
};

static uint64_t home_of(uint64_t table_size, uint64_t key_hash)
{
    return ((key_hash * 0xd6e8feb86659fd93u) >> 20) & (table_size - 1);
}

static void table_place(struct policy_node **table, uint64_t size, struct policy_node *node)
{
    uint64_t slot = home_of(size, node->key_hash);

    while (table[slot] != NULL) {
        slot = (slot + 1) & (size - 1);
    }
    table[slot] = node;
}

static void table_grow(struct policy *ensemble)
{
    uint64_t size = ensemble->table_size * 2;
    struct policy_node **table = calloc(size, sizeof(struct policy_node *));

    if (table == NULL) {
        return;
    }
    for (uint64_t i = 0; i < ensemble->table_size; i++) {
        if (ensemble->table[i] != NULL) {
            table_place(table, size, ensemble->table[i]);
        }
    }
    free(ensemble->table);
    ensemble->table = table;
    ensemble->table_size = size;
}

static void table_add(struct policy *ensemble, struct policy_node *node)
{
    if (ensemble->table_used >= ensemble->table_size / 2) {
        table_grow(ensemble);
    }
    node->mark = ensemble->table_used < ensemble->table_size / 4 * 3;
    if (node->mark == 0) {
        return;
    }
    table_place(ensemble->table, ensemble->table_size, node);
    ensemble->table_used++;
}

static void table_remove(struct policy *ensemble, const struct policy_node *node)
{
    struct policy_node **table = ensemble->table;
    uint64_t mask = ensemble->table_size - 1, gap = home_of(ensemble->table_size, node->key_hash);

    if (node->mark == 0) {
        return;
    }
    while (table[gap] != node) {
        gap = (gap + 1) & mask;
    }
    ensemble->table_used--;
    /* Close the gap: move the following nodes back, unless that would put a node before its home
     * slot. */
    for (uint64_t i = (gap + 1) & mask; table[i] != NULL; i = (i + 1) & mask) {
        uint64_t home = home_of(ensemble->table_size, table[i]->key_hash);
        if (((i - home) & mask) >= ((i - gap) & mask)) {
            table[gap] = table[i];
            gap = i;
        }
    }
    table[gap] = NULL;
}

static struct policy_node *table_find(const struct policy *ensemble, uint64_t key_hash)
{
    uint64_t slot = home_of(ensemble->table_size, key_hash);
    struct policy_node *node;

    while ((node = ensemble->table[slot]) != NULL && node->key_hash != key_hash) {
        slot = (slot + 1) & (ensemble->table_size - 1);
    }
    return node;
}

static struct policy_list *list_of(struct policy *ensemble, const struct policy_node *node)
{
    return node->list == KEPT ? &ensemble->kept : &ensemble->leaving;
}

/* Puts the node at the head of `kept` if the leader's shadow holds its key, else at the head of
 * `leaving`. */
static void place(struct policy *ensemble, struct policy_node *node)
{
    node->list = shadow_holds(ensemble->shadows[ensemble->leader], node->key_hash) ? KEPT : LEAVING;
    policy_list_push(list_of(ensemble, node), node);
}

/* Callback for a key that the leader's shadow has evicted. Moves the key's entry to the list
 * `leaving`. */
static void leader_evicted(void *context, uint64_t key_hash)
{
    struct policy *ensemble = context;
    struct policy_node *node = table_find(ensemble, key_hash);

    if (node == NULL || node->list != KEPT) {
        return;
    }
    policy_list_remove(&ensemble->kept, node);
    node->list = LEAVING;
    policy_list_push(&ensemble->leaving, node);
}

/* Makes the candidate with index `leader` the leader, and sorts all entries into `kept` and
 * `leaving` again. */
static void lead(struct policy *ensemble, size_t leader)
{
    struct policy_list lists[] = {ensemble->leaving, ensemble->kept};
    struct policy_node *node;

    shadow_watch(ensemble->shadows[ensemble->leader], NULL, NULL);
    shadow_watch(ensemble->shadows[leader], leader_evicted, ensemble);
    ensemble->leader = leader;
    ensemble->leaving = ensemble->kept = (struct policy_list){0};
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        while ((node = lists[i].tail) != NULL) {
            policy_list_remove(&lists[i], node);
            place(ensemble, node);
        }
    }
}

/* Changes the leader if another policy has clearly fewer misses. */
static void choose(struct policy *ensemble)
{
    uint64_t entries = shadow_entries(ensemble->shadows[ensemble->leader]), least = UINT64_MAX;
    uint64_t even, gain;
    size_t best = 0;

    for (size_t i = 0; i < N_CANDIDATES; i++) {
        least = ensemble->misses[i] < least ? ensemble->misses[i] : least;
    }
    if (least == ensemble->misses[ensemble->leader]) {
        return;
    }
    even = least + (uint64_t)(GAIN_EVEN * (double)entries);
    while (ensemble->misses[best] > even) {
        best++;
    }
    if (ensemble->misses[best] >= ensemble->misses[ensemble->leader]) {
        return;
    }
    gain = ensemble->misses[ensemble->leader] - ensemble->misses[best];
    /* The gain must also exceed random noise, which is about the square root of the miss count. */
    if ((double)gain * (double)gain > (double)ensemble->misses[best] &&
        (double)gain > (ensemble->changed ? GAIN_LATER : GAIN_FIRST) * (double)entries) {
        lead(ensemble, best);
        ensemble->changed = true;
    }
}

static void count_access(struct policy *ensemble, uint64_t key_hash, uint32_t size)
{
    uint64_t entries = shadow_entries(ensemble->shadows[ensemble->leader]);

    for (size_t i = 0; i < N_CANDIDATES; i++) {
        ensemble->misses[i] += !shadow_access(ensemble->shadows[i], key_hash, size);
    }
    if (++ensemble->accesses > MEMORY_PER_ENTRY * (entries + 1)) {
        for (size_t i = 0; i < N_CANDIDATES; i++) {
            ensemble->misses[i] /= 2;
        }
        ensemble->accesses = 0;
    }
    choose(ensemble);
}

static void ensemble_destroy(struct policy *ensemble)
{
    for (size_t i = 0; i < N_CANDIDATES; i++) {
        shadow_free(ensemble->shadows[i]);
    }
    free(ensemble->table);
    free(ensemble);
}

static struct policy *ensemble_create(uint64_t capacity)
{
    struct policy *ensemble = calloc(1, sizeof(*ensemble));

    if (ensemble == NULL) {
        return NULL;
    }
    ensemble->table_size = TABLE_FIRST;
    ensemble->table = calloc(TABLE_FIRST, sizeof(struct policy_node *));
    bool complete = ensemble->table != NULL;
    for (size_t i = 0; i < N_CANDIDATES && complete; i++) {
        ensemble->shadows[i] = shadow_new(candidates[i], capacity);
        complete = ensemble->shadows[i] != NULL;
    }
    if (!complete) {
        ensemble_destroy(ensemble);
        return NULL;
    }
    lead(ensemble, LEADER_FIRST);
    return ensemble;
}

static void ensemble_resize(struct policy *ensemble, uint64_t capacity)
{
    for (size_t i = 0; i < N_CANDIDATES; i++) {
        shadow_resize(ensemble->shadows[i], capacity);
    }
}

/* Admits only the sizes that the leader admits, because other entries would push out entries that
 * the leader keeps. The shadows do not see a refused access, so the other policies get no credit
 * for holding that key. */
static bool ensemble_admits(const struct policy *ensemble, uint32_t size)
{
    return shadow_admits(ensemble->shadows[ensemble->leader], size);
}

static void ensemble_prepare(struct policy *ensemble, uint64_t key_hash, uint32_t size)
{
    count_access(ensemble, key_hash, size);
}

static void ensemble_insert(struct policy *ensemble, struct policy_node *node)
{
    table_add(ensemble, node);
    place(ensemble, node);
}

static void ensemble_hit(struct policy *ensemble, struct policy_node *node)
{
    count_access(ensemble, node->key_hash, node->size);
    policy_list_remove(list_of(ensemble, node), node);
    place(ensemble, node);
}

static void ensemble_remove(struct policy *ensemble, struct policy_node *node, bool)
{
    /* The shadows are not told; each evicts by its own policy */
    policy_list_remove(list_of(ensemble, node), node);
    table_remove(ensemble, node);
    node->list = 0;
}

static struct policy_node *ensemble_victim(struct policy *ensemble)
{
    return ensemble->leaving.tail != NULL ? ensemble->leaving.tail : ensemble->kept.tail;
}

const struct policy_type policy_auto = {
    .name = "auto",
    .create = ensemble_create,
    .destroy = ensemble_destroy,
    .insert = ensemble_insert,
    .hit = ensemble_hit,
    .remove = ensemble_remove,
    .victim = ensemble_victim,
    .prepare = ensemble_prepare,
    .admits = ensemble_admits,
    .resize = ensemble_resize,
};
