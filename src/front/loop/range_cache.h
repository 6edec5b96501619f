/* A cache of the encoded results of list requests, shared by all event loops. Thread-safe.
 *
 * Freshness: the engine reports each changed key before it publishes the revision. An entry is
 * tracked from before its range is read. So an entry that is not marked as stale is valid up to the
 * applied revision.
 *
 * Memory: the cache uses an eighth of the requests' memory budget, unless requests are short of
 * memory. For results that were requested repeatedly, it also borrows memory from the hot tier.
 * While a response uses a result, the result is also charged to the requests' budget. So slow
 * clients do not tie up the cache's capacity.
 *
 * Admission: a first request evicts nothing. A repeated request evicts results that were used only
 * once, and then results of the client that uses the most cache. Between clients with similar
 * usage, a new result needs twice the expected hits per byte of its victim. So a working set that
 * is larger than the cache keeps its cached part, instead of thrashing.
 */
#ifndef TIERKV_FRONT_LOOP_RANGE_CACHE_H
#define TIERKV_FRONT_LOOP_RANGE_CACHE_H

#include "core/kv/call.h"

struct range_cache;
struct cached_range;

/* Creates the cache. Returns NULL if out of memory. */
struct range_cache *range_cache_new(struct tiers *tiers, struct budget *budget);
/* Frees the cache, which may be NULL. Call this before the engine closes. */
void range_cache_free(struct range_cache *cache);

uint64_t range_cache_hash(const struct range_cache *cache, struct kv_bytes question);

/* Looks up an up-to-date result for call->question, the encoded request. The caller must release
 * ret_page->blob and ret_page->keys; ret_page->next is allocated in call->arena. Returns false on a
 * miss, or if the budget has no room for a response. */
bool range_cache_get(struct range_cache *cache, uint64_t hash, struct kv_call *call,
                     uint64_t now_ms, struct kv_page *ret_page);

/* Creates a cache entry, and starts to track changes in call->span, the key range that the request
 * lists. Call this before the range is read, and later pass the entry to range_cache_put() or
 * range_cache_cancel(). `client` is a hash that identifies the client. Returns NULL if out of
 * memory. */
struct cached_range *range_cache_begin(struct range_cache *cache, uint64_t hash,
                                       const struct kv_call *call, uint64_t client);
/* Caches call->page if the admission policy allows it. Takes ownership of `entry` in either case.
 */
void range_cache_put(struct range_cache *cache, struct cached_range *entry,
                     const struct kv_call *call, uint64_t now_ms);
/* Frees an entry from range_cache_begin() without caching anything. `entry` may be NULL. */
void range_cache_cancel(struct range_cache *cache, struct cached_range *entry);

/* Tells the cache that `blob` now has a compressed copy, so that the copy's memory is counted. The
 * blob need not be cached. */
void range_cache_deflated(struct range_cache *cache, const struct blob *blob);

/* Drops unused entries, and acquires or releases memory. Every loop calls this in each iteration.
 */
void range_cache_turn(struct range_cache *cache, uint64_t now_ms);

size_t range_cache_bytes(const struct range_cache *cache);
/* Returns the part of range_cache_bytes() that is charged to the requests' budget. */
size_t range_cache_budget_bytes(const struct range_cache *cache);

#endif
