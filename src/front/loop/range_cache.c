/* Caches the encoded results of list requests; range_cache.h describes the policy. Terms in this
 * file:
 *
 * - A "question" is the encoded request, and the cache key. An "entry" holds its result.
 * - A "share" is the eviction queue of one client's entries. Entries that were used only once are
 *   in a common queue instead, `probation`.
 * - A "ghost" is a small record of the recent uses of a question that is not cached. It lets the
 *   cache recognize a repeated request.
 * - The "loan" is memory borrowed from the hot tier.
 *
 * A hit takes only the lock of its bucket. It updates the entry's counters but moves nothing;
 * eviction reorders the queues later.
 *
 * Lock order: turn_mutex, mutex, and then a bucket's lock or tracked_mutex. Changing a bucket's
 * chain needs both `mutex` and the bucket's lock. The thread that applies writes takes only
 * tracked_mutex.
 */
#include "front/loop/range_cache.h"

#include "base/container.h"
#include "base/number.h"
#include "core/kv/kv.h"
#include "core/watch/ranges.h"
#include "tiers/lists.h"

#include <h2o/linklist.h>
#include <pthread.h>
#include <stdlib.h>
#include <xxhash.h>

#define BUDGET_PART 8
#define LOCKS       64
/* New entries must leave 1/HEADROOM_PART of the capacity free for compressed copies of results,
 * which are added later. Otherwise each copy would evict entries, and the next new entry could take
 * the freed space without competing with them. */
#define HEADROOM_PART 32
/* The number of eviction queues. A client is assigned to one by its hash. */
#define SHARES 256
/* The table has BUCKETS_MIN buckets, plus one for each BUCKET_ROOM_BYTES of capacity. Capacity
 * beyond DENSE_ROOM_BYTES counts only by 1/SPARSE_PART: it is seldom used, but a few thousand
 * entries touch all pages of the table. */
#define BUCKET_ROOM_BYTES (16u << 10)
#define BUCKETS_MIN       1024
#define DENSE_ROOM_BYTES  (256u << 20)
#define SPARSE_PART       8
/* The capacity also limits the number of entries, because one write may invalidate all of them. */
#define ENTRY_ROOM_BYTES (16u << 10)
#define ENTRIES_MIN      32768
#define GHOST_WAYS       7
#define USES_MAX         4
/* After this time without use, an entry may be evicted in favour of any client. An entry that was
 * used only once is dropped. */
#define IDLE_MS   30000
#define EXPIRY_MS 300000
#define TICK_MS   100
/* sweep() drops unused entries from a part of the hash table every TICK_MS. It covers the whole
 * table in this many calls. */
#define SWEEP_TICKS 64
/* After requests have run short of memory, the cache takes nothing from the requests' memory budget
 * for this time. */
#define PRESSED_MS      2000
#define LOAN_STEP_BYTES (256u << 10)
/* The maximum number of entries that are evicted in one attempt to make room in the cache. */
#define STEPS_MAX 4096

struct share {
    h2o_linklist_t entries; /* The next candidate for eviction comes first */
    size_t bytes, n_ghosts;
};

struct cached_range {
    h2o_linklist_t link; /* Link in share->entries */
    struct share *share;
    struct range range; /* The key range; registered in cache->tracked until the entry is stale */
    struct cached_range *next, *next_stale;
    uint64_t hash;
    _Atomic uint64_t used_ms;
    atomic_uint uses;
    atomic_bool is_stale;
    uint8_t client;
    size_t bytes;
    /* The cached result. blob_park() keeps its reference-counted buffers (blobs) alive, and
     * page.next is from malloc. */
    struct kv_page page;
    struct blob *deflated;
    size_t question_len;
    char question[]; /* The cache key, followed by the bounds of the range */
};

/* Remembers the recent uses of a request whose result is not cached. */
struct ghost {
    uint32_t used_ms;
    uint16_t tag;
    uint8_t client, uses; /* The slot is free if `uses` is 0 */
};

struct bucket {
    struct cached_range *first;
    struct ghost ghosts[GHOST_WAYS];
};

struct range_cache {
    struct tiers *tiers;
    struct budget *budget;
    uint64_t seed;
    struct bucket *buckets;
    size_t n_buckets;
    struct {
        alignas(64) pthread_mutex_t mutex;
    } locks[LOCKS];

