/* The built-in placement policies. Each ranks a value by its key's access history, and the lowest
 * ranks are demoted first. See include/tiers/placement.h. */
#include "placement/rules.h"

#include "tiers/tiers.h"

#include <string.h>

/* The highest rank of the policies "frequency" and "scan". A cold value is promoted only if it
 * ranks above the values being demoted, so values that have reached this rank never displace each
 * other from the warm tier. */
#define RANK_SETTLED (HEAT_USE_MAX - 2)

/* Ranks by the read count, like TinyLFU. Suits steady popularity, and loops. */
static unsigned frequency_rank(const struct tiers_key_use *use)
{
    return use->count < RANK_SETTLED ? use->count : RANK_SETTLED;
}

/* Ranks for jobs that read each key once. Values that were read once are demoted first, then unused
 * values, then newly written values. Values with more reads rank by their count. */
static unsigned scan_rank(const struct tiers_key_use *use)
{
    if (use->count <= 1) {
        return use->written ? 2 : use->count + use->recency == 0;
    }
    return use->count < RANK_SETTLED ? use->count + 1u : RANK_SETTLED;
}

/* Ranks by recency plus a bonus for the read count, like LRFU. A value that was read once is
 * demoted soon, and each doubling of its reads lets it stay longer. */
static unsigned balanced_rank(const struct tiers_key_use *use)
{
    static const uint8_t bonus[HEAT_USE_MAX + 1] = {0, 1, 3, 4, 5, 5, 6, 6, 7, 7, 7, 7, 8, 8, 8, 8};
    return use->recency / 2u + bonus[use->count < HEAT_USE_MAX ? use->count : HEAT_USE_MAX];
}

/* Ranks by the time of the last access, like LRU. Suits keys that are popular for a short time. */
static unsigned recency_rank(const struct tiers_key_use *use)
{
    return use->recency;
}

/* Ranks by the expected reads per byte, like LHD (see density.h). Adapts to the load. */
static unsigned density_rank(const struct tiers_key_use *use)
{
    return use->density;
}

static const struct tiers_rule rules[] = {
    {.name = "frequency", .rank = frequency_rank},
    {.name = "scan", .rank = scan_rank},
    {.name = "balanced", .rank = balanced_rank, .eager = true},
    {.name = "recency", .rank = recency_rank, .eager = true},
    {.name = "density", .rank = density_rank, .exact = true, .assisted = true},
};
#define N_RULES (sizeof(rules) / sizeof(*rules))

const struct tiers_rule *const placement_rule_default = &rules[N_RULES - 1];

const struct tiers_rule *tiers_rule_find(const char *name)
{
    for (size_t i = 0; i < N_RULES; i++) {
        if (strcmp(rules[i].name, name) == 0) {
            return &rules[i];
        }
    }
    return NULL;
}

const char *tiers_placement_rule_at(size_t i)
{
    return i < N_RULES ? rules[i].name : NULL;
}
