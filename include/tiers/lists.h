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

/* Adds `n` keys that were read by listing a range to the hit statistics of `tier`. These reads do
 * not affect which tier holds a value. */
void tiers_reader_scanned(struct tiers_reader *reader, enum tiers_tier tier, size_t n);
/* Tells the engine's advice (tiers/advice.h) of one such user key, with its value. Without this,
 * the advice cannot know what a larger tier would gain for these reads. */
void tiers_reader_scan_sample(struct tiers_reader *reader, const struct tiers_access *access);

/* Records an access to each of `n` user keys that the caller has read from the hot or the warm
 * tier. This is cheaper than tiers_reader_touch (tiers/tiers.h), which treats each key like a
 * single read. Counts the hits and raises the keys' heat, which helps their values to stay on the
 * SSD. Copies warm values into the hot tier only while the hot tier has free room, and only if they
 * have 64 bytes or more. */
void tiers_reader_heat_add(struct tiers_reader *reader, enum tiers_tier tier,
                           const struct tiers_access *accesses, size_t n);

/* Reads a page like tiers_reader_range_warm, but on the calling thread, if that is quick: the page
 * is small, and needs no disk, no decompression and no lock that another thread holds. Returns true
 * if it has set the results in `range`. They are valid until this function is called again with
 * this reader, and range->done does not run. After false, use tiers_reader_range_warm, which also
 * reports errors. */
bool tiers_reader_range_quick(struct tiers_reader *reader, struct tiers_range *range);

/* Estimates how many seeks on the cold disk a page of range->keys_max keys needs at most, ignoring
 * range->bytes_max. Call it only inside the `done` callback of a struct tiers_range, when the
 * status TIERS_PENDING says that the page needs cold values. range->more tells whether further keys
 * follow. */
size_t tiers_reader_range_seeks(const struct tiers_reader *reader);

/* Puts a cold value that the caller has read into the hot tier, so that a retry finds it there.
 * This does not count as an access. If there is no free memory, it evicts other records, but only
 * within the budget *evict_bytes, which it reduces. Never blocks. */
void tiers_reader_stash(struct tiers_reader *reader, enum tiers_space space,
                        const struct tiers_access *access, uint64_t *evict_bytes);
/* Cancels the read of a page, like tiers_reader_range_cancel. Values that were already requested
 * from the cold disk are not wasted: tiers_reader_stash puts them into the hot tier, with
 * `evict_bytes` as its budget. */
void tiers_reader_range_abandon(struct tiers_reader *reader, struct tiers_range *range,
                                uint64_t evict_bytes);

/* ---- Invalidation and memory for a cache of list results that the caller keeps ----
 *
 * The engine supports one such cache. Any thread may call these functions.
 */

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
