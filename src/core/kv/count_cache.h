/* Caches how many keys a range had at a revision. Each page of etcd's API must report how many keys
 * remain, and counting them for every page would make the cost of a list quadratic.
 *
 * An entry is called a mark. The state at a revision never changes, so a mark never becomes stale.
 * The cache has a fixed number of marks, and replaces the one that was set longest ago. Any thread
 * may use it.
 */
#ifndef TIERKV_CORE_KV_COUNT_CACHE_H
#define TIERKV_CORE_KV_COUNT_CACHE_H

#include "core/kv/span.h"

struct count_cache;

struct count_mark {
    struct kv_span span;
    uint64_t revision, count;
};

/* Returns NULL if out of memory. */
struct count_cache *count_cache_new(void);
/* `cache` may be NULL. */
void count_cache_free(struct count_cache *cache);

/* Stores a copy of the mark, and replaces any mark of the same range. Does nothing if out of memory.
 */
void count_cache_set(struct count_cache *cache, const struct count_mark *mark);
/* Finds the mark with the smallest range that contains `span` and shares a bound with it. The mark's
 * revision must be so near to `revision` that reading the changes in between is cheaper than
 * counting. Copies the bounds to `arena`. Returns false if there is no such mark, or no memory. */
bool count_cache_find(struct count_cache *cache, const struct kv_span *span, uint64_t revision,
                      struct arena *arena, struct count_mark *ret_mark);

#endif
