/* The rows of the tree "meta" that *purges* need. A purge erases old values from disk
 * (mover/purge.h). Call these functions on the mover (the background thread that writes the index),
 * between two write transactions. The errors are those of warm_write_commit.
 *
 * The row "purged" has the serial number of the last finished purge (warm/row.h).
 *
 * A zstd dictionary of either tier contains pieces of the values that trained it. The keys of these
 * values are its *sample keys*. Their row is named "origins/", followed by the dictionary's
 * checksum as a little-endian u64. The row has the sample keys (cold/dictionary.h) and their
 * XXH3-64. A dictionary without an intact row may contain pieces of any value.
 */
#ifndef TIERS_WARM_PURGE_H
#define TIERS_WARM_PURGE_H

#include "cold/dictionary.h"
#include "record/ranges.h"
#include "warm/warm.h"

/* Returns the serial number of the last finished purge. A missing or damaged row gives 0, so that
 * the purges are repeated. */
uint64_t warm_purged_get(struct warm *warm);
[[nodiscard]] int warm_purged_put(struct warm *warm, uint64_t serial);

/* Stores the sample keys of a dictionary that was just trained. If 64 such rows exist, deletes one
 * of them first. */
[[nodiscard]] int warm_sample_keys_put(struct warm *warm, const struct cold_dictionary *dictionary);
/* Deletes the rows of sample keys that contain one of `keys`, or are damaged. */
[[nodiscard]] int warm_sample_keys_forget(struct warm *warm, const struct record_ranges *keys);
/* Returns 0 if the dictionary has a row of sample keys, and TIERS_NOT_FOUND if not. */
[[nodiscard]] int warm_sample_keys_find(struct warm *warm, uint64_t checksum);

/* Whether the dictionary with this checksum may have been trained on one of `keys`. Any thread may
 * call it, within a snapshot. */
bool warm_sample_keys_may_have(struct warm_read *read, uint64_t checksum,
                               const struct record_ranges *keys);
/* Whether any dictionary of the index may have been trained on one of `keys`. Any thread may call
 * it, within a snapshot. */
bool warm_dictionaries_may_have(struct warm_read *read, const struct record_ranges *keys);

/* Whether `key` names the row "purged" or a row of sample keys. Any thread may call it. */
bool warm_purge_has_row(const void *key, size_t key_len);

#endif
