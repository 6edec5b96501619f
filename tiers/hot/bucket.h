/* The buckets of a hot table: how to find the bucket of a key, and what its slots hold. Used by
 * hot/table.c, and by the look-up, which is inlined into its callers.
 *
 * The table grows by splitting one bucket at a time. Let n be the number of buckets, and 2^k the
 * largest power of two below n. Then the first n - 2^k buckets have been split in two. Their keys
 * use one more bit of the hash than the others. Only hot_bucket_of, and split and merge in
 * hot/table.c, know this.
 *
 * A slot holds the address of an entry in its lower 48 bits, which is all that user space has. The
 * upper 16 bits hold a tag: some bits of the key's hash. Addresses of entries are multiples of 8,
 * so the lowest bit is free. In the last slot it tells that more entries are chained behind that
 * slot's entry. */
#ifndef TIERS_HOT_BUCKET_H
#define TIERS_HOT_BUCKET_H

#include "hot/entry.h"

#include <stdatomic.h>
#ifdef __SSE2__
#include <emmintrin.h>
#endif

#define HOT_BUCKET_SLOTS 8
#define HOT_BUCKET_LAST  (HOT_BUCKET_SLOTS - 1)

/* The number of buckets in the smallest table. */
#define HOT_BUCKETS_MIN_LOG2 4
#define HOT_BUCKETS_MIN      ((size_t)1 << HOT_BUCKETS_MIN_LOG2)

/* Buckets are stored in arrays called segments. A bucket's "position" is its number plus
 * HOT_BUCKETS_MIN. The positions from one power of two to the next are divided into HOT_PARTS
 * segments of equal size. So the first segments hold HOT_BUCKETS_MIN / HOT_PARTS buckets each. */
#define HOT_PARTS_LOG2 2
#define HOT_PARTS      (1u << HOT_PARTS_LOG2)

#define HOT_ADDRESS_BITS 48
#define HOT_CHAINED      ((uint64_t)1)

/* The bits of the hash that form the tag. When a bucket is split, the tag often contains the bit
 * that decides where an entry goes, so the entry need not be read. The tag bits that do not select
 * the bucket tell the keys within that bucket apart. */
#define HOT_TAG_SHIFT 8
#define HOT_TAG_BITS  16

/* The address of an entry, with its tag in the upper bits. A free slot is 0. */
typedef _Atomic uint64_t hot_slot;

struct hot_bucket {
    hot_slot slots[HOT_BUCKET_SLOTS];
} __attribute__((aligned(64)));

static inline unsigned hot_log2(size_t n)
{
    return 63 - (unsigned)__builtin_clzll(n);
}

/* ---- Slots ---- */

static inline uint64_t hot_slot_get(const struct hot_bucket *bucket, unsigned i)
{
    return atomic_load_explicit(&bucket->slots[i], memory_order_relaxed);
}

static inline uint64_t hot_tag_of(uint64_t hash)
{
    return hash >> HOT_TAG_SHIFT << HOT_ADDRESS_BITS;
}

static inline struct hot_entry *hot_entry_at(uint64_t slot)
{
    uint64_t address = slot & (((uint64_t)1 << HOT_ADDRESS_BITS) - 1) & ~HOT_CHAINED;
    return (struct hot_entry *)(uintptr_t)address;
}

/* Returns one bit for each slot whose tag matches this hash. A free slot has tag 0 and may match.
 * The code avoids branches, which would be unpredictable, so that the processor can run ahead while
 * the bucket loads from memory. */
static inline unsigned hot_slots_matching(const struct hot_bucket *bucket, uint64_t hash)
{
    const uint64_t tag = hot_tag_of(hash);
    unsigned matching = 0;

#pragma GCC unroll 8
    for (unsigned i = 0; i < HOT_BUCKET_SLOTS; i++) {
        matching |= (unsigned)((hot_slot_get(bucket, i) ^ tag) >> HOT_ADDRESS_BITS == 0) << i;
    }
    return matching;
}

/* Like hot_slots_matching, for callers that hold the lock of the table's shard. With SSE2 it
 * compares eight tags at once, which takes a quarter of the instructions. */
static inline unsigned hot_slots_matching_locked(const struct hot_bucket *bucket, uint64_t hash)
{
#ifdef __SSE2__
    const __m128 *slots = (const __m128 *)(const void *)bucket;
    __m128i tags[2];

    for (unsigned i = 0; i < 2; i++) {
        /* Take the upper halves of four slots. The shift then leaves the tags, with their signs. */
        __m128 upper = _mm_shuffle_ps(slots[2 * i], slots[2 * i + 1], _MM_SHUFFLE(3, 1, 3, 1));
        tags[i] = _mm_srai_epi32(_mm_castps_si128(upper), 16);
    }
    __m128i tag = _mm_set1_epi16((short)(hot_tag_of(hash) >> HOT_ADDRESS_BITS));
    __m128i same = _mm_cmpeq_epi16(_mm_packs_epi32(tags[0], tags[1]), tag);
    return (unsigned)_mm_movemask_epi8(_mm_packs_epi16(same, _mm_setzero_si128()));
#else
    return hot_slots_matching(bucket, hash);
#endif
}

/* ---- Buckets ---- */

/* The "origin" of a segment: the address that position 0 would have if the segment reached back
 * that far. Any bucket of the segment is then at origin + position * bucket size. */
typedef _Atomic uintptr_t hot_segment;

static inline struct hot_bucket *hot_bucket_at(const hot_segment *segments, size_t i)
{
    size_t number = i + HOT_BUCKETS_MIN;
    unsigned part_log2 = hot_log2(number) - HOT_PARTS_LOG2;
    /* `part` includes the top bit of the position, so it is too high by HOT_PARTS. The next
     * statement corrects this. */
    size_t part = number >> part_log2;
    size_t segment = part_log2 * HOT_PARTS + part -
                     ((HOT_BUCKETS_MIN_LOG2 - HOT_PARTS_LOG2) * HOT_PARTS + HOT_PARTS);
    uintptr_t origin = atomic_load_explicit(&segments[segment], memory_order_relaxed);
    return (struct hot_bucket *)(origin + number * sizeof(struct hot_bucket));
}

/* The number of the bucket that has the keys with this hash, in a table of `n_buckets`. */
static inline size_t hot_bucket_of(size_t n_buckets, uint64_t hash)
{
    const size_t mask = SIZE_MAX >> __builtin_clzll(n_buckets - 1);
    const size_t i = hash & mask;
    /* The hint asks the compiler to avoid a branch here, which the processor could not predict. */
    return __builtin_expect_with_probability(i < n_buckets, 1, 0.5) ? i : i & (mask >> 1);
}

#endif
