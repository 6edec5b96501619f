/* The values that must stay warm: those under the prefixes of tiers_options.keep_warm.
 *
 * Demotion passes over them. The fetcher walks through their keys: it measures them, and reads those
 * that are cold. The mover writes these into the warm tier, whatever their heat and its budget. */
#ifndef TIERS_FETCHER_KEEP_WARM_H
#define TIERS_FETCHER_KEEP_WARM_H

#include "fetcher/fetch_list.h"

struct keep_warm;
struct mover;
struct warm_read;

/* Copies the prefixes. NULL: out of memory. */
struct keep_warm *keep_warm_new(const struct tiers_key *prefixes, size_t n);
/* NULL is ignored. */
void keep_warm_free(struct keep_warm *keep_warm);

/* Any thread. Whether the value of this user key must stay warm. */
bool keep_warm_covers(struct keep_warm *keep_warm, const void *key, size_t key_len);
/* Any thread. */
bool keep_warm_has_prefixes(struct keep_warm *keep_warm);
/* Any thread. Copies the prefixes, which take the place of all others. False: out of memory. */
bool keep_warm_replace(struct keep_warm *keep_warm, const struct tiers_key *prefixes, size_t n);
/* Any thread. Fills in the figures that begin with keep_warm. */
void keep_warm_stats(const struct tiers *tiers, struct tiers_stats *stats);

/* Fetcher. Goes on with the walk, and adds cold keys to the list. Waits while that is full. Returns the
 * milliseconds until the next step. */
uint64_t keep_warm_walk_step(struct tiers *tiers, struct warm_read *read, struct fetch_list *cold);
/* Fetcher. Whether one more batch may be offered. `fits`: the SSD has room for it. */
bool keep_warm_takes(struct keep_warm *keep_warm, bool fits);
/* Fetcher. Queues a value for the mover, with a reference of its own. */
void keep_warm_offer(struct keep_warm *keep_warm, const struct tiers_record *record);

/* Mover. Reports what the walk has found. */
void keep_warm_tell(struct tiers *tiers);
/* Mover. Writes the values that wait. True: there were some. */
bool keep_warm_promote(struct mover *mover);

#endif
