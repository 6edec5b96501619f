/* Placement rules: which values deserve a place in the warm tier. Pure. */
#ifndef TIERS_PLACEMENT_RULES_H
#define TIERS_PLACEMENT_RULES_H

#include "heat/tracker.h"

#define PLACEMENT_RULES 4

static inline unsigned placement_rank(const struct tiers_rule *rule, struct tiers_key_use use)
{
    const unsigned rank = rule->rank(&use);
    return rank < USE_MAX ? rank : USE_MAX;
}

/* An engine that chooses by itself begins with the first one. */
extern const struct tiers_rule placement_rules[PLACEMENT_RULES];

/* Returns the number of the rule, or PLACEMENT_RULES if none has this name. */
unsigned placement_rule_find(const char *name);

/* The rank that a cold value needs to return, if demotion takes the ranks up to `cut`. */
static inline unsigned placement_rank_needed(bool eager, unsigned cut)
{
    /* The counts of equally popular values differ by chance, and higher ones differ more. Such values must not replace each other. */
    return eager ? 1 : cut + 2 + cut / 3;
}

/* The cut after the counts were halved. Those of keys that are still used come back soon, so it falls
 * slowly. */
static inline unsigned placement_cut_aged(unsigned cut)
{
    return cut - (cut > 0);
}

#endif
