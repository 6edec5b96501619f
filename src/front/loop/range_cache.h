/* The encoded answers of lists, cached once for all loops. Any thread.
 *
 * Freshness. The engine reports each changed key before it publishes the revision. An entry is tracked from before its
 * range is read. So an entry that is not marked as stale holds up to the applied revision.
 *
 * Memory. The cache takes an eighth of the requests' budget, unless requests lack memory. For answers that were asked
 * for repeatedly it also borrows from the hot tier. While a response uses an answer, that counts in the requests'
 * budget, too. So slow readers hold no room here.
 *
 * Admission. A first request evicts nothing. A repeated one evicts answers that were used only once, and then those of
 * the client that holds the most. Between similar shares, the newcomer must promise twice the hits for a byte. So a
 * working set that exceeds the room keeps its cached part. */
#ifndef TIERKV_FRONT_LOOP_RANGE_CACHE_H
#define TIERKV_FRONT_LOOP_RANGE_CACHE_H

#include "core/kv/call.h"

struct range_cache;
struct cached_range;

/* NULL: out of memory. */
struct range_cache *range_cache_new(struct tiers *tiers, struct budget *budget);
/* Before the engine closes. `cache` may be NULL. */
void range_cache_free(struct range_cache *cache);

uint64_t range_cache_hash(const struct range_cache *cache, struct kv_bytes question);

/* Finds the present answer to call->question. The caller releases its two blobs; `next` lies in call->arena.
 * False: there is none, or the budget has no room for a response. */
bool range_cache_get(struct range_cache *cache, uint64_t hash, struct kv_call *call,
                     uint64_t now_ms, struct kv_page *ret_page);

/* Before the call reads call->span. The entry goes to one of the next two functions. `client` is a hash.
 * NULL: out of memory. */
struct cached_range *range_cache_begin(struct range_cache *cache, uint64_t hash,
                                       const struct kv_call *call, uint64_t client);
/* Offers call->page. */
void range_cache_put(struct range_cache *cache, struct cached_range *entry,
                     const struct kv_call *call, uint64_t now_ms);
/* `entry` may be NULL. */
void range_cache_cancel(struct range_cache *cache, struct cached_range *entry);

/* The blob, which need not be cached, has got its compressed form. */
void range_cache_deflated(struct range_cache *cache, const struct blob *blob);

/* In each round of each loop: drops unused answers, and takes or returns memory. */
void range_cache_turn(struct range_cache *cache, uint64_t now_ms);

size_t range_cache_bytes(const struct range_cache *cache);
/* The part of those that counts in the requests' budget. */
size_t range_cache_budget_bytes(const struct range_cache *cache);

#endif
