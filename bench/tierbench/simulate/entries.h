/* The entries of a simulated cache, by the hash of their key. Memory grows with the entries, not
 * with the keys of the trace: 32 bytes for the node and 11 to 16 in the table. One thread.
 *
 * A bucket of the table has six places and fills half a cache line. One word holds a byte of each
 * hash, so that a search compares all six at once. A key whose bucket is full goes to the next one.
 * Each bucket counts the keys that passed it, and a search ends at a bucket that none has passed.
 */
#ifndef TIERKV_BENCH_TIERBENCH_SIMULATE_ENTRIES_H
#define TIERKV_BENCH_TIERBENCH_SIMULATE_ENTRIES_H

#include "tiers/policy.h"

#define ENTRIES_NONE        UINT32_MAX
#define ENTRIES_PLACES      6
#define ENTRIES_SLAB_SHIFT  16
#define ENTRIES_TAG_ONES    UINT64_C(0x010101010101)
#define ENTRIES_TAG_USED    (ENTRIES_TAG_ONES << 7)
#define ENTRIES_PASSED_ONCE (UINT64_C(1) << 48)

struct entries_bucket {
    uint64_t tags; /* Six tags, 0 for a free place; above them the keys that passed */
    uint32_t numbers[ENTRIES_PLACES];
};

/* Nodes never move, since the policy links them. */
struct entries_slab {
    struct policy_node *nodes;
    uint64_t *expires_us; /* NULL unless the entries expire */
};

struct entries {
    struct entries_bucket *buckets;
    uint32_t n_buckets;
    uint32_t n_made; /* Nodes that were ever used */
    uint32_t free;   /* The first of a list through `size` */
    bool expire;
    struct entries_slab *slabs;
};

/* `expected` entries fit without growing. Returns 0 or -ENOMEM; close the entries in any case. */
int entries_init(struct entries *entries, uint64_t expected, bool expire);
void entries_close(struct entries *entries);

/* Adds a key that is absent, with a node that is zero but for hash and size. Returns its number,
 * or ENTRIES_NONE if out of memory. */
uint32_t entries_add(struct entries *entries, uint64_t key_hash, uint32_t size);

/* Removes a key that is present. Its node will be used again. */
void entries_remove(struct entries *entries, uint64_t key_hash);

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

/* Returns the key's place in the bucket, or -1. */
static inline int entries_place(const struct entries *entries, const struct entries_bucket *bucket,
                                uint64_t key_hash)
{
    uint64_t differences = bucket->tags ^ entries_tag(key_hash) * ENTRIES_TAG_ONES;
    /* The top bit of each byte that is zero, and rarely of a used one above it */
    uint64_t matches = (differences - ENTRIES_TAG_ONES) & ~differences & ENTRIES_TAG_USED;

    for (; matches != 0; matches &= matches - 1) {
        int place = __builtin_ctzll(matches) / 8;
        if (entries_node(entries, bucket->numbers[place])->key_hash == key_hash) {
            return place;
        }
    }
    return -1;
}

/* Returns the number of the key's entry, or ENTRIES_NONE. */
static inline uint32_t entries_find(const struct entries *entries, uint64_t key_hash)
{
    struct entries_bucket *home = entries_home(entries, key_hash), *bucket = home;

    do {
        int place = entries_place(entries, bucket, key_hash);
        if (place >= 0) {
            return bucket->numbers[place];
        }
        if (bucket->tags < ENTRIES_PASSED_ONCE) {
            break;
        }
        bucket = entries_next(entries, bucket);
    } while (bucket != home);
    return ENTRIES_NONE;
}

#endif
