/* A placement rule for release 0.5.0. tierbench.offer also loads it as a library. */
#include <tiers/placement.h>

static unsigned twice_rank(const struct tiers_key_use *use)
{
    return use->written || use->gap == TIERS_RANK_MAX
               ? use->density
               : use->recency / 2u + (use->count > 1 ? 8 : 0);
}

static const struct tiers_rule twice = {
    .name = "twice", .rank = twice_rank, .eager = true, .exact = false};
TIERS_RULE_EXPORT(twice);
TIERS_RULE_EXTERN const struct tiers_rule_export tiers_rule_exported;

int main(void)
{
    const struct tiers_key_use use = {.count = 2, .recency = TIERS_RANK_MAX};

    return tiers_rule_exported.interface_version != TIERS_RULE_INTERFACE_VERSION ||
           tiers_rule_exported.rule->rank(&use) != 15;
}
