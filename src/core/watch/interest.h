/* A summary of the ranges that one loop watches, by which another thread tells that a key is in none of them.
 *
 * All keys of a range share a prefix. The summary counts the hashes of these prefixes. It may be wrong only in
 * one way: it takes some keys for watched that are not. */
#ifndef TIERKV_CORE_WATCH_INTEREST_H
#define TIERKV_CORE_WATCH_INTEREST_H

#include "core/watch/ranges.h"

#include <stdatomic.h>

#define INTEREST_COUNTERS 2048

/* Begins as zeros. */
struct interest {
    atomic_uint counters[INTEREST_COUNTERS];
};

/* Adds a range, or removes one that was added. */
void interest_change(struct interest *interest, const struct range_keys *keys, bool is_added);
/* Any thread. False: no range has the key. */
bool interest_may_cover(const struct interest *interest, const void *key, size_t key_len);

#endif
