/* Implements order_cache.h. An order has three arrays of its keys:
 *
 * - `by_rank`, the current keys by rank and then by key, for the searches.
 * - `by_key`, the same keys by key, for the changes.
 * - `gone`, the keys that were recently deleted or got another rank, in the order of these changes.
 *
 * A key's rank is the revision at which it took its place. So the range at an earlier revision
 * consists of the current and gone keys with a rank up to that revision, unless they were gone by
 * then. One mutex protects everything. The budget's lock is taken inside it.
 */
#include "core/kv/order_cache.h"

#include "base/array.h"
#include "base/clock.h"
#include "cluster/replica/operation.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#define ORDERS_MAX  256
#define BUDGET_PART 16
/* The rows of an answer are looked up one by one, which pays only for a few. */
#define LIMIT_MAX 128
/* An order that shrinks below this is dropped, because scanning its range is as cheap. */
#define KEYS_MIN 32
/* At least this many gone keys are kept, and at most twice as many. */
#define GONE_KEPT 1024
/* Each change moves a part of the arrays. For more changes at once, a new scan is cheaper. */
#define CHANGES_MAX 8192
/* An order that was not used for this time may be dropped. That includes an unfinished one. */
#define IDLE_MS 2000
/* The memory of a key besides its struct: the allocator's header, and its places in the arrays. */
#define KEY_OVERHEAD_BYTES 40

struct ranked_key {
    uint64_t rank;
    uint64_t gone_at; /* For a key in `gone`, the revision of the change */
    size_t len;
    char bytes[];
};

struct keys {
    struct ranked_key **items;
    size_t n, capacity;
};

struct order {
    uint64_t id;
    struct kv_span span;
    enum kv_sort_target target;
    bool is_complete;
    uint64_t oldest, revision; /* The order answers for the revisions between these, inclusive */
    uint64_t asked_upto;       /* A caller is fetching the changes up to this revision */
    uint64_t used_ms;
    size_t bytes; /* Charged to the budget */
    struct keys by_rank, by_key, gone;
    char bounds[];
};

struct order_cache {
    pthread_mutex_t mutex;
    struct budget *budget;
    size_t bytes;
    uint64_t last_id;
    struct order *orders[ORDERS_MAX]; /* NULL for a free place */
};

/* ---- Sorted arrays of keys ---- */

static struct kv_bytes key_of(const struct ranked_key *key)
{
    return (struct kv_bytes){key->bytes, key->len};
}

static int rank_compare(const struct ranked_key *a, uint64_t rank, struct kv_bytes key)
{
    if (a->rank != rank) {
        return a->rank < rank ? -1 : 1;
    }
    return kv_bytes_compare(key_of(a), key);
}

static int ranks_compare(const void *left, const void *right)
{
    const struct ranked_key *const *a = left, *const *b = right;

    return rank_compare(*a, (*b)->rank, key_of(*b));
}

/* Returns how many of the keys come before `rank` and `key`. For order->by_key, `rank` must be 0. */
static size_t keys_before(const struct keys *keys, uint64_t rank, struct kv_bytes key)
{
    size_t from = 0, to = keys->n;

    while (from < to) {
        const size_t middle = from + (to - from) / 2;
        const struct ranked_key *other = keys->items[middle];
        if (rank_compare(other, rank != 0 ? rank : other->rank, key) < 0) {
            from = middle + 1;
        } else {
            to = middle;
        }
    }
    return from;
}

/* Returns how many current keys have a rank up to `rank`. */
static size_t ranks_upto(const struct order *order, uint64_t rank)
{
    return keys_before(&order->by_rank, rank + 1, (struct kv_bytes){"", 0});
}

static bool keys_reserve(struct keys *keys)
{
    return array_reserve(&keys->items, &keys->capacity, keys->n + 1);
}

/* keys_reserve() must have succeeded. */
static void keys_insert(struct keys *keys, size_t at, struct ranked_key *key)
{
    memmove(keys->items + at + 1, keys->items + at, (keys->n - at) * sizeof(*keys->items));
    keys->items[at] = key;
    keys->n++;
}

static void keys_remove(struct keys *keys, size_t at, size_t n)
{
    keys->n -= n;
    memmove(keys->items + at, keys->items + at + n, (keys->n - at) * sizeof(*keys->items));
}

