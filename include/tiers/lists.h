/* Helpers for callers that list a range of keys page by page (tiers/range.h). They estimate the
 * cost of a list, and control how it affects the placement of values. A key's *heat* estimates how
 * often it was read recently. The *applier* is the one thread that changes keys.
 *
 * Call a function that takes a reader only on that reader's thread.
 */
#ifndef TIERS_LISTS_H
#define TIERS_LISTS_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

/* The present budget of the hot or the warm tier, in bytes. */
uint64_t tiers_reader_budget(const struct tiers_reader *reader, enum tiers_tier tier);

/* Counts `n` reads of a scan in the hit statistics of a tier. They do not affect placement. */
void tiers_reader_scanned(struct tiers_reader *reader, enum tiers_tier tier, size_t n);

/* Counts an access to user keys that were read from the hot or the warm tier, more cheaply than
 * tiers_reader_touch. Counts the hits and raises the keys' heat, which helps their values to stay
 * on the SSD. Copies warm values into the hot tier only while that has free room. */
void tiers_reader_heat_add(struct tiers_reader *reader, enum tiers_tier tier,
                           const struct tiers_access *accesses, size_t n);

/* Estimates how many disk seeks the first `keys_max` keys of a range need at most, ignoring
 * `bytes_max`. Call it only inside a range's `done` callback that has got TIERS_PENDING.
 * range->more tells whether further keys follow. */
size_t tiers_reader_range_seeks(const struct tiers_reader *reader);

/* Puts a cold value that the caller has read into the hot tier, so that a retry finds it there.
 * This does not count as an access. If there is no free memory, it evicts other records, but only
 * within the budget *evict_bytes, which it reduces. Never blocks. */
void tiers_reader_stash(struct tiers_reader *reader, enum tiers_space space,
                        const struct tiers_access *access, uint64_t *evict_bytes);
/* Like tiers_reader_range_cancel, but passes the cold values that the page has read, or is still
 * reading, to tiers_reader_stash. */
void tiers_reader_range_abandon(struct tiers_reader *reader, struct tiers_range *range,
                                uint64_t evict_bytes);

/* ---- Support for a single cache of lists in the caller. Any thread may call these ---- */

/* Sets a callback that the applier calls for each change of a user key; NULL removes it. The
 * callback runs before tiers_revision_applied or a range read shows the change, and must not use
 * the engine. Do not call this function between tiers_apply_begin and tiers_apply_end. */
void tiers_observe_keys(struct tiers *tiers,
                        void (*changed)(void *context, const void *key, size_t key_len),
                        void *context);
/* Returns the most memory that the hot tier can now lend through tiers_hot_loan_set. */
uint64_t tiers_hot_loan_max(struct tiers *tiers);
/* Sets how many bytes of its memory budget the hot tier lends to the caller. The hot tier evicts
 * records if it must. */
void tiers_hot_loan_set(struct tiers *tiers, uint64_t bytes);

#ifdef __cplusplus
}
#endif

#endif
