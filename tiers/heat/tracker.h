/* The tracker: how often and how recently keys were used, for the placement of their values.
 *
 * It is a table of fixed size with three keys in eight bytes. A new key replaces the least used of
 * six. So in a large store it knows the most used keys, and the others count as unused. In a full
 * table, about 2 % of the unknown keys are taken for a known one.
 *
 * It has no clock: the owner ages it. Any thread may call any function; a lost update does no harm.
 */
#ifndef TIERS_HEAT_TRACKER_H
#define TIERS_HEAT_TRACKER_H

#include "placement/density.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define USE_MAX TIERS_RANK_MAX

struct use_aging {
    unsigned ticks;
    unsigned skipped; /* Those of them that do not count from RECENCY_SLOW down */
    bool halve;       /* The counts */
};

#define TRACKER_KEYS_PER_WORD 3

struct tracker {
    _Atomic uint64_t *words; /* Owned by the caller; zeros at first */
    _Atomic size_t n_words;  /* A power of two, at least 2 */
    /* From a count of 2 on, further reads in the same tick change nothing: a burst says little about later reads */
    bool joins_bursts;
};

/* USE_REPEAT is a read that counts even in a burst. */
enum use_kind { USE_READ, USE_WRITE, USE_LIST, USE_REPEAT };

/* Counts one access. Returns the history before it, without density and sizes. A write replaces no key that is in use. */
struct tiers_key_use tracker_touch(const struct tracker *tracker, uint64_t key_hash,
                                   enum use_kind kind);
struct tiers_key_use tracker_get(const struct tracker *tracker, uint64_t key_hash);
/* Makes the processor fetch the memory that the functions above read. */
void tracker_prefetch(const struct tracker *tracker, uint64_t key_hash);

/* A large table has a sample of the keys in its first words. */
#define TRACKER_SAMPLE_WORDS ((size_t)32768)
#define TRACKER_BUCKET_WORDS 2

static inline size_t tracker_word_of(const struct tracker *tracker, uint64_t key_hash)
{
    return key_hash * TRACKER_BUCKET_WORDS & (tracker->n_words - 1);
}

/* Counts the sample's keys by their state, for a store of so many keys. */
void tracker_census(const struct tracker *tracker, uint64_t keys,
                    uint32_t ret_keys[DENSITY_STATES]);

/* The most used keys of two words, for a table that is folded up to a smaller one. */
uint64_t tracker_words_merged(uint64_t a, uint64_t b);

/* Ages all keys, and forgets those that become unused. */
void tracker_age(const struct tracker *tracker, struct use_aging aging);

#endif