static void keys_free(struct keys *keys)
{
    for (size_t i = 0; i < keys->n; i++) {
        free(keys->items[i]);
    }
    free(keys->items);
}

/* ---- The orders and their memory ---- */

static void bytes_give(struct order_cache *cache, struct order *order, size_t bytes)
{
    order->bytes -= bytes;
    cache->bytes -= bytes;
    budget_give(cache->budget, bytes);
}

static void order_drop(struct order_cache *cache, struct order **place)
{
    struct order *order = *place;

    bytes_give(cache, order, order->bytes);
    keys_free(&order->by_key);
    keys_free(&order->gone);
    free(order->by_rank.items);
    free(order);
    *place = NULL;
}

static void idle_drop(struct order_cache *cache, const struct order *spared)
{
    const uint64_t now_ms = clock_now_ms();

    for (struct order **place = cache->orders; place < cache->orders + ORDERS_MAX; place++) {
        if (*place != NULL && *place != spared && now_ms - (*place)->used_ms >= IDLE_MS) {
            order_drop(cache, place);
        }
    }
}

static bool bytes_take(struct order_cache *cache, struct order *order, size_t bytes)
{
    const size_t most = budget_max(cache->budget) / BUDGET_PART;

    if (cache->bytes + bytes > most) {
        idle_drop(cache, order);
    }
    if (cache->bytes + bytes > most) {
        return false;
    }
    /* A crowd of waiters may fill the budget. They would need even more memory for scans. */
    budget_force(cache->budget, bytes);
    order->bytes += bytes;
    cache->bytes += bytes;
    return true;
}

static struct order **order_find(struct order_cache *cache, const struct kv_span *span,
                                 enum kv_sort_target target)
{
    for (struct order **place = cache->orders; place < cache->orders + ORDERS_MAX; place++) {
        if (*place != NULL && (*place)->target == target && span_equals(&(*place)->span, span)) {
            return place;
        }
    }
    return NULL;
}

/* Returns the place of the order with this id, or a free place for the id 0. May return NULL. */
static struct order **place_find(struct order_cache *cache, uint64_t id)
{
    for (struct order **place = cache->orders; place < cache->orders + ORDERS_MAX; place++) {
        if ((*place != NULL ? (*place)->id : 0) == id) {
            return place;
        }
    }
    return NULL;
}

static size_t key_bytes(size_t len)
{
    return sizeof(struct ranked_key) + len + KEY_OVERHEAD_BYTES;
}

/* Adds a key at these places of by_key and by_rank. Returns false if there is no room. */
static bool key_add(struct order_cache *cache, struct order *order, struct kv_bytes bytes,
                    uint64_t rank, size_t key_at, size_t rank_at)
{
    if (!bytes_take(cache, order, key_bytes(bytes.n)) || !keys_reserve(&order->by_key) ||
        !keys_reserve(&order->by_rank)) {
        return false;
    }
    struct ranked_key *key = malloc(sizeof(*key) + bytes.n);
    if (key == NULL) {
        return false;
    }
    *key = (struct ranked_key){.rank = rank, .len = bytes.n};
    memcpy(key->bytes, bytes.at, bytes.n);
    keys_insert(&order->by_key, key_at, key);
    keys_insert(&order->by_rank, rank_at, key);
    return true;
}

struct order_cache *order_cache_new(struct budget *budget)
{
    struct order_cache *cache = calloc(1, sizeof(*cache));

    if (cache != NULL) {
        pthread_mutex_init(&cache->mutex, NULL);
        cache->budget = budget;
    }
    return cache;
}

void order_cache_free(struct order_cache *cache)
{
    if (cache == NULL) {
        return;
    }
    for (size_t i = 0; i < ORDERS_MAX; i++) {
        if (cache->orders[i] != NULL) {
            order_drop(cache, &cache->orders[i]);
        }
    }
    pthread_mutex_destroy(&cache->mutex);
    free(cache);
}

/* ---- Building an order ---- */

static uint64_t order_begin(struct order_cache *cache, const struct kv_span *span,
                            enum kv_sort_target target, uint64_t revision)
{
    const size_t bytes = sizeof(struct order) + span->from.n + span->to.n;

