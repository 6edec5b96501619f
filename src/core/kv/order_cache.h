/* Keeps the keys of a range sorted by their create revision or their mod revision. Locks, elections
 * and queues ask again and again for the oldest key of a range, or for the one before their own. The
 * cache answers without reading the range. Any thread may use it.
 *
 * The sorted keys of one range are an "order", and the revision by which a key is sorted is its
 * "rank". A search that has to scan the range builds the order. Later searches bring it the changes
 * since, so writes cost nothing. An order also answers for recent earlier revisions.
 *
 * The cache takes at most a sixteenth of the requests' memory budget. When that is full, idle orders
 * are dropped. If there are none, the order that wants to grow is dropped, and its range is scanned.
 */
#ifndef TIERKV_CORE_KV_ORDER_CACHE_H
#define TIERKV_CORE_KV_ORDER_CACHE_H

#include "core/kv/request.h"

struct history_changes;
struct order_cache;

/* `budget` must outlive the cache. Returns NULL if out of memory. */
struct order_cache *order_cache_new(struct budget *budget);
/* `cache` may be NULL. */
void order_cache_free(struct order_cache *cache);

/* Returns whether an order can answer this search: it has a small limit, and sorts and filters only
 * by one kind of revision. */
bool order_cache_serves(const struct kv_range *search);

/* Starts building the order of `span` at `revision`. Returns its id, or 0 if the order exists, is
 * being built, or has no room. The caller may give up building at any time. */
uint64_t order_cache_begin(struct order_cache *cache, const struct kv_span *span,
                           enum kv_sort_target target, uint64_t revision);
/* Adds the next rows, in key order. Returns false if the order has been dropped. */
bool order_cache_add(struct order_cache *cache, uint64_t id, const struct kv_rows *rows,
                     bool is_last);
/* Applies an answer to a query for the changes of `span`. Drops the order if the answer shows that
 * the changes which it lacks are not available. */
void order_cache_update(struct order_cache *cache, const struct kv_span *span,
                        enum kv_sort_target target, const struct history_changes *changes);

struct order_query {
    /* Input. */
    const struct kv_span *span;
    const struct kv_range *search; /* Must pass order_cache_serves() */
    uint64_t revision;
    uint64_t applied;    /* The store's current revision */
    struct arena *arena; /* Receives the rows */

    /* Output for ORDER_FOUND. The rows have only their keys and ranks, and are not sorted. They
     * include all rows within the search's limit, and the one after them. */
    struct kv_rows rows;
    uint64_t count; /* The number of keys in the span */
    /* Output for ORDER_BEHIND and ORDER_UPDATING: the order lacks the changes after this revision. */
    uint64_t known_upto;
};

enum order_result {
    ORDER_FOUND,
    ORDER_UNKNOWN,  /* There is no order, or it does not reach back to the revision */
    ORDER_BUILDING, /* Another caller is building the order */
    ORDER_BEHIND,   /* The caller should call order_cache_update(), and ask again */
    ORDER_UPDATING, /* Like ORDER_BEHIND, but another caller has already been told so */
    ORDER_NO_MEMORY,
};

enum order_result order_cache_find(struct order_cache *cache, struct order_query *query);

#endif
