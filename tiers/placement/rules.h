/* Placement policies: which values deserve a place in the warm tier. Pure. */
#ifndef TIERS_PLACEMENT_RULES_H
#define TIERS_PLACEMENT_RULES_H

#include "heat/tracker.h"

static inline unsigned placement_rank(const struct tiers_rule *rule, struct tiers_key_use use)
{
    const unsigned rank = rule->rank(&use);
    return rank < USE_MAX ? rank : USE_MAX;
}

extern const struct tiers_rule *const placement_rule_default;

/* The rank that a cold value needs to return, if demotion takes the ranks up to `cut`. */
static inline unsigned placement_rank_needed(bool eager, bool exact, unsigned cut)
{
    if (eager) {
        return 1;
    }
    if (exact) {
        return cut > 0 ? cut + 1 : 2;
    }
    /* The counts of equally popular values differ by chance, and higher ones differ more. Such values must not replace each other. */
    return cut + 2 + cut / 3;
}

/* The cut after the ranks have aged. Those of keys that are still used come back soon, so it falls
 * slowly. */
static inline unsigned placement_cut_aged(unsigned cut)
{
    return cut - (cut > 0);
}

#endif
