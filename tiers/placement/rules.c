/* The placement policies: see rules.h. */
#include "placement/rules.h"

#include "tiers/tiers.h"

#include <string.h>

/* Values of this rank never replace each other. */
#define RANK_SETTLED (USE_MAX - 2)

/* As TinyLFU: for steady popularity, and for loops. */
static unsigned frequency_rank(const struct tiers_key_use *use)
{
    return use->count < RANK_SETTLED ? use->count : RANK_SETTLED;
}

/* For jobs that read each key once: a value that they have read leaves before one that they have yet to
 * read, and that before a newly written one. Otherwise as frequency. */
static unsigned scan_rank(const struct tiers_key_use *use)
{
    if (use->count <= 1) {
        return use->written ? 2 : use->count + use->recency == 0;
    }
    return use->count < RANK_SETTLED ? use->count + 1u : RANK_SETTLED;
}

/* As LRFU: a value that was read once leaves soon, and each doubling of its reads buys time. */
static unsigned balanced_rank(const struct tiers_key_use *use)
{
    static const uint8_t bonus[USE_MAX + 1] = {0, 1, 3, 4, 5, 5, 6, 6, 7, 7, 7, 7, 8, 8, 8, 8};
    return use->recency / 2u + bonus[use->count < USE_MAX ? use->count : USE_MAX];
}

/* As LRU: for keys that are popular for a short time. */
static unsigned recency_rank(const struct tiers_key_use *use)
{
    return use->recency;
}

/* As LHD: for any load. See density.h. */
static unsigned density_rank(const struct tiers_key_use *use)
{
    return use->density;
}

static const struct tiers_rule rules[] = {
    {.name = "frequency", .rank = frequency_rank},
    {.name = "scan", .rank = scan_rank},
    {.name = "balanced", .rank = balanced_rank, .eager = true},
    {.name = "recency", .rank = recency_rank, .eager = true},
    {.name = "density", .rank = density_rank, .exact = true},
};
#define N_RULES (sizeof(rules) / sizeof(*rules))

_Static_assert(N_RULES <= TIERS_PLACEMENT_RULES_MAX, "callers have room for all rules");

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
