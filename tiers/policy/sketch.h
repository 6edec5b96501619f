/* Estimates how often keys were seen recently, to decide on their admission to a cache. This is a
 * count-min sketch (Cormode, Muthukrishnan 2005) of 8-bit counters in four rows, with conservative
 * update. sketch_age halves every counter. Not thread-safe. */
#ifndef TIERS_POLICY_SKETCH_H
#define TIERS_POLICY_SKETCH_H

#include <stddef.h>
#include <stdint.h>

struct sketch;

/* Creates an empty sketch. Returns NULL if out of memory. */
struct sketch *sketch_new(void);
void sketch_free(struct sketch *sketch);
/* Widens the rows for this many entries if necessary. Estimates stay the same. Without memory it
 * does nothing. */
void sketch_fit(struct sketch *sketch, uint64_t entries);
void sketch_add(struct sketch *sketch, uint64_t key_hash);
unsigned sketch_estimate(const struct sketch *sketch, uint64_t key_hash);
void sketch_age(struct sketch *sketch);
/* Returns the memory that the sketch uses, in bytes. */
size_t sketch_bytes(const struct sketch *sketch);

#endif
