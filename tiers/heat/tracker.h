/* The tracker: how often and how recently keys were used, for the placement of their values.
 *
 * It is a table of fixed size with two bytes for each key. A new key replaces the least used of
 * eight. So in a large store it knows the most used keys, and the others count as unused. In a full
 * table, about 3 % of the unknown keys are taken for a known one.
 *
 * It has no clock: the owner ages it. Any thread may call any function; a lost update does no harm.
 */
#ifndef TIERS_HEAT_TRACKER_H
#define TIERS_HEAT_TRACKER_H

#include "tiers/placement.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define USE_MAX TIERS_RANK_MAX

struct use_aging {
    unsigned ticks;
    bool halve; /* The counts */
};

static inline struct tiers_key_use key_use_touched(struct tiers_key_use use)
{
    return (struct tiers_key_use){.count = use.count + (use.count < USE_MAX), .recency = USE_MAX};
}

static inline struct tiers_key_use key_use_aged(struct tiers_key_use use, struct use_aging aging)
{
    return (struct tiers_key_use){.count = use.count >> aging.halve,
                                  .recency =
                                      use.recency > aging.ticks ? use.recency - aging.ticks : 0};
}

#define TRACKER_KEYS_PER_WORD 4

struct tracker {
    _Atomic uint64_t *words; /* Owned by the caller; zeros at first */
    _Atomic size_t n_words;  /* A power of two, at least 2 */
};

/* Counts one access. */
void tracker_touch(const struct tracker *tracker, uint64_t key_hash);
struct tiers_key_use tracker_get(const struct tracker *tracker, uint64_t key_hash);
/* Makes the processor fetch the memory that the functions above read. */
void tracker_prefetch(const struct tracker *tracker, uint64_t key_hash);

/* The most used keys of two words, for a table that is folded up to a smaller one. */
uint64_t tracker_words_merged(uint64_t a, uint64_t b);

/* Ages all keys, and forgets those that become unused. */
void tracker_age(const struct tracker *tracker, struct use_aging aging);

#endif