    pthread_mutex_t tracked_mutex;
    struct ranges tracked;
    _Atomic size_t n_tracked;

    pthread_mutex_t mutex;
    struct share shares[SHARES];
    struct share probation; /* Entries that were admitted on their first use */
    size_t n, hand, swept;
    size_t budget_room, loan_room;
    _Atomic size_t bytes, budget_bytes;

    pthread_mutex_t turn_mutex;
    _Atomic size_t loan_bytes;
    _Atomic uint64_t tick_ms;
    uint64_t pressed_until_ms;
};

/* ---- Marking entries as stale when their keys change ---- */

static void stale_collect(void *context, struct range *range)
{
    struct cached_range **first = context;
    struct cached_range *entry = container_of(range, struct cached_range, range);

    entry->next_stale = *first;
    *first = entry;
}

static void stale_mark(struct range_cache *cache, struct cached_range *entry)
{
    if (!atomic_exchange(&entry->is_stale, true)) {
        ranges_remove(&cache->tracked, &entry->range);
        cache->n_tracked--;
    }
}

static void key_changed(void *context, const void *key, size_t key_len)
{
    struct range_cache *cache = context;
    struct cached_range *entry = NULL;

    if (cache->n_tracked == 0) {
        return;
    }
    pthread_mutex_lock(&cache->tracked_mutex);
    ranges_visit(&cache->tracked, key, key_len, stale_collect, &entry);
    for (; entry != NULL; entry = entry->next_stale) {
        stale_mark(cache, entry);
    }
    pthread_mutex_unlock(&cache->tracked_mutex);
}

struct cached_range *range_cache_begin(struct range_cache *cache, uint64_t hash,
                                       const struct kv_call *call, uint64_t client)
{
    const struct kv_bytes question = call->question, from = call->span.from, to = call->span.to;
    const size_t bytes = sizeof(struct cached_range) + question.n + from.n + to.n;
    struct cached_range *entry = malloc(bytes);

    if (entry == NULL) {
        return NULL;
    }
    *entry = (struct cached_range){
        .hash = hash, .client = client % SHARES, .bytes = bytes, .question_len = question.n};
    const struct kv_span bounds =
        span_copy(&call->span, mempcpy(entry->question, question.at, question.n));
    entry->range.keys = (struct range_keys){(const unsigned char *)bounds.from.at,
                                            (const unsigned char *)bounds.to.at, from.n, to.n};
    pthread_mutex_lock(&cache->tracked_mutex);
    ranges_add(&cache->tracked, &entry->range);
    cache->n_tracked++;
    pthread_mutex_unlock(&cache->tracked_mutex);
    return entry;
}

void range_cache_cancel(struct range_cache *cache, struct cached_range *entry)
{
    if (entry != NULL) {
        pthread_mutex_lock(&cache->tracked_mutex);
        stale_mark(cache, entry);
        pthread_mutex_unlock(&cache->tracked_mutex);
        free((void *)(uintptr_t)entry->page.next.at);
        free(entry);
    }
}

/* ---- Looking entries up in the hash table ---- */

uint64_t range_cache_hash(const struct range_cache *cache, struct kv_bytes question)
{
    return XXH3_64bits_withSeed(question.at, question.n, cache->seed);
}

static pthread_mutex_t *lock_of(struct range_cache *cache, uint64_t hash)
{
    return &cache->locks[hash % cache->n_buckets % LOCKS].mutex;
}

/* Returns the link that points to the entry with this hash, or the NULL link at the end of its
 * chain. The table has at most one entry for each hash. */
static struct cached_range **place_of(const struct range_cache *cache, uint64_t hash)
{
    struct cached_range **place = &cache->buckets[hash % cache->n_buckets].first;

    while (*place != NULL && (*place)->hash != hash) {
        place = &(*place)->next;
    }
    return place;
}

