/* Simulates memory and SSD as two caches, each with an eviction policy. Each read and write offers
 * its value to memory. A value is offered to the SSD only when memory evicts or refuses it, so the
 * tiers waste little space on copies. The SSD's policy sees every access to the values on the
 * SSD.
 *
 * The model has the same bytes of memory and SSD as the engine, and the same policy in memory. It
 * pays the engine's overheads. In memory these are the keys, the allocator's rounding, the hash
 * table and that policy's own lists. On the SSD they are the index, partly filled pages and the low
 * watermark. Two differences remain:
 *
 * - The bookkeeping of the SSD's policy is free here, and takes up to 4 MiB in the engine.
 * - The engine admits every value to memory only under an assisted policy, and only if the value is
 *   cold. It admits others if they are read often, keeps most of those on the SSD too, and moves
 *   values in batches.
 */
#include "tierbench/tiers/classical.h"

#include "tierbench/tiers/room.h"
#include "tierbench/tiers/store_shape.h"
#include "tierbench/trace/listed.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

struct tier {
    const struct policy_type *type;
    struct policy *policy;
    struct policy_node *nodes; /* Indexed by key number */
    /* Whether the tier has each key. This is kept outside `nodes`, which a user's policy may
     * damage. */
    bool *holds;
    uint64_t used_bytes, values;
};

struct store {
    const struct placement_case *of;
    struct tier hot, warm;
    uint32_t *hot_charges; /* Memory that a value takes, indexed by its size */
    uint64_t hot_capacity; /* The capacity that the hot tier's policy was last given */
    bool *exists;          /* Indexed by key number */
    uint64_t keys;
    bool is_demoting;
};

static bool tier_open(struct tier *tier, const struct policy_type *type, uint64_t bytes,
                      uint64_t keys)
{
    tier->type = type;
    tier->policy = type->create(bytes);
    tier->nodes = calloc(keys, sizeof(*tier->nodes));
    tier->holds = calloc(keys, sizeof(*tier->holds));
    return tier->policy != NULL && tier->nodes != NULL && tier->holds != NULL;
}

static void tier_close(struct tier *tier)
{
    if (tier->policy != NULL) {
        tier->type->destroy(tier->policy);
    }
    free(tier->holds);
    free(tier->nodes);
}

static bool tier_has(const struct tier *tier, uint64_t key)
{
    return tier->holds[key];
}

static void tier_remove(struct tier *tier, uint64_t key, bool evicted)
{
    if (tier_has(tier, key)) {
        tier->type->remove(tier->policy, &tier->nodes[key], evicted);
        tier->used_bytes -= tier->nodes[key].size;
        tier->values--;
        tier->holds[key] = false;
    }
}

/* Evicts the policy's victim, and returns its key. */
static uint64_t tier_evict(struct tier *tier)
{
    uint64_t key = (uint64_t)(tier->type->victim(tier->policy) - tier->nodes);

    tier_remove(tier, key, true);
    return key;
}

/* Returns whether a value of `bytes` fits into the tier's capacity `room`, and is admitted by its
 * eviction policy. If so, announces the key to the policy. The caller must then evict enough values
 * and call tier_insert(). */
static bool tier_prepare(struct tier *tier, uint64_t key, uint32_t bytes, uint64_t room)
{
    if (bytes > room || (tier->type->admits != NULL && !tier->type->admits(tier->policy, bytes))) {
        return false;
    }
    tier->nodes[key] =
        (struct policy_node){.key_hash = XXH3_64bits(&key, sizeof(key)), .size = bytes};
    if (tier->type->prepare != NULL) {
        tier->type->prepare(tier->policy, tier->nodes[key].key_hash, bytes);
    }
    return true;
}

static void tier_insert(struct tier *tier, uint64_t key)
{
    tier->type->insert(tier->policy, &tier->nodes[key]);
    tier->used_bytes += tier->nodes[key].size;
    tier->values++;
    tier->holds[key] = true;
}

static void warm_offer(struct store *store, uint64_t key)
{
    const struct placement_trace *trace = store->of->trace;
    uint32_t bytes = room_warm_bytes(shape_stored_bytes(trace, placement_value_bytes(trace, key)));
    uint64_t room =
        room_for_values(store->of->played_warm_bytes,
                        shape_index_bytes(store->of->trace, store->keys), store->is_demoting);

    if (tier_has(&store->warm, key) || !tier_prepare(&store->warm, key, bytes, room)) {
        return;
    }
    while (store->warm.used_bytes + bytes > room) {
        store->is_demoting = true;
        tier_evict(&store->warm);
    }
    tier_insert(&store->warm, key);
}

