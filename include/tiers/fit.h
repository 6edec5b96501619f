/* Measures whether all data fits into one tier, so that no value has to move to a slower tier. */
#ifndef TIERS_FIT_H
#define TIERS_FIT_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

struct tiers_fit_tier {
    uint64_t bytes;            /* Size of the data in this tier, including the tier's overhead */
    uint64_t moves_from_bytes; /* Values begin to leave the tier when `bytes` exceeds this */
};

struct tiers_fit {
    /* The fastest tier with room for all data. Memory only holds copies, so TIERS_TIER_HOT implies
     * that the warm tier has room too. TIERS_TIER_COLD: some values are cold, or will be. */
    enum tiers_tier tier;
    /* The hot tier. `bytes` is an estimate while some values are not in memory, for example just
     * after tiers_open. `moves_from_bytes` is a statistical estimate: the hot tier is divided into
     * shards, and each shard evicts as soon as its own part of the memory is full. */
    struct tiers_fit_tier hot;
    /* The warm tier. `bytes` does not count cold values, unflushed writes, and obsolete entries
     * that the engine will remove later. */
    struct tiers_fit_tier warm;
    /* True if the warm tier's disk would fill up before values begin to move to the cold tier. That
     * is the case if the disk's space, minus the reserve to be left free (tiers/room.h), is less
     * than `warm.moves_from_bytes`. */
    bool disk_fills_first;
};

/* Fills in *ret_fit from the engine's current sizes. Any thread may call this. */
void tiers_fit_measure(struct tiers *tiers, struct tiers_fit *ret_fit);

#ifdef __cplusplus
}
#endif

#endif