bool range_cache_get(struct range_cache *cache, uint64_t hash, struct kv_call *call,
                     uint64_t now_ms, struct kv_page *ret_page)
{
    /* Read the revision before is_stale: an entry that is still fresh then is valid at this
     * revision. */
    const uint64_t applied = tiers_revision_applied(cache->tiers);
    const char *next = NULL;

    pthread_mutex_lock(lock_of(cache, hash));
    struct cached_range *entry = *place_of(cache, hash);
    if (entry != NULL && !entry->is_stale &&
        kv_bytes_compare((struct kv_bytes){entry->question, entry->question_len}, call->question) ==
            0 &&
        blob_has_room(entry->page.blob, &call->account) &&
        (next = arena_copy(&call->arena, entry->page.next.at, entry->page.next.n)) != NULL) {
        *ret_page = entry->page;
        ret_page->next.at = next;
        ret_page->revision = number_max(ret_page->revision, applied);
        blob_retain(ret_page->blob);
        blob_retain(ret_page->keys);
        entry->used_ms = now_ms;
        entry->uses += entry->uses < USES_MAX && !call->peeks;
    }
    pthread_mutex_unlock(lock_of(cache, hash));
    return next != NULL;
}

/* ---- Ghosts: requests that are not cached ---- */

/* Returns the time since `used_ms`. Clamps it to 0, because another loop may have stored a slightly
 * later time. */
static uint64_t age_ms(uint64_t used_ms, uint64_t now_ms)
{
    const int32_t age = (int32_t)(uint32_t)(now_ms - used_ms);

    return age > 0 ? (uint64_t)age : 0;
}

static struct ghost ghost_clear(struct range_cache *cache, struct ghost *ghost)
{
    const struct ghost was = *ghost;

    cache->shares[was.client].n_ghosts -= was.uses > 0;
    ghost->uses = 0;
    return was;
}

static struct ghost ghost_take(struct range_cache *cache, uint64_t hash, uint64_t now_ms)
{
    struct ghost *ghosts = cache->buckets[hash % cache->n_buckets].ghosts;

    for (struct ghost *ghost = ghosts; ghost < ghosts + GHOST_WAYS; ghost++) {
        if (age_ms(ghost->used_ms, now_ms) >= EXPIRY_MS) {
            ghost_clear(cache, ghost);
        } else if (ghost->uses > 0 && ghost->tag == hash >> 48) {
            return ghost_clear(cache, ghost);
        }
    }
    return (struct ghost){0};
}

/* Records a ghost for an entry that is dropped or not admitted. In a full bucket it replaces a
 * ghost of the client that has the most ghosts. So a client that scans many ranges mostly displaces
 * its own ghosts. */
static void ghost_add(struct range_cache *cache, const struct cached_range *entry)
{
    struct ghost *ghosts = cache->buckets[entry->hash % cache->n_buckets].ghosts, *chosen = ghosts;

    for (size_t i = 0, most = 0; i < GHOST_WAYS; i++) {
        struct ghost *ghost = &ghosts[(entry->range.priority / 2 + i) % GHOST_WAYS];
        const size_t n = ghost->uses > 0 ? cache->shares[ghost->client].n_ghosts : SIZE_MAX;
        if (n > most) {
            most = n;
            chosen = ghost;
        }
    }
    ghost_clear(cache, chosen);
    *chosen = (struct ghost){(uint32_t)entry->used_ms, (uint16_t)(entry->hash >> 48), entry->client,
                             (uint8_t)entry->uses};
    cache->shares[entry->client].n_ghosts++;
}

/* ---- Eviction ---- */

/* Moves the entry to the end of `share`. If `share` is NULL, only removes it from its current
 * share. */
static void entry_move(struct cached_range *entry, struct share *share)
{
    if (entry->share != NULL) {
        entry->share->bytes -= entry->bytes;
        h2o_linklist_unlink(&entry->link);
    }
    entry->share = share;
    if (share != NULL) {
        share->bytes += entry->bytes;
        h2o_linklist_insert(&share->entries, &entry->link);
    }
}

static void entry_drop(struct range_cache *cache, struct cached_range *entry)
{
    pthread_mutex_lock(lock_of(cache, entry->hash));
    *place_of(cache, entry->hash) = entry->next;
    pthread_mutex_unlock(lock_of(cache, entry->hash));
    entry_move(entry, NULL);
    cache->bytes -= entry->bytes;
    cache->n--;
    ghost_add(cache, entry);
    if (entry->deflated != NULL) {
        /* Restore the uncompressed blob's reference to its compressed copy, which
         * range_cache_deflated() released. */
        blob_unpark(blob_retain(entry->deflated));
    }
    blob_unpark(entry->page.blob);
    blob_unpark(entry->page.keys);
    range_cache_cancel(cache, entry);
}

