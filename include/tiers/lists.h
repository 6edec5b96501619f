/* For callers that build lists from pages (tiers/range.h): what a list costs, and what it may move.
 * Functions that take a reader belong to its thread. */
#ifndef TIERS_LISTS_H
#define TIERS_LISTS_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

/* The present budget of the hot or the warm tier, in bytes. */
uint64_t tiers_reader_budget(const struct tiers_reader *reader, enum tiers_tier tier);

/* Adds reads of a scan to the hits of a tier. Placement learns nothing of them. */
void tiers_reader_scanned(struct tiers_reader *reader, enum tiers_tier tier, size_t n);

/* A cheap tiers_reader_touch for user keys that the hot or the warm tier has answered. It adds hits and
 * heat, which keeps values warm. It promotes warm ones only while the hot tier has free room. */
void tiers_reader_heat_add(struct tiers_reader *reader, enum tiers_tier tier,
                           const struct tiers_access *accesses, size_t n);

/* Within a `done` that has got TIERS_PENDING: about the most seeks that the first `keys_max` keys of
 * the range need, whatever their size. range->more tells whether keys follow those. */
size_t tiers_reader_range_seeks(const struct tiers_reader *reader);

/* Keeps a cold value that the caller has read in memory, for a retry. It counts as no access. It takes
 * free memory, or else evicts records while *evict_bytes lasts, which it lowers. Never blocks. */
void tiers_reader_stash(struct tiers_reader *reader, enum tiers_space space,
                        const struct tiers_access *access, uint64_t *evict_bytes);
/* As tiers_reader_range_cancel, but stashes the cold values that the page has read or is reading. */
void tiers_reader_range_abandon(struct tiers_reader *reader, struct tiers_range *range,
                                uint64_t evict_bytes);

/* ---- For one cache of lists. Any thread ---- */

/* The applier calls it for each change of a user key, before tiers_revision_applied or a page shows that
 * change. It must not use the engine. NULL ends it. Not within a group. */
void tiers_observe_keys(struct tiers *tiers,
                        void (*changed)(void *context, const void *key, size_t key_len),
                        void *context);
/* The most memory that the hot tier can lend now. */
uint64_t tiers_hot_loan_max(struct tiers *tiers);
/* The hot tier leaves so much of its budget to the caller, and evicts records if it must. */
void tiers_hot_loan_set(struct tiers *tiers, uint64_t bytes);

#ifdef __cplusplus
}
#endif

#endif
