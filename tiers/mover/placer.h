/* Keeps the evidence for placement current, and chooses the rule. Mover thread. */
#ifndef TIERS_MOVER_PLACER_H
#define TIERS_MOVER_PLACER_H

#include "placement/shadows.h"
#include "tiers/tiers.h"

struct mover;
struct warm_item;

struct mover_placer {
    struct shadows *shadows; /* NULL: the options name the rule */
    /* Totals of the engine's counters when the evidence was last aged by them */
    uint64_t ticked_at, halved_at, cooled_at;
    bool halved; /* Since the controller's last window the counts were halved */
    struct tiers_placement_rule told; /* For mover_placement. The mover's mutex guards it */
};

/* 0 or TIERS_NO_MEMORY. Close it in both cases. */
int mover_placer_open(struct mover *mover);
void mover_placer_close(struct mover *mover);

/* Ages heat and tracker by the accesses so far, and lets the shadows see the sampled ones. True: the
 * rule has changed. */
bool mover_placer_step(struct mover *mover, const struct tiers_stats *counters, uint64_t hot_keys);

/* After a change of the rule: the rank up to which demotion is predicted to take values. */
unsigned mover_placer_cut(const struct mover *mover);

/* The rank of a value in the warm tier, for demotion. Any thread. */
unsigned placer_rank(struct tiers *tiers, uint64_t key_hash, const void *key, size_t key_len,
                     const struct warm_item *item);

#endif