static struct cached_range *first_of(const struct share *share)
{
    return share->bytes > 0 ? container_of(share->entries.next, struct cached_range, link) : NULL;
}

/* Returns the oldest entry that was used only once, or NULL. Older entries that were used again
 * move from `probation` to their client's share. */
static struct cached_range *probation_first(struct range_cache *cache)
{
    struct cached_range *entry;

    while ((entry = first_of(&cache->probation)) != NULL && entry->uses > 1) {
        entry_move(entry, &cache->shares[entry->client]);
    }
    return entry;
}

/* Returns the largest share if it holds more than `bytes`, and otherwise `share`. */
static struct share *share_largest(struct range_cache *cache, struct share *share, size_t bytes)
{
    for (struct share *other = cache->shares; other < cache->shares + SHARES; other++) {
        if (other->bytes > bytes) {
            share = other;
            bytes = other->bytes;
        }
    }
    return share;
}

/* Examines the first entry of the next non-empty share, in round-robin order. Returns the entry if
 * it has been unused for IDLE_MS, and otherwise NULL. */
static struct cached_range *idle_find(struct range_cache *cache, uint64_t now_ms)
{
    struct cached_range *entry = NULL;

    for (size_t i = 0; i < SHARES && entry == NULL; i++) {
        entry = first_of(&cache->shares[++cache->hand % SHARES]);
    }
    if (entry != NULL && age_ms(entry->used_ms, now_ms) < IDLE_MS) {
        entry_move(entry, entry->share);
        return NULL;
    }
    cache->hand--; /* Visit this share again, since it may have more idle entries */
    return entry;
}

/* Chooses an entry to evict for the new `entry`, or returns NULL if the new entry is not worth an
 * eviction. Prefers an entry that was used once, then an idle entry, then an entry of the largest
 * share. `interval_ms` is the time between the last two uses of the new entry. */
static struct cached_range *victim_choose(struct range_cache *cache,
                                          const struct cached_range *entry, uint64_t interval_ms)
{
    struct cached_range *victim = probation_first(cache);
    struct share *own = &cache->shares[entry->client];
    const size_t own_bytes = own->bytes + entry->bytes;

    if (victim != NULL) {
        return victim;
    }
    if ((victim = idle_find(cache, entry->used_ms)) == NULL &&
        (victim = first_of(share_largest(cache, own, own_bytes))) == NULL) {
        return NULL;
    }
    const bool is_better = age_ms(victim->used_ms, entry->used_ms) * victim->bytes >
                           2 * (interval_ms + 1) * entry->bytes;
    const bool is_fairer = victim->share->bytes > own_bytes + own_bytes / 4 + victim->bytes;
    entry_move(victim, victim->share);
    return victim->is_stale || (entry->uses >= victim->uses && (is_better || is_fairer)) ? victim
                                                                                         : NULL;
}

static bool room_make(struct range_cache *cache, const struct cached_range *entry,
                      uint64_t interval_ms)
{
    const size_t all = cache->budget_room + (entry->uses > 1 ? cache->loan_room : 0);
    const size_t room = all - all / HEADROOM_PART;

    for (size_t steps = 0;
         cache->bytes + entry->bytes > room || cache->n >= ENTRIES_MIN + room / ENTRY_ROOM_BYTES;
         steps++) {
        if (entry->uses <= 1 || entry->bytes > room || steps >= STEPS_MAX) {
            return false;
        }
        struct cached_range *victim = victim_choose(cache, entry, interval_ms);
        if (victim == NULL) {
            return false;
        }
        entry_drop(cache, victim);
    }
    return true;
}

/* Evicts up to STEPS_MAX entries while the cache is too large, updates its charge to the budget,
 * and unlocks cache->mutex. */
