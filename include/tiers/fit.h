/* Whether all data fits into one tier, so that no value has to move down. */
#ifndef TIERS_FIT_H
#define TIERS_FIT_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

struct tiers_fit_tier {
    uint64_t bytes;            /* What the data takes in this tier, with the tier's overhead */
    uint64_t moves_from_bytes; /* Values begin to leave the tier when `bytes` exceeds this */
};

struct tiers_fit {
    /* The fastest tier with room for all data. Memory only holds copies, so TIERS_TIER_HOT implies
     * that the warm tier has room too. TIERS_TIER_COLD: some values are cold, or will be. */
    enum tiers_tier tier;
    /* `bytes` is an estimate while some values are not in memory, as after opening. Each shard of
     * the hot tier fills by itself, so `moves_from_bytes` is an expected value. */
    struct tiers_fit_tier hot;
    /* `bytes` leaves out cold values, unflushed writes, and garbage that a merge will remove. */
    struct tiers_fit_tier warm;
    /* The disk of warm_dir, less the room of tiers_room_keep, is too small for `warm.moves_from_bytes`. */
    bool disk_fills_first;
};

/* Any thread. */
void tiers_fit_measure(struct tiers *tiers, struct tiers_fit *ret_fit);

#ifdef __cplusplus
}
#endif

#endif