    idle_drop(cache, NULL);
    struct order **place = place_find(cache, 0);
    if (place == NULL || order_find(cache, span, target) != NULL) {
        return 0;
    }
    struct order *order = malloc(bytes);
    if (order == NULL) {
        return 0;
    }
    *order = (struct order){.id = ++cache->last_id,
                            .target = target,
                            .oldest = revision,
                            .revision = revision,
                            .used_ms = clock_now_ms()};
    order->span = span_copy(span, order->bounds);
    if (!bytes_take(cache, order, bytes)) {
        free(order);
        return 0;
    }
    *place = order;
    return order->id;
}

uint64_t order_cache_begin(struct order_cache *cache, const struct kv_span *span,
                           enum kv_sort_target target, uint64_t revision)
{
    pthread_mutex_lock(&cache->mutex);
    const uint64_t id = order_begin(cache, span, target, revision);
    pthread_mutex_unlock(&cache->mutex);
    return id;
}

static bool rows_add(struct order_cache *cache, struct order *order, const struct kv_rows *rows,
                     bool is_last)
{
    for (const struct kv_row *row = rows->rows; row < rows->rows + rows->n; row++) {
        const uint64_t rank =
            order->target == KV_SORT_CREATE ? row->create_revision : row->mod_revision;
        if (rank == 0 || rank > order->revision ||
            !key_add(cache, order, row->key, rank, order->by_key.n, order->by_rank.n)) {
            return false;
        }
    }
    order->used_ms = clock_now_ms();
    order->is_complete = is_last;
    if (is_last && order->by_rank.n > 1) {
        qsort(order->by_rank.items, order->by_rank.n, sizeof(*order->by_rank.items), ranks_compare);
    }
    return true;
}

bool order_cache_add(struct order_cache *cache, uint64_t id, const struct kv_rows *rows,
                     bool is_last)
{
    assert(id != 0);
    pthread_mutex_lock(&cache->mutex);
    struct order **place = place_find(cache, id);
    const bool is_added = place != NULL && rows_add(cache, *place, rows, is_last);
    if (place != NULL && !is_added) {
        order_drop(cache, place);
    }
    pthread_mutex_unlock(&cache->mutex);
    return is_added;
}

/* ---- Applying changes ---- */

/* Moves the key at this place of by_key to `gone`. Returns false if out of memory. */
static bool key_retire(struct order_cache *cache, struct order *order, size_t at, uint64_t revision)
{
    struct ranked_key *key = order->by_key.items[at];
    struct keys *gone = &order->gone;

    if (gone->n == 2 * GONE_KEPT) {
        order->oldest = gone->items[GONE_KEPT - 1]->gone_at;
        for (size_t i = 0; i < GONE_KEPT; i++) {
            bytes_give(cache, order, key_bytes(gone->items[i]->len));
            free(gone->items[i]);
        }
        keys_remove(gone, 0, GONE_KEPT);
    }
    if (!keys_reserve(gone)) {
        return false;
    }
    keys_remove(&order->by_key, at, 1);
    keys_remove(&order->by_rank, keys_before(&order->by_rank, key->rank, key_of(key)), 1);
    key->gone_at = revision;
    keys_insert(gone, gone->n, key);
    return true;
}

/* Returns false if there is no room, or if the change does not tell the key's rank. */
static bool change_apply(struct order_cache *cache, struct order *order,
                         const struct history_change *change)
{
    const struct kv_bytes key = {change->key, change->key_len};
    const uint64_t rank = order->target == KV_SORT_CREATE ? change->created : change->revision;
    const size_t at = keys_before(&order->by_key, 0, key);

    if (at < order->by_key.n && kv_bytes_compare(key_of(order->by_key.items[at]), key) == 0) {
        if (!change->deleted && order->by_key.items[at]->rank == rank) {
            return true;
        }
        if (!key_retire(cache, order, at, change->revision)) {
            return false;
        }
    }
    if (change->deleted) {
        return true;
    }
    return rank == change->revision &&
           key_add(cache, order, key, rank, at, keys_before(&order->by_rank, rank, key));
}

/* Returns false if the order must be dropped. */
static bool changes_apply(struct order_cache *cache, struct order *order,
                          const struct history_changes *changes)
{
    if (changes->upto <= changes->after) {
        return order->revision > changes->after;
    }
    if (changes->after > order->revision || changes->upto <= order->revision) {
        return true;
    }
    if (changes->n > CHANGES_MAX) {
        return false;
    }
    for (size_t i = 0; i < changes->n; i++) {
        if (changes->changes[i].revision > order->revision &&
            !change_apply(cache, order, &changes->changes[i])) {
            return false;
        }
    }
    order->revision = changes->upto;
    return order->by_key.n >= KEYS_MIN;
}