static void settle_unlock(struct range_cache *cache)
{
    for (size_t steps = 0; steps < STEPS_MAX && cache->bytes > cache->budget_room; steps++) {
        struct cached_range *victim = probation_first(cache);
        if (victim == NULL && cache->bytes <= cache->budget_room + cache->loan_room) {
            break;
        }
        entry_drop(cache,
                   victim != NULL ? victim : first_of(share_largest(cache, cache->shares, 0)));
    }
    const size_t bytes = number_min(cache->bytes, cache->budget_room), was = cache->budget_bytes;
    if (bytes > was) {
        budget_force(cache->budget, bytes - was);
    } else if (bytes < was) {
        budget_give(cache->budget, was - bytes);
    }
    cache->budget_bytes = bytes;
    pthread_mutex_unlock(&cache->mutex);
}

/* ---- Adding new results to the cache ---- */

/* Stores the page in the entry, and adds the entry to the table. Returns false if out of memory. */
static bool entry_insert(struct range_cache *cache, struct cached_range *entry,
                         const struct kv_page *page)
{
    char *next = malloc(page->next.n + 1);

    if (next == NULL) {
        return false;
    }
    entry->page = *page;
    memcpy(next, page->next.n > 0 ? page->next.at : "", page->next.n);
    entry->page.next.at = next;
    page->blob->cache_hash = entry->hash;
    blob_park(page->blob);
    blob_park(page->keys);
    entry_move(entry, entry->uses > 1 ? &cache->shares[entry->client] : &cache->probation);
    cache->bytes += entry->bytes;
    cache->n++;
    pthread_mutex_lock(lock_of(cache, entry->hash));
    *place_of(cache, entry->hash) = entry;
    pthread_mutex_unlock(lock_of(cache, entry->hash));
    return true;
}

void range_cache_put(struct range_cache *cache, struct cached_range *entry,
                     const struct kv_call *call, uint64_t now_ms)
{
    const struct kv_page *page = &call->page;

    if (!page->is_exact || page->blob->bytes > budget_max(cache->budget) / BUDGET_PART / 2) {
        range_cache_cancel(cache, entry);
        return;
    }
    entry->bytes += blob_memory_bytes(page->blob) + blob_memory_bytes(page->keys) + page->next.n;
    pthread_mutex_lock(&cache->mutex);
    struct cached_range *former = *place_of(cache, entry->hash);
    if (former == NULL || former->is_stale) {
        if (former != NULL) {
            entry_drop(cache, former);
        }
        const struct ghost ghost = ghost_take(cache, entry->hash, now_ms);
        entry->uses = ghost.uses + (ghost.uses == 0 || (ghost.uses < USES_MAX && !call->peeks));
        entry->used_ms = now_ms;
        if (!entry->is_stale && room_make(cache, entry, age_ms(ghost.used_ms, now_ms)) &&
            entry_insert(cache, entry, page)) {
            entry = NULL;
        } else {
            ghost_add(cache, entry);
        }
    }
    settle_unlock(cache);
    range_cache_cancel(cache, entry);
}

void range_cache_deflated(struct range_cache *cache, const struct blob *blob)
{
    pthread_mutex_lock(&cache->mutex);
    struct cached_range *entry = *place_of(cache, blob->cache_hash);
    if (entry != NULL && entry->page.blob == blob) {
        const size_t bytes = blob_memory_bytes(blob->deflated);
        entry->deflated = blob->deflated;
        entry->bytes += bytes;
        entry->share->bytes += bytes;
        cache->bytes += bytes;
        blob_park(entry->deflated);
        /* Release the uncompressed blob's reference to the compressed copy. While no response uses
         * the copy, its memory then counts only for the cache, and not for the requests' budget
         * too. */
        blob_release(entry->deflated);
    }
    settle_unlock(cache);
}

/* ---- Periodically dropping unused entries, and adjusting the capacity ---- */

static void sweep(struct range_cache *cache, uint64_t now_ms)
{
    for (size_t i = 0; i < cache->n_buckets / SWEEP_TICKS && cache->n > 0; i++) {
        struct cached_range *next = cache->buckets[cache->swept++ % cache->n_buckets].first;
        for (struct cached_range *entry; (entry = next) != NULL;) {
            next = entry->next;
            if (entry->is_stale ||
                age_ms(entry->used_ms, now_ms) >= (entry->uses > 1 ? EXPIRY_MS : IDLE_MS)) {
                entry_drop(cache, entry);
            }
        }
    }
}

