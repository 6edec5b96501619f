/* Adds and removes entries in the hash table of a simulated cache. entries.h describes the layout.
 * Only this file writes struct entries. */
#include "tierbench/simulate/entries.h"

#include <errno.h>

#define SLAB_NODES ((size_t)1 << ENTRIES_SLAB_SHIFT)
#define SLABS_MAX  ((size_t)1 << (32 - ENTRIES_SLAB_SHIFT))
/* The top 16 bits of a bucket's `tags` count the keys that overflowed past the bucket. The count
 * saturates at this value, and then never falls. */
#define PASSED_MAX (UINT64_MAX << 48)

/* Load factors, in entries for each bucket: a table starts at LOAD_FIRST, and grows when it reaches
 * LOAD_MAX. A table of up to BUCKETS_SMALL entries instead gets a bucket for each entry, because it
 * fits into the processor's cache anyway. */
#define LOAD_FIRST    3
#define LOAD_MAX      4
#define BUCKETS_SMALL 8192

static void place_entry(struct entries *entries, uint64_t key_hash, uint32_t number)
{
    struct entries_bucket *bucket = entries_home(entries, key_hash);

    while ((~bucket->tags & ENTRIES_TAG_USED) == 0) {
        bucket->tags += bucket->tags < PASSED_MAX ? ENTRIES_PASSED_ONCE : 0;
        bucket = entries_next(entries, bucket);
    }
    int place = __builtin_ctzll(~bucket->tags & ENTRIES_TAG_USED) / 8;
    bucket->tags |= entries_tag(key_hash) << 8 * place;
    bucket->numbers[place] = number;
}

/* Replaces the hash table with a table of `n_buckets`, and inserts all allocated nodes. So every
 * node must be in use: none may be on the free list, or await its removal in `leaving`. */
static int make_table(struct entries *entries, uint64_t n_buckets)
{
    area_free(entries->buckets, entries->n_buckets * sizeof(*entries->buckets));
    entries->n_buckets = n_buckets < UINT32_MAX ? (uint32_t)n_buckets : UINT32_MAX;
    entries->buckets = area_new(entries->n_buckets * sizeof(*entries->buckets));
    if (entries->buckets == NULL) {
        return -ENOMEM;
    }
    for (uint32_t i = 0; i < entries->n_made; i++) {
        place_entry(entries, entries_node(entries, i)->key_hash, i);
    }
    return 0;
}

int entries_init(struct entries *entries, uint64_t expected, bool expire)
{
    uint64_t small = expected < BUCKETS_SMALL ? expected + 1 : BUCKETS_SMALL;

    *entries = (struct entries){.free = ENTRIES_NONE, .expire = expire};
    entries->slabs = area_new(SLABS_MAX * sizeof(*entries->slabs));
    if (entries->slabs == NULL) {
        return -ENOMEM;
    }
    return make_table(entries, expected / LOAD_FIRST > small ? expected / LOAD_FIRST : small);
}

void entries_close(struct entries *entries)
{
    for (size_t i = 0; entries->slabs != NULL && i < SLABS_MAX; i++) {
        if (entries->slabs[i].nodes == NULL) {
            break;
        }
        area_free(entries->slabs[i].nodes, SLAB_NODES * sizeof(struct policy_node));
        area_free(entries->slabs[i].expires_us, SLAB_NODES * sizeof(uint64_t));
    }
    area_free(entries->slabs, SLABS_MAX * sizeof(*entries->slabs));
    area_free(entries->buckets, entries->n_buckets * sizeof(*entries->buckets));
}

static bool is_full(const struct entries *entries)
{
    return entries->n_made >= (uint64_t)entries->n_buckets * LOAD_MAX;
}

/* Allocates a new node, and grows the table if it is full. Returns the node's number, or
 * ENTRIES_NONE on failure. */
static uint32_t make_node(struct entries *entries)
{
    if (entries->n_made == ENTRIES_NONE ||
        (is_full(entries) && make_table(entries, (uint64_t)entries->n_buckets * 2) != 0)) {
        return ENTRIES_NONE;
    }
    if (entries->n_made % SLAB_NODES == 0) {
        struct entries_slab *slab = &entries->slabs[entries->n_made / SLAB_NODES];
        slab->nodes = area_new(SLAB_NODES * sizeof(*slab->nodes));
        if (slab->nodes != NULL && entries->expire) {
            slab->expires_us = area_new(SLAB_NODES * sizeof(*slab->expires_us));
        }
        if (slab->nodes == NULL || (entries->expire && slab->expires_us == NULL)) {
            return ENTRIES_NONE;
        }
    }
    return entries->n_made++;
}

/* Completes the oldest delayed removal in the ring `leaving`: takes its node out of the hash table.
 * Returns the node's number. */
static uint32_t release_oldest(struct entries *entries)
{
    const struct policy_node *node = entries->leaving[entries->n_released++ % ENTRIES_LEAVING];
    uint64_t key_hash = ~node->key_hash;

    for (struct entries_bucket *bucket = entries_home(entries, key_hash);;
         bucket = entries_next(entries, bucket)) {
        for (uint64_t bits = entries_matches(bucket, key_hash); bits != 0; bits &= bits - 1) {
            int place = __builtin_ctzll(bits) / 8;
            if (entries_node(entries, bucket->numbers[place]) == node) {
                bucket->tags &= ~(UINT64_C(0xff) << 8 * place);
                return bucket->numbers[place];
            }
        }
        bucket->tags -= bucket->tags < PASSED_MAX ? ENTRIES_PASSED_ONCE : 0;
    }
}

uint32_t entries_add(struct entries *entries, uint64_t key_hash, uint32_t size)
{
    uint32_t number = entries->free;

    if (number != ENTRIES_NONE) {
        entries->free = entries_node(entries, number)->size;
    } else if (entries->n_released != entries->n_removed && is_full(entries)) {
        number = release_oldest(entries);
    } else if ((number = make_node(entries)) == ENTRIES_NONE) {
        return ENTRIES_NONE;
    }
    *entries_node(entries, number) = (struct policy_node){.key_hash = key_hash, .size = size};
    place_entry(entries, key_hash, number);
    return number;
}

void entries_remove(struct entries *entries, struct policy_node *node)
{
    area_prefetch(entries_home(entries, node->key_hash));
    /* The node stays in the hash table until a later removal. Invert its hash, so that no search
     * finds it meanwhile: the inverted hash does not match the hash byte stored in the bucket. */
    node->key_hash = ~node->key_hash;
    if (entries->n_removed - entries->n_released == ENTRIES_LEAVING) {
        uint32_t number = release_oldest(entries);
        entries_node(entries, number)->size = entries->free;
        entries->free = number;
    }
    entries->leaving[entries->n_removed++ % ENTRIES_LEAVING] = node;
}
