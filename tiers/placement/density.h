/* Hit density: the reads that a value is expected to answer, for the bytes and the time that it takes on the SSD
 * (after LHD, Beckmann et al. 2018). Pure; one thread.
 *
 * Keys with a like history are in the same state. For each state, the engine counts its keys and their
 * accesses, whichever tier has the values. So the rates do not depend on the placement that they lead to.
 * If keys are popular for a short time, the density falls with age, as in LRU. In a loop it rises with
 * age. Under steady popularity it follows the count. In a scan, unread keys have the highest.
 */
#ifndef TIERS_PLACEMENT_DENSITY_H
#define TIERS_PLACEMENT_DENSITY_H

#include "tiers/placement.h"

/* A turnover is the time in which all values of the SSD could have been replaced. */
#define TICKS_PER_TURNOVER 12

/* From this recency down, a step takes several ticks. So the history covers a few turnovers. */
#define RECENCY_SLOW        5
#define TICKS_PER_SLOW_STEP 6

/* The lowest density with which a cold value can return. */
#define DENSITY_RETURNS 2

#define DENSITY_LEVELS 8 /* Of the count */
#define DENSITY_GAPS   4
#define DENSITY_AGES   (TIERS_RANK_MAX + 1)
/* The state of the keys without a history follows all others. */
#define DENSITY_UNUSED (2u * DENSITY_GAPS * DENSITY_LEVELS * DENSITY_AGES)
#define DENSITY_STATES (DENSITY_UNUSED + 1)

/* No read of the key is remembered. */
static inline bool use_is_unread(struct tiers_key_use use)
{
    return use.count == 0 &&
           (use.recency == 0 || (use.written && use.gap == TIERS_RANK_MAX && !use.listed));
}

static inline unsigned density_state(struct tiers_key_use use)
{
    static const uint8_t levels[] = {0, 1, 2, 3, 4, 4, 5, 5, 5, 6, 6, 6, 6, 6, 6, 7};
    static const uint8_t gaps[] = {0, 1, 1, 1, 2, 2, 2, 2, 2, 2, 3, 3, 3, 3, 3, 3};
    const unsigned kind = (use.written ? DENSITY_GAPS : 0u) + gaps[use.gap];
    return use.count + use.recency == 0
               ? DENSITY_UNUSED
               : (kind * DENSITY_LEVELS + levels[use.count]) * DENSITY_AGES + TIERS_RANK_MAX -
                     use.recency;
}

/* The keys in each state now, and the accesses that have met each state since the last census. */
struct density_census {
    uint32_t keys[DENSITY_STATES];
    uint64_t reads[DENSITY_STATES];
    uint64_t writes[DENSITY_STATES];
};

/* Sums in which older events count less. All zero: the beginning. */
struct density {
    struct density_sums {
        double key_ticks, reads, writes;
    } of[DENSITY_STATES];
};

/* Adds a census that covers so many ticks. */
void density_learn(struct density *density, const struct density_census *census, double ticks);

/* Computes the rank of each state for a value of the mean size, neither rounded nor limited. */
void density_ranks(const struct density *density, float ret_ranks[DENSITY_STATES]);

/* tiers_key_use.density, from the rank of the key's state and the other fields. Any thread. */
uint8_t density_of(float state_rank, struct tiers_key_use use);

#endif