void range_cache_turn(struct range_cache *cache, uint64_t now_ms)
{
    const struct budget *budget = cache->budget;
    const bool is_due = now_ms >= cache->tick_ms;
    const bool is_pressed =
        (is_due || cache->budget_bytes > 0) &&
        (budget_wanted(budget) > 0 || budget_used(budget) > budget_request_max(budget));

    if (!(is_due || is_pressed || cache->bytes > cache->budget_bytes + cache->loan_bytes) ||
        pthread_mutex_trylock(&cache->turn_mutex) != 0) {
        return;
    }
    const size_t table_bytes = cache->n_buckets * sizeof(struct bucket);
    const size_t loan_max = tiers_hot_loan_max(cache->tiers);
    cache->pressed_until_ms = is_pressed ? now_ms + PRESSED_MS : cache->pressed_until_ms;
    pthread_mutex_lock(&cache->mutex);
    cache->budget_room = now_ms < cache->pressed_until_ms ? 0 : budget_max(budget) / BUDGET_PART;
    cache->loan_room = loan_max - number_min(loan_max, table_bytes + LOAN_STEP_BYTES);
    if (is_due) {
        cache->tick_ms = now_ms + TICK_MS;
        sweep(cache, now_ms);
    }
    settle_unlock(cache);

    const size_t bytes = cache->bytes, owed = bytes - number_min(bytes, cache->budget_room);
    const size_t loan = (owed + LOAN_STEP_BYTES - 1) / LOAN_STEP_BYTES * LOAN_STEP_BYTES;
    if (atomic_exchange(&cache->loan_bytes, loan) != loan) {
        tiers_hot_loan_set(cache->tiers, loan > 0 ? loan + table_bytes : 0);
    }
    pthread_mutex_unlock(&cache->turn_mutex);
}

size_t range_cache_bytes(const struct range_cache *cache)
{
    return cache->bytes;
}

size_t range_cache_budget_bytes(const struct range_cache *cache)
{
    return cache->budget_bytes;
}

/* ---- Creating and freeing the cache ---- */

struct range_cache *range_cache_new(struct tiers *tiers, struct budget *budget)
{
    const size_t room = budget_max(budget) / BUDGET_PART + tiers_hot_loan_max(tiers);
    const size_t dense = number_min(room, DENSE_ROOM_BYTES);
    const size_t n_buckets =
        BUCKETS_MIN + (dense + (room - dense) / SPARSE_PART) / BUCKET_ROOM_BYTES;
    struct range_cache *cache = aligned_alloc(alignof(struct range_cache), sizeof(*cache));
    if (cache == NULL) {
        return NULL;
    }
    struct bucket *buckets = calloc(n_buckets, sizeof(*buckets));
    if (buckets == NULL) {
        free(cache);
        return NULL;
    }
    *cache = (struct range_cache){.tiers = tiers,
                                  .budget = budget,
                                  .seed = kv_lease_id_new(),
                                  .buckets = buckets,
                                  .n_buckets = n_buckets,
                                  .tracked_mutex = PTHREAD_MUTEX_INITIALIZER,
                                  .mutex = PTHREAD_MUTEX_INITIALIZER,
                                  .turn_mutex = PTHREAD_MUTEX_INITIALIZER};
    for (size_t i = 0; i < LOCKS; i++) {
        cache->locks[i].mutex = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    }
    for (size_t i = 0; i < SHARES; i++) {
        h2o_linklist_init_anchor(&cache->shares[i].entries);
    }
    h2o_linklist_init_anchor(&cache->probation.entries);
    range_cache_turn(cache, 0);
    tiers_observe_keys(tiers, key_changed, cache);
    return cache;
}

void range_cache_free(struct range_cache *cache)
{
    if (cache == NULL) {
        return;
    }
    tiers_observe_keys(cache->tiers, NULL, NULL);
    cache->budget_room = cache->loan_room = 0;
    while (cache->n > 0) {
        pthread_mutex_lock(&cache->mutex);
        settle_unlock(cache);
    }
    tiers_hot_loan_set(cache->tiers, 0);
    free(cache->buckets);
    free(cache);
}
