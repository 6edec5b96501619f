/* Keeps the values under the prefixes of tiers_options.keep_warm on the SSD.
 *
 * Demotion, which moves values to the cold tier, skips these values. The fetcher thread walks
 * through their keys, adds up their sizes, and reads the values that are cold. Another thread, the
 * mover, writes those values to the warm tier, even if nobody reads them or the tier is over
 * budget.
 */
#ifndef TIERS_FETCHER_KEEP_WARM_H
#define TIERS_FETCHER_KEEP_WARM_H

#include "fetcher/fetch_list.h"

struct keep_warm;
struct mover;
struct warm_read;

/* Creates the keep-warm state, with a copy of the prefixes. Returns NULL if out of memory. */
struct keep_warm *keep_warm_new(const struct tiers_key *prefixes, size_t n);
/* Frees `keep_warm`, which may be NULL. */
void keep_warm_free(struct keep_warm *keep_warm);

/* Whether the value of this user key must stay warm. Any thread may call it. */
bool keep_warm_covers(struct keep_warm *keep_warm, const void *key, size_t key_len);
/* Whether any prefix is configured. Any thread may call it. */
bool keep_warm_has_prefixes(struct keep_warm *keep_warm);
/* Replaces all prefixes by a copy of `prefixes`. Returns false if out of memory. Any thread may
 * call it. */
bool keep_warm_replace(struct keep_warm *keep_warm, const struct tiers_key *prefixes, size_t n);
/* Fills in the keep_warm_* fields of `stats`. Any thread may call it. */
void keep_warm_stats(const struct tiers *tiers, struct tiers_stats *stats);

/* Continues the walk, and adds cold keys to the list `cold`. The walk pauses while that list is
 * more than half full. Returns the milliseconds until the next step. Fetcher thread only. */
uint64_t keep_warm_walk_step(struct tiers *tiers, struct warm_read *read, struct fetch_list *cold);
/* Whether keep_warm_offer can accept one more batch of values. `fits` says whether the SSD has
 * room; if not, keep_warm_tell warns. Fetcher thread only. */
bool keep_warm_takes(struct keep_warm *keep_warm, bool fits);
/* Queues a fetched value for the mover, and retains the record. Fetcher thread only. */
void keep_warm_offer(struct keep_warm *keep_warm, const struct tiers_record *record);

/* Logs new warnings: a misspelled prefix, an exceeded budget, or a lack of room. Mover thread only.
 */
void keep_warm_tell(struct tiers *tiers);
/* Writes the queued values to the warm tier. Returns false if none were ready, or the write failed.
 * Mover thread only. */
bool keep_warm_promote(struct mover *mover);

#endif