/* Returns how many bytes of memory are available for values, and resizes the policy if that
 * changed. As in the engine, the policy's own memory, such as its lists of evicted keys, is
 * subtracted. The exception is policy_auto: it only simulates the server's `auto` policy, which
 * needs far less memory. */
static uint64_t hot_capacity_update(struct store *store)
{
    const struct tier *hot = &store->hot;
    uint64_t policy_bytes = 0;

    if (hot->type->bytes != NULL && hot->type != &policy_auto) {
        policy_bytes = hot->type->bytes(hot->policy);
    }
    uint64_t capacity = room_in_memory(store->of->hot_bytes, policy_bytes);
    if (capacity != store->hot_capacity && hot->type->resize != NULL) {
        hot->type->resize(hot->policy, capacity);
    }
    store->hot_capacity = capacity;
    return capacity;
}

static void key_use(struct store *store, uint64_t key)
{
    struct tier *hot = &store->hot, *warm = &store->warm;
    uint32_t bytes = store->hot_charges[placement_value_bytes(store->of->trace, key)];

    store->keys += !store->exists[key];
    store->exists[key] = true;
    if (tier_has(warm, key)) {
        warm->type->hit(warm->policy, &warm->nodes[key]);
    }
    if (tier_has(hot, key)) {
        hot->type->hit(hot->policy, &hot->nodes[key]);
    } else if (tier_prepare(hot, key, bytes, hot_capacity_update(store))) {
        while (hot->values > 0 && hot->used_bytes + bytes > hot_capacity_update(store)) {
            warm_offer(store, tier_evict(hot));
        }
        tier_insert(hot, key);
    } else {
        warm_offer(store, key);
    }
}

static void key_delete(struct store *store, uint64_t key)
{
    store->keys -= store->exists[key];
    store->exists[key] = false;
    tier_remove(&store->hot, key, false);
    tier_remove(&store->warm, key, false);
}

/* Writes each key once, and replays the trace. Counts the reads of the second half by tier. */
static struct placement_figures store_play(struct store *store)
{
    struct placement_trace *trace = store->of->trace;
    const uint64_t half = trace->source.requests_max / 2;
    struct placement_figures figures = {0};
    struct source_cursor cursor;
    struct source_request request;

    for (uint64_t key = 0; key < placement_keys(trace); key++) {
        key_use(store, key);
    }
    source_rewind(&trace->source);
    source_cursor_init(&cursor, 0);
    for (uint64_t i = 0; source_next(&trace->source, &cursor, &request); i++) {
        uint64_t key = placement_key(trace, request.key);
        const bool skips_tiers = listed_skips_tiers(request.listed);
        if (i >= half && request.op == 'r' && store->exists[key]) {
            uint64_t *reads = skips_tiers || tier_has(&store->hot, key) ? &figures.hot_reads
                              : tier_has(&store->warm, key)             ? &figures.warm_reads
                                                                        : &figures.cold_reads;
            ++*reads;
        }
        figures.warm_values += i >= half ? store->warm.values : 0;
        if (skips_tiers || listed_is_scanned(request.listed)) {
            continue;
        }
        if (request.op == 'd') {
            key_delete(store, key);
        } else if (request.op == 'w' || store->exists[key]) {
            key_use(store, key);
        }
    }
    figures.warm_values /= trace->source.requests_max - half;
    return figures;
}

int placement_classical(const struct placement_case *of, const struct placement_row *row,
                        struct placement_figures *ret_figures)
{
    const uint64_t keys = placement_keys(of->trace);
    const struct policy_type *hot =
        strcmp(row->policy, "auto") == 0 ? &policy_auto : policy_find(row->policy);
    struct store store = {.of = of,
                          .hot_charges = room_hot_charges(&of->trace->source),
                          .exists = calloc(keys, sizeof(bool))};
    int error = -ENOMEM;

    if (store.hot_charges != NULL && store.exists != NULL &&
        tier_open(&store.hot, hot, of->hot_bytes, keys) &&
        tier_open(&store.warm, row->classical,
                  room_for_values(of->played_warm_bytes, shape_index_bytes(of->trace, keys), true),
                  keys)) {
        *ret_figures = store_play(&store);
        error = 0;
    }
    tier_close(&store.warm);
    tier_close(&store.hot);
    free(store.exists);
    free(store.hot_charges);
    return error;
}
