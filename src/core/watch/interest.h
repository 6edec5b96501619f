/* A summary of the key ranges that one event loop watches. Another thread uses it to find out that
 * a key is in none of them.
 *
 * All keys of a range share a prefix, and the summary counts the hashes of these prefixes. Like a
 * Bloom filter, it has false positives but no false negatives.
 */
#ifndef TIERKV_CORE_WATCH_INTEREST_H
#define TIERKV_CORE_WATCH_INTEREST_H

#include "core/watch/ranges.h"

#include <stdatomic.h>

#define INTEREST_COUNTERS 2048

/* A zeroed struct is an empty summary. */
struct interest {
    atomic_uint counters[INTEREST_COUNTERS];
};

/* Adds a range, or removes one that was added. */
void interest_change(struct interest *interest, const struct range_keys *keys, bool is_added);
/* Returns false if the key is certainly in no range. Any thread may call it. */
bool interest_may_cover(const struct interest *interest, const void *key, size_t key_len);

#endif
