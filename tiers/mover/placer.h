/* Keeps the evidence for placement current. Mover thread. */
#ifndef TIERS_MOVER_PLACER_H
#define TIERS_MOVER_PLACER_H

#include "placement/rules.h"
#include "tiers/tiers.h"

#include <stdatomic.h>

struct mover;
struct warm_item;

struct mover_placer {
    /* Totals of the engine's counters when the evidence was last updated by them */
    uint64_t ticked_at, halved_at, cooled_at, learned_at, cut_aged_at;
    bool aged;                        /* Since the controller's last window the ranks have aged */
    atomic_bool memory_rivals;        /* Memory holds nearly as many values as the SSD, or more */
    struct tiers_placement_rule told; /* For mover_placement. Constant */
};

void mover_placer_open(struct mover *mover);

/* Ages heat and tracker by the accesses so far, and learns the densities from them. */
void mover_placer_step(struct mover *mover, const struct tiers_stats *counters, uint64_t hot_keys);

/* The rank of a value in the warm tier, for demotion. Any thread. */
unsigned placer_rank(struct tiers *tiers, uint64_t key_hash, const void *key, size_t key_len,
                     const struct warm_item *item);

#endif
