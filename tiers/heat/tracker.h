/* The tracker records how often and how recently keys were used, for the placement of their values.
 *
 * It is a hash table of fixed size, with three keys in eight bytes. A new key evicts the least used
 * of the six keys in its bucket. So in a large store the tracker knows the most used keys, and the
 * others count as unused. In a full table, about 2 % of the unknown keys are mistaken for a known
 * key.
 *
 * The tracker has no clock. Time passes in ticks, when the owner calls tracker_age. Any thread may
 * call any function; a lost update does no harm.
 */
#ifndef TIERS_HEAT_TRACKER_H
#define TIERS_HEAT_TRACKER_H

#include "placement/density.h"

#include <stddef.h>
#include <stdint.h>

#define HEAT_USE_MAX TIERS_RANK_MAX

struct heat_use_aging {
    unsigned ticks;
    /* Keys that have long been unused (recency at most DENSITY_RECENCY_SLOW) age more slowly: only
     * by `ticks` - `skipped`. */
    unsigned skipped;
    bool halve; /* Whether to halve the read counts */
};

#define TRACKER_KEYS_PER_WORD 3

struct tracker {
    _Atomic uint64_t *words; /* The table. The caller owns it, and zeroes it first */
    _Atomic size_t n_words;  /* A power of two, at least 2 */
    /* If set, repeated reads in the same tick do not raise a count of 2 or more. A burst of reads
     * says little about later reads. */
    bool joins_bursts;
};

/* Kinds of access. HEAT_USE_LIST is a read as part of a range of keys. HEAT_USE_REPEAT is a read
 * that raises the count even if joins_bursts is set. */
enum heat_use_kind { HEAT_USE_READ, HEAT_USE_WRITE, HEAT_USE_LIST, HEAT_USE_REPEAT };

/* Counts one access. Returns the key's access history before this access; its density and size
 * fields are 0. A write of an unknown key is not recorded if it would evict a key with recent or
 * many reads. */
struct tiers_key_use tracker_touch(const struct tracker *tracker, uint64_t key_hash,
                                   enum heat_use_kind kind);
struct tiers_key_use tracker_get(const struct tracker *tracker, uint64_t key_hash);
/* Prefetches the key's bucket into the CPU cache. */
void tracker_prefetch(const struct tracker *tracker, uint64_t key_hash);

/* The keys in the first TRACKER_SAMPLE_WORDS words of the table serve as a sample of all keys. */
#define TRACKER_SAMPLE_WORDS ((size_t)32768)
#define TRACKER_BUCKET_WORDS 2

static inline size_t tracker_word_of(const struct tracker *tracker, uint64_t key_hash)
{
    return key_hash * TRACKER_BUCKET_WORDS & (tracker->n_words - 1);
}

/* Counts how many keys of the sample are in each class of access history (density_state). `keys` is
 * the number of keys in the store, from which the number of unused keys is estimated. */
void tracker_census(const struct tracker *tracker, uint64_t keys,
                    uint32_t ret_keys[DENSITY_STATES]);

/* Merges two words into one word that keeps their most used entries. Used to shrink the table. */
uint64_t tracker_words_merged(uint64_t a, uint64_t b);

/* Ages all keys, and forgets those that become unused. */
void tracker_age(const struct tracker *tracker, struct heat_use_aging aging);

#endif
