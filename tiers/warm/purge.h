/* What the warm index stores for purges (mover/purge.h), in rows of the tree "meta". Mover thread, between two
 * write transactions. Errors as for warm_write_commit.
 *
 * The row "purged" has the serial of the last purge that is done (warm/row.h).
 *
 * A dictionary of either tier has pieces of the values that trained it. The keys of those values are its
 * *origins*. Their row is named "origins/" and the dictionary's checksum as a little-endian u64. It has the
 * origins (cold/dictionary.h) and their XXH3-64. A dictionary without an intact row may come from any key.
 */
#ifndef TIERS_WARM_PURGE_H
#define TIERS_WARM_PURGE_H

#include "cold/dictionary.h"
#include "record/ranges.h"
#include "warm/warm.h"

/* A missing or damaged row counts as 0: the purges are then repeated. */
uint64_t warm_purged_get(struct warm *warm);
int warm_purged_put(struct warm *warm, uint64_t serial);

/* Stores the origins of a dictionary that was just trained. With 64 such rows, another one goes. */
int warm_origins_put(struct warm *warm, const struct cold_dictionary *dictionary);
/* Deletes the rows that have one of these keys, or are damaged. */
int warm_origins_forget(struct warm *warm, const struct key_ranges *keys);
/* 0: the dictionary has a row. TIERS_NOT_FOUND: it has none. */
int warm_origins_find(struct warm *warm, uint64_t checksum);

/* Any thread, in a snapshot. Whether the dictionary with this checksum, or any one of the index, may come from these keys. */
bool warm_origins_may_have(struct warm_read *read, uint64_t checksum,
                           const struct key_ranges *keys);
bool warm_dictionaries_may_have(struct warm_read *read, const struct key_ranges *keys);

/* Whether a row of "meta" is one of these. Any thread. */
bool warm_purge_has_row(const void *key, size_t key_len);

#endif
