/* A hash table of the entries of a simulated cache. Memory grows with the entries, not with the
 * keys of the trace: an entry takes 32 bytes for its node (the eviction policy's record of it), and
 * 11 to 16 in the table. Single-threaded.
 *
 * A bucket has six places and fills half a cache line. One word holds a tag, one byte from the
 * hash, for each place. So a search compares all six at once. A key whose bucket is full overflows
 * to the next bucket. Each bucket counts the keys that overflowed past it, and a search ends at a
 * bucket whose count is 0.
 *
 * A removed entry stays in its bucket for a few more removals, so that the bucket can be prefetched
 * meanwhile. Searches no longer find the entry.
 */
#ifndef TIERKV_BENCH_TIERBENCH_SIMULATE_ENTRIES_H
#define TIERKV_BENCH_TIERBENCH_SIMULATE_ENTRIES_H

#include "tierbench/base/area.h"
#include "tiers/policy.h"

#define ENTRIES_NONE        UINT32_MAX
#define ENTRIES_PLACES      6
#define ENTRIES_LEAVING     8
#define ENTRIES_SLAB_SHIFT  16
#define ENTRIES_TAG_ONES    UINT64_C(0x010101010101)
#define ENTRIES_TAG_USED    (ENTRIES_TAG_ONES << 7)
#define ENTRIES_PASSED_ONCE (UINT64_C(1) << 48)

struct entries_bucket {
    /* Six one-byte tags, 0 for a free place. The top 16 bits count the keys that overflowed past
     * this bucket. */
    uint64_t tags;
    uint32_t numbers[ENTRIES_PLACES];
};

/* One allocated block of nodes. A node is the eviction policy's record of a cache entry. Nodes
 * never move, because the policy keeps pointers to them. */
struct entries_slab {
    struct policy_node *nodes;
    uint64_t *expires_us; /* NULL unless the entries expire */
};

struct entries {
    struct entries_bucket *buckets;
    uint32_t n_buckets;
    uint32_t n_made; /* Number of nodes allocated so far, including those on the free list */
    uint32_t free;   /* Head of the free list, which is linked through the nodes' `size` */
    bool expire;
    struct entries_slab *slabs;
    /* A ring of the nodes that are removed, but still in the table. */
    struct policy_node *leaving[ENTRIES_LEAVING];
    uint32_t n_removed, n_released;
};

/* Makes an empty table in which `expected` entries fit without growing. Returns 0 or -ENOMEM. Call
 * entries_close() in both cases. */
int entries_init(struct entries *entries, uint64_t expected, bool expire);
void entries_close(struct entries *entries);

/* Adds a key that is absent, with a node that is zero but for hash and size. Returns its number,
 * or ENTRIES_NONE if out of memory. */
uint32_t entries_add(struct entries *entries, uint64_t key_hash, uint32_t size);

/* Removes an entry. Its node will be used again. */
void entries_remove(struct entries *entries, struct policy_node *node);

static inline struct policy_node *entries_node(const struct entries *entries, uint32_t number)
{
    return &entries->slabs[number >> ENTRIES_SLAB_SHIFT].nodes[(uint16_t)number];
}

static inline uint64_t *entries_expires_us(const struct entries *entries, uint32_t number)
{
    return &entries->slabs[number >> ENTRIES_SLAB_SHIFT].expires_us[(uint16_t)number];
}

static inline struct entries_bucket *entries_home(const struct entries *entries, uint64_t key_hash)
{
    return &entries->buckets[(key_hash & UINT32_MAX) * entries->n_buckets >> 32];
}

static inline struct entries_bucket *entries_next(const struct entries *entries,
                                                  struct entries_bucket *bucket)
{
    return bucket + 1 < entries->buckets + entries->n_buckets ? bucket + 1 : entries->buckets;
}

static inline uint64_t entries_tag(uint64_t key_hash)
{
    return key_hash >> 57 | 0x80;
}

/* Compares the key's tag with the bucket's six tags. Returns a mask in which the top bit of each
 * matching byte is set. Rarely, an occupied place in a higher byte than a true match is marked too.
 */
static inline uint64_t entries_matches(const struct entries_bucket *bucket, uint64_t key_hash)
{
    uint64_t differences = bucket->tags ^ entries_tag(key_hash) * ENTRIES_TAG_ONES;

    return (differences - ENTRIES_TAG_ONES) & ~differences & ENTRIES_TAG_USED;
}

/* Prefetches the node that probably belongs to the key. The key's bucket should have been
 * prefetched earlier. */
static inline void entries_prefetch_node(const struct entries *entries, uint64_t key_hash)
{
    const struct entries_bucket *bucket = entries_home(entries, key_hash);
    uint64_t bits = entries_matches(bucket, key_hash);
    /* If no tag matches, node 0 is prefetched. This saves a branch that is hard to predict. */
    uint32_t number = bucket->numbers[__builtin_ctzll(bits | UINT64_C(1) << 47) / 8];

    area_prefetch(entries_node(entries, number & -(uint32_t)(bits != 0)));
}

/* Returns the number of the key's entry, or ENTRIES_NONE. */
static inline uint32_t entries_find(const struct entries *entries, uint64_t key_hash)
{
    struct entries_bucket *home = entries_home(entries, key_hash), *bucket = home;

    do {
        for (uint64_t bits = entries_matches(bucket, key_hash); bits != 0; bits &= bits - 1) {
            uint32_t number = bucket->numbers[__builtin_ctzll(bits) / 8];
            if (entries_node(entries, number)->key_hash == key_hash) {
                return number;
            }
        }
        if (bucket->tags < ENTRIES_PASSED_ONCE) {
            break;
        }
        bucket = entries_next(entries, bucket);
    } while (bucket != home);
    return ENTRIES_NONE;
}

#endif
