/* Caches how many keys remain in a paginated list. Each page must report that number, and counting
 * for every page would make the cost of a list quadratic.
 *
 * The state at a revision never changes, so an entry never becomes stale. Each thread has a few
 * entries of its own, and evicts the least recently used.
 */
#ifndef TIERKV_CORE_KV_COUNT_CACHE_H
#define TIERKV_CORE_KV_COUNT_CACHE_H

#include "core/kv/span.h"

/* Records that `span` had `count` keys at `revision`. Replaces the entry with the same revision and
 * upper bound. */
void count_cache_set(uint64_t revision, const struct kv_span *span, uint64_t count);
/* Looks for a cached range that has the same revision and upper bound as `span`, and starts at or
 * before it. Returns true and that range's start and count if there is one. *ret_from is valid
 * until the next count_cache_set(). */
bool count_cache_find(uint64_t revision, const struct kv_span *span, struct kv_bytes *ret_from,
                      uint64_t *ret_count);

#endif