void order_cache_update(struct order_cache *cache, const struct kv_span *span,
                        enum kv_sort_target target, const struct history_changes *changes)
{
    pthread_mutex_lock(&cache->mutex);
    struct order **place = order_find(cache, span, target);
    if (place != NULL && (*place)->is_complete && !changes_apply(cache, *place, changes)) {
        order_drop(cache, place);
    }
    pthread_mutex_unlock(&cache->mutex);
}

/* ---- Answering a search ---- */

bool order_cache_serves(const struct kv_range *search)
{
    if (search->limit > LIMIT_MAX) {
        return false;
    }
    if (search->sort_target == KV_SORT_CREATE) {
        return search->min_mod_revision == 0 && search->max_mod_revision == 0;
    }
    return search->sort_target == KV_SORT_MOD && search->min_create_revision == 0 &&
           search->max_create_revision == 0;
}

static bool row_add(struct order_query *query, const struct ranked_key *key)
{
    struct kv_row row = {
        .key = key_of(key), .create_revision = key->rank, .mod_revision = key->rank};

    return row_keep(query->arena, &row) && kv_rows_add(query->arena, &query->rows, row);
}

/* Adds the keys of by_rank in [from, to), until the rows are one more than the limit. */
static bool run_add(const struct order *order, struct order_query *query, size_t from, size_t to)
{
    for (size_t i = from; i < to && query->rows.n <= (size_t)query->search->limit; i++) {
        if (!row_add(query, order->by_rank.items[i])) {
            return false;
        }
    }
    return true;
}

/* Adds the best of the current keys that pass the filters, and had their rank at the revision. */
static bool current_add(const struct order *order, struct order_query *query)
{
    const struct kv_range *search = query->search;
    const bool is_create = order->target == KV_SORT_CREATE;
    const int64_t min = is_create ? search->min_create_revision : search->min_mod_revision;
    const int64_t max = is_create ? search->max_create_revision : search->max_mod_revision;

    if (max < 0) {
        return true;
    }
    const size_t from = min > 0 ? ranks_upto(order, (uint64_t)min - 1) : 0;
    size_t to = ranks_upto(order, max > 0 && (uint64_t)max < query->revision ? (uint64_t)max
                                                                             : query->revision);
    if (search->sort_order != KV_SORT_DESCEND) {
        return run_add(order, query, from, to);
    }
    /* Even in descending order, keys of the same rank are ascending. */
    while (to > from && query->rows.n <= (size_t)search->limit) {
        const size_t first = ranks_upto(order, order->by_rank.items[to - 1]->rank - 1);
        if (!run_add(order, query, first, to)) {
            return false;
        }
        to = first;
    }
    return true;
}

static enum order_result order_ask(struct order *order, struct order_query *query)
{
    if (query->revision < order->oldest) {
        return ORDER_UNKNOWN;
    }
    if (!order->is_complete) {
        return clock_now_ms() - order->used_ms < IDLE_MS ? ORDER_BUILDING : ORDER_UNKNOWN;
    }
    order->used_ms = clock_now_ms();
    if (query->revision > order->revision) {
        query->known_upto = order->revision;
        if (order->asked_upto >= query->revision) {
            return ORDER_UPDATING;
        }
        order->asked_upto = query->applied;
        return ORDER_BEHIND;
    }
    if (!current_add(order, query)) {
        return ORDER_NO_MEMORY;
    }
    query->count = ranks_upto(order, query->revision);
    for (size_t i = order->gone.n; i > 0 && order->gone.items[i - 1]->gone_at > query->revision;
         i--) {
        const struct ranked_key *key = order->gone.items[i - 1];
        if (key->rank > query->revision) {
            continue;
        }
        query->count++;
        if (!row_add(query, key)) {
            return ORDER_NO_MEMORY;
        }
    }
    return ORDER_FOUND;
}

enum order_result order_cache_find(struct order_cache *cache, struct order_query *query)
{
    enum order_result result = ORDER_UNKNOWN;

    assert(order_cache_serves(query->search));
    pthread_mutex_lock(&cache->mutex);
    struct order **place = order_find(cache, query->span, query->search->sort_target);
    if (place != NULL) {
        result = order_ask(*place, query);
    }
    pthread_mutex_unlock(&cache->mutex);
    return result;
}
