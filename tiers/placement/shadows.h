/* Shadows of the warm tier: one small simulated cache for each placement rule. They all see the
 * accesses of the same sample of the keys, and tell which rule would have the fewest cold reads.
 * Pure; one thread. They take about 300 KiB, whatever the size of the store.
 *
 * A store is no cache that begins empty: the warm tier also holds values that nobody has read yet. A
 * first read may find one of them, and a rule that promotes much pushes them out. So each shadow
 * begins full of such values.
 */
#ifndef TIERS_PLACEMENT_SHADOWS_H
#define TIERS_PLACEMENT_SHADOWS_H

#include "placement/rules.h"

struct shadows;

/* NULL: out of memory. */
struct shadows *shadows_new(void);
/* NULL is ignored. */
void shadows_free(struct shadows *shadows);

/* Tells the size of the store: its keys, the values in the warm tier, and the records in the hot tier. Returns the threshold of
 * the sample: the shadows want the accesses of all keys whose hash is below it. */
uint64_t shadows_resize(struct shadows *shadows, uint64_t keys, uint64_t warm_values,
                        uint64_t hot_keys);

/* One hit in memory out of this many is reported. */
#define SHADOW_HIT_SHARE 8

enum shadow_access {
    SHADOW_READ, /* Memory has not answered it */
    SHADOW_HIT,  /* Memory has: the value stays warm under any rule */
    SHADOW_WRITE
};

void shadows_access(struct shadows *shadows, uint64_t key_hash, enum shadow_access access);

/* Ages the keys as the tracker ages them. */
void shadows_age(struct shadows *shadows, struct use_aging aging);

/* The rule to use instead of `current`: the best one if its lead is more than chance, else `current`. */
unsigned shadows_choose(const struct shadows *shadows, unsigned current);

/* The reads behind that choice, and the share of them that the rule would send to the cold tier.
 * Older reads count less. */
double shadows_reads(const struct shadows *shadows);
double shadows_cold_share(const struct shadows *shadows, unsigned rule);

/* The highest rank that the shadow of the rule has dropped recently. */
unsigned shadows_cut(const struct shadows *shadows, unsigned rule);

#endif
