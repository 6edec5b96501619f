/* Reads the index on other threads ahead of the applier, the one thread that changes keys: see
 * tiers/preload.h.
 *
 * 1. Each key or range that the applier announces becomes an *item*.
 * 2. tiers_preload_run starts a *run*. The applier itself looks up the keys whose pages are in
 *    memory. If the index does not fit into memory, it stops at the first missing page.
 * 3. A pool of threads reads the other keys, and all ranges. The pool is separate from the readers'
 *    pool, so neither their load nor the cold disk holds up writes.
 *
 * An item has the version that its key had when the run began. The key was not in the hot tier
 * then, so its last change was durable, and a thread finds that version in any later snapshot. A
 * write of the key makes the item stale. Flushes and moves between tiers do not change the version.
 *
 * If the index is larger than memory, each write should read it only once. So an item also keeps
 * the facts that the flush needs, and a short value if an observer of replaced versions wants it.
 * Most pages then need not enter the page cache.
 *
 * Failures: the item stays unknown. The applier repeats the look-up, and gets the error itself.
 */
#include "engine/engine.h"

#include "base/array.h"
#include "base/container.h"
#include "base/key.h"
#include "base/number.h"
#include "reader/pool.h"
#include "reader/private.h"
#include "warm/batch.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define ITEMS_MAX      (1u << 17)
#define KEY_BYTES_MAX  (16u << 20)
#define RANGE_KEYS_MAX (1u << 18)
#define ITEMS_FIRST    64
/* tiers_preload_clear frees the arrays if they have grown beyond this many items. */
#define ITEMS_KEPT_MAX 1024
/* While the index seems to be in memory, one announced key out of this many is used to test whether
 * its index pages really are. */
#define SAMPLE_KEYS 64
/* The program can register callbacks that get a key's old value when a write replaces it. This
 * limits the memory of the old values that one preload holds for these callbacks. */
#define RECORDS_BYTES_MAX (8u << 20)
/* Keys are spread over at least this many threads, since each thread reads the pages of large
 * values one by one. */
#define JOBS_MIN 4
/* While the index is larger than memory, one batch in this many puts a page into the page cache. That
 * costs several times as much as reading it, but lets the cache follow the keys in use. */
#define CACHING_BATCHES 4

struct item {
    uint64_t hash;
    /* The key's version, valid once `is_known` is set. The item owns current.record and
     * current.packed. */
    struct engine_current current;
    /* Offset of the key in `keys`. For a range, the upper bound follows the lower bound there. */
    uint32_t key_at;
    uint32_t range_keys_max; /* Limit on the keys of a range; 0 if the item is a single key */
    uint16_t key_len, to_len;
    uint8_t space;
    bool is_stale;
    atomic_bool is_known;
};

struct job {
    struct reader_job job;
    struct tiers_preload *preload;
};

struct tiers_preload {
    struct tiers *tiers;
    struct tiers_preload *next; /* Next preload in the list tiers->preloads */
    struct item *items;
    size_t n, capacity;
    /* Hash table of the keys, with 2 * `capacity` slots. A slot holds an item's index + 1, or 0 if
     * it is free. */
    uint32_t *slots;
    unsigned char *keys;
    size_t key_bytes, key_bytes_capacity;
    /* Number of items added since the last run that the pool's threads must read. */
    size_t n_unknown;
    /* Number of items, from the start of `items`, that earlier runs have taken up. */
    size_t n_started;
    bool has_missed; /* An index page was not in memory, and the index is too large to fit there. */
    bool has_ranges;
    unsigned sample_turn;
    struct warm_residency residency;

    /* The fields below are shared with the pool's threads. While those threads run, the arrays
     * above must not be reallocated. */
    /* The program's callbacks want a replaced value if it was written at or before this
     * revision. */
    uint64_t replaced_max;
    bool wants_packed; /* Those callbacks take a compressed value as it is */
    size_t taken_at_once;
    _Atomic uint64_t records_bytes;
    atomic_size_t taken;         /* Index of the next item that a thread will take */
    _Atomic uint64_t range_keys; /* Number of keys that the ranges have yielded in this run */
    _Atomic uint64_t progress;
    atomic_uint n_running;
    atomic_bool is_closing;
    /* Held while a job ends, so that tiers_preload_close can wait for the jobs. */
    pthread_mutex_t mutex;
    pthread_cond_t ended;
    struct job jobs[ENGINE_PRELOAD_THREADS];
};

/* ---- The table of announced keys and ranges ---- */

/* The slot that has the key, or the free one where it belongs. */
static uint32_t *slot_find(const struct tiers_preload *preload, uint64_t hash,
                           enum tiers_space space, const void *key, size_t key_len)
{
    const size_t mask = 2 * preload->capacity - 1;
    size_t at = hash & mask;
    for (; preload->slots[at] != 0; at = (at + 1) & mask) {
        const struct item *item = &preload->items[preload->slots[at] - 1];
        if (item->hash == hash && item->space == space && item->key_len == key_len &&
            memcmp(preload->keys + item->key_at, key, key_len) == 0) {
            break;
        }
    }
    return &preload->slots[at];
}

static struct item *item_find(const struct tiers_preload *preload, uint64_t hash,
                              enum tiers_space space, const void *key, size_t key_len)
{
    const uint32_t place = preload->n > 0 ? *slot_find(preload, hash, space, key, key_len) : 0;
    return place != 0 ? &preload->items[place - 1] : NULL;
}

static void item_index(struct tiers_preload *preload, size_t i)
{
    const struct item *item = &preload->items[i];
    if (item->range_keys_max == 0) {
        *slot_find(preload, item->hash, item->space, preload->keys + item->key_at, item->key_len) =
            (uint32_t)i + 1;
    }
}

static bool items_grow(struct tiers_preload *preload)
{
    const size_t capacity = preload->capacity > 0 ? 2 * preload->capacity : ITEMS_FIRST;
    uint32_t *slots = calloc(2 * capacity, sizeof(*slots));
    if (slots == NULL || !array_resize(&preload->items, capacity)) {
        free(slots);
        return false;
    }
    free(preload->slots);
    preload->slots = slots;
    preload->capacity = capacity;
    for (size_t i = 0; i < preload->n; i++) {
        item_index(preload, i);
    }
    return true;
}

/* Appends an item, with copies of its key and of a range's upper bound. Returns NULL if the preload
 * is full or memory runs out. */
static struct item *item_add(struct tiers_preload *preload, enum tiers_space space, const void *key,
                             size_t key_len, const void *to, size_t to_len)
{
    assert(atomic_load(&preload->n_running) == 0);
    if (preload->n == ITEMS_MAX || preload->key_bytes >= KEY_BYTES_MAX ||
        (preload->n == preload->capacity && !items_grow(preload)) ||
        !array_reserve(&preload->keys, &preload->key_bytes_capacity,
                       preload->key_bytes + key_len + to_len + 1)) {
        return NULL;
    }
    struct item *item = &preload->items[preload->n++];
    preload->tiers->n_preloaded++;
    *item = (struct item){.key_at = (uint32_t)preload->key_bytes,
                          .key_len = (uint16_t)key_len,
                          .to_len = (uint16_t)to_len,
                          .space = (uint8_t)space};
    if (key_len > 0) {
        memcpy(preload->keys + item->key_at, key, key_len);
    }
    if (to_len > 0) {
        memcpy(preload->keys + item->key_at + key_len, to, to_len);
    }
    preload->key_bytes += key_len + to_len;
    return item;
}

bool engine_preloaded(const struct tiers *tiers, uint64_t hash, enum tiers_space space,
                      const void *key, size_t key_len, struct engine_current *ret_current)
{
    for (const struct tiers_preload *at = tiers->preloads; at != NULL; at = at->next) {
        const struct item *item = item_find(at, hash, space, key, key_len);
        if (item != NULL && !item->is_stale && atomic_load(&item->is_known)) {
            *ret_current = item->current;
            return true;
        }
    }
    return false;
}

void engine_preloaded_written(struct tiers *tiers, uint64_t hash, const struct tiers_record *record)
{
    for (const struct tiers_preload *at = tiers->preloads; at != NULL; at = at->next) {
        struct item *item =
            item_find(at, hash, record->space, tiers_record_key(record), record->key_len);
        if (item != NULL) {
            item->is_stale = true;
        }
    }
}

/* ---- Reading, on any thread ---- */

/* Copies the found version into `current`, for the observers of replaced versions. Does nothing if
 * no observer wants it, RECORDS_BYTES_MAX is reached, or the value is not short and warm. */
static void version_keep(struct tiers_preload *preload, struct warm_read *snapshot,
                         const struct reader_query *query, const struct warm_item *found,
                         struct engine_current *current)
{
    if (query->space != TIERS_SPACE_USER || found->meta.mod_revision > preload->replaced_max ||
        preload->records_bytes >= RECORDS_BYTES_MAX) {
        return;
    }
    if (preload->wants_packed) {
        current->packed = engine_short_packed(snapshot, found);
    }
    if (current->packed != NULL) {
        preload->records_bytes += sizeof(*current->packed) + current->packed->frame_len;
        return;
    }
    current->record = engine_short_record(snapshot, query->key, query->key_len, found);
    if (current->record != NULL) {
        preload->records_bytes += current->record->charge;
    }
}

static void key_read(struct tiers_preload *preload, struct warm_read *snapshot, struct item *item)
{
    const struct reader_query query = {
        .space = item->space, .key = preload->keys + item->key_at, .key_len = item->key_len};
    struct warm_item found;
    struct record_former former;
    const int error =
        warm_get_former(snapshot, query.space, query.key, query.key_len, &found, &former);
    if (error == 0) {
        item->current = engine_current_of(&found);
        /* Keep only a value that is stored inline. A large value has pages of its own, for which
         * the applier must not wait. */
        if (former.kind == RECORD_FORMER_INLINE) {
            version_keep(preload, snapshot, &query, &found, &item->current);
        }
    }
    item->current.former = former;
    atomic_store(&item->is_known, error == 0 || error == TIERS_NOT_FOUND);
}

static bool is_past(const struct item *item, const void *to, const void *key, size_t key_len)
{
    return item->to_len > 0 && key_compare(key, key_len, to, item->to_len) >= 0;
}

/* Brings into memory the pages that tiers_scan will visit for a range. For system keys this
 * includes the pages of the values, because the applier reads those, too. */
static void range_read(struct tiers_preload *preload, struct warm_read *snapshot,
                       const struct item *item)
{
    const unsigned char *from = preload->keys + item->key_at;
    const void *key = item->key_len > 0 ? from : NULL;
    size_t key_len = item->key_len;
    struct warm_item found;
    bool is_found = key_len > 0 && warm_get(snapshot, item->space, key, key_len, &found) == 0;
    for (uint32_t n = 0; n <= item->range_keys_max && !atomic_load(&preload->is_closing); n++) {
        if (is_found && item->space == TIERS_SPACE_SYSTEM) {
            warm_value_prefetch(&found);
        }
        is_found = warm_next(snapshot, item->space, key, key_len, &key, &key_len, &found) == 0;
        if (!is_found || is_past(item, from + item->key_len, key, key_len)) {
            break;
        }
        atomic_fetch_add(&preload->range_keys, 1);
        atomic_fetch_add(&preload->progress, 1);
    }
}

/* Searches the tree for all unknown user keys among `n` items together, so that their CPU cache
 * misses overlap. The tree of a large index is seldom in the CPU's caches. */
static void keys_locate(const struct tiers_preload *preload, struct warm_read *snapshot,
                        const struct item *items, size_t n)
{
    static_assert(WARM_DIRECT_PAGES_MAX <= TIERS_PREFETCH_MAX, "the items form one batch");
    struct tiers_key keys[WARM_DIRECT_PAGES_MAX];
    size_t n_keys = 0;
    for (const struct item *item = items; item < items + n; item++) {
        if (item->space == TIERS_SPACE_USER && item->range_keys_max == 0 &&
            !atomic_load(&item->is_known)) {
            keys[n_keys++] = (struct tiers_key){preload->keys + item->key_at, item->key_len};
        }
    }
    if (n_keys > 1) {
        warm_batch_locate(snapshot, keys, n_keys);
    }
}

/* Reads `n` items from the index. The missing pages of all keys are requested from the disk at
 * once. If the index is larger than memory, few of these pages enter the page cache. */
static void items_read(struct tiers_preload *preload, struct warm_read *snapshot,
                       struct item *items, size_t n)
{
    void *pages[WARM_DIRECT_PAGES_MAX];
    size_t n_pages = 0;
    keys_locate(preload, snapshot, items, n);
    for (size_t i = 0; i < n && n > 1; i++) {
        if (!atomic_load(&items[i].is_known)) {
            pages[n_pages] = warm_page_missing(snapshot, items[i].space,
                                               preload->keys + items[i].key_at, items[i].key_len);
            n_pages += pages[n_pages] != NULL;
        }
    }
    if (n_pages > 1) {
        const bool caches_one = items->hash % CACHING_BATCHES == 0;
        const size_t n_cached = residency_fits(&preload->tiers->residency) ? n_pages : caches_one;
        (void)warm_pages_fetch(snapshot, pages, n_pages, n_cached);
    }
    warm_batch_search(snapshot);
    for (struct item *item = items; item < items + n; item++) {
        if (item->range_keys_max == 0 && !atomic_load(&item->is_known)) {
            key_read(preload, snapshot, item);
        } else if (item->range_keys_max > 0 && atomic_load(&preload->range_keys) < RANGE_KEYS_MAX) {
            range_read(preload, snapshot, item);
        }
        atomic_fetch_add(&preload->progress, 1);
    }
}

/* Runs on a thread of the pool, and reads batches of items until none is left. The last job to end
 * calls on_ready. */
static void job_run(struct reader_job *job, struct warm_read *snapshot)
{
    struct tiers_preload *preload = container_of(job, struct job, job)->preload;
    const struct tiers_options *options = &preload->tiers->options;
    const size_t n = preload->taken_at_once;
    size_t i;
    while (!atomic_load(&preload->is_closing) &&
           (i = atomic_fetch_add(&preload->taken, n)) < preload->n) {
        const size_t end = number_min(i + n, preload->n);
        while (i < end && atomic_load(&preload->items[i].is_known)) {
            i++;
        }
        if (i < end && warm_read_begin(snapshot) == 0) {
            items_read(preload, snapshot, &preload->items[i], end - i);
            warm_read_end(snapshot);
        }
    }
    pthread_mutex_lock(&preload->mutex);
    if (atomic_fetch_sub(&preload->n_running, 1) == 1) {
        pthread_cond_signal(&preload->ended);
        if (options->on_ready != NULL && !atomic_load(&preload->is_closing)) {
            options->on_ready(options->context);
        }
    }
    pthread_mutex_unlock(&preload->mutex);
}

/* ---- The applier's functions ---- */

static bool snapshot_refresh(struct tiers_preload *preload)
{
    preload->residency.epoch = residency_epoch(&preload->tiers->residency);
    preload->residency.whole_blocks = residency_fits(&preload->tiers->residency);
    return warm_read_refresh(preload->tiers->apply_read) == 0;
}

static void snapshot_rest(struct tiers *tiers)
{
    if (!tiers->apply_group) {
        warm_read_rest(tiers->apply_read);
    }
}

static bool key_is_resident(struct tiers_preload *preload, enum tiers_space space, const void *key,
                            size_t key_len)
{
    const bool is_resident =
        warm_resident(preload->tiers->apply_read, &preload->residency, space, key, key_len);
    if (!is_resident) {
        residency_miss(&preload->tiers->residency);
    }
    return is_resident;
}

static void key_sample(struct tiers_preload *preload, enum tiers_space space, const void *key,
                       size_t key_len)
{
    if (snapshot_refresh(preload)) {
        (void)key_is_resident(preload, space, key, key_len);
    }
    snapshot_rest(preload->tiers);
}

/* Looks up the keys that need no disk read, and counts the other keys in n_unknown. `n` is at most
 * TIERS_PREFETCH_MAX. */
static void look_up_resident_keys(struct tiers_preload *preload, struct item *items, size_t n)
{
    struct tiers *tiers = preload->tiers;
    uint64_t hashes[TIERS_PREFETCH_MAX] = {0};
    struct tiers_key missing[TIERS_PREFETCH_MAX];
    size_t n_missing = 0;
    for (size_t i = 0; i < n; i++) {
        hashes[i] = items[i].hash;
    }
    hot_prefetch(tiers->hot, hashes, n);
    for (struct item *item = items; item < items + n; item++) {
        const struct tiers_key key = {preload->keys + item->key_at, item->key_len};
        if (item->range_keys_max > 0) {
            continue;
        }
        /* Copy the key's version from the hot tier now, because the key may be evicted before the
         * applier needs it. */
        if (engine_current_hot(tiers, item->hash, item->space, key.bytes, key.len,
                               &item->current)) {
            atomic_init(&item->is_known, true);
        } else if (item->space == TIERS_SPACE_USER) {
            missing[n_missing++] = key;
        }
    }
    if (n_missing > 1 && residency_fits(&tiers->residency) && snapshot_refresh(preload)) {
        warm_batch_run(tiers->apply_read, &preload->residency, missing, n_missing);
    }
    for (struct item *item = items; item < items + n; item++) {
        if (item->range_keys_max > 0 || atomic_load(&item->is_known)) {
            continue;
        }
        if (!preload->has_missed && snapshot_refresh(preload) &&
            key_is_resident(preload, item->space, preload->keys + item->key_at, item->key_len)) {
            key_read(preload, tiers->apply_read, item);
        } else {
            preload->has_missed = !residency_fits(&tiers->residency);
            preload->n_unknown++;
        }
    }
}

bool tiers_preload_is_needed(const struct tiers_preload *preload)
{
    return preload->n > 0 || !residency_assumed(&preload->tiers->residency);
}

bool tiers_preload_key(struct tiers_preload *preload, enum tiers_space space, const void *key,
                       size_t key_len)
{
    const bool is_needed = tiers_preload_is_needed(preload);
    if ((!is_needed && ++preload->sample_turn % SAMPLE_KEYS != 0) ||
        !engine_key_valid(space, key, key_len)) {
        return false;
    }
    const uint64_t hash = record_key_hash(space, key, key_len);
    if (!is_needed) {
        struct engine_current current;
        if (!engine_current_hot(preload->tiers, hash, space, key, key_len, &current)) {
            key_sample(preload, space, key, key_len);
        }
        return false;
    }
    if (item_find(preload, hash, space, key, key_len) != NULL) {
        return true;
    }
    struct item *item = item_add(preload, space, key, key_len, NULL, 0);
    if (item == NULL) {
        return false;
    }
    const struct observers *observers = &preload->tiers->observers;
    preload->replaced_max =
        observers->wants_formers ? UINT64_MAX : observers->replaced_revision_max;
    preload->wants_packed = observers_want_packed(observers);
    item->hash = hash;
    item_index(preload, preload->n - 1);
    return true;
}

bool tiers_preload_range(struct tiers_preload *preload, enum tiers_space space, const void *from,
                         size_t from_len, const void *to, size_t to_len, uint32_t keys_max)
{
    if ((space != TIERS_SPACE_USER && space != TIERS_SPACE_SYSTEM) || !engine_key_fits(from_len) ||
        !engine_key_fits(to_len) || keys_max == 0) {
        return false;
    }
    if (!tiers_preload_is_needed(preload)) {
        key_sample(preload, space, from_len > 0 ? from : "", from_len);
        return false;
    }
    struct item *item = item_add(preload, space, from, from_len, to, to_len);
    if (item == NULL) {
        return false;
    }
    item->range_keys_max = keys_max;
    preload->has_ranges = true;
    preload->n_unknown++;
    return true;
}

bool tiers_preload_run(struct tiers_preload *preload)
{
    for (size_t i = preload->n_started; i < preload->n; i += TIERS_PREFETCH_MAX) {
        look_up_resident_keys(preload, &preload->items[i],
                              number_min(preload->n - i, TIERS_PREFETCH_MAX));
    }
    if (preload->n > preload->n_started) {
        snapshot_rest(preload->tiers);
    }
    if (preload->n_unknown > 0) {
        atomic_store(&preload->taken, preload->n_started);
        atomic_store(&preload->range_keys, 0);
        const size_t share = preload->has_ranges ? 1 : (preload->n_unknown - 1) / JOBS_MIN + 1;
        preload->taken_at_once = share < WARM_DIRECT_PAGES_MAX ? share : WARM_DIRECT_PAGES_MAX;
        for (size_t i = 0;
             i * preload->taken_at_once < preload->n_unknown && i < ENGINE_PRELOAD_THREADS; i++) {
            preload->jobs[i] = (struct job){.job.run = job_run, .preload = preload};
            atomic_fetch_add(&preload->n_running, 1);
            if (!reader_pool_submit(preload->tiers->preload_pool, &preload->jobs[i].job)) {
                atomic_fetch_sub(&preload->n_running, 1); /* The pool has no thread at all */
                break;
            }
        }
        preload->n_unknown = 0;
    }
    preload->n_started = preload->n;
    return atomic_load(&preload->n_running) == 0;
}

uint64_t tiers_preload_progress(const struct tiers_preload *preload)
{
    return atomic_load(&preload->n_running) > 0 ? 1 + atomic_load(&preload->progress) : 0;
}

static void records_release(struct tiers_preload *preload)
{
    for (size_t i = 0; i < preload->n && preload->records_bytes > 0; i++) {
        if (preload->items[i].current.record != NULL) {
            tiers_record_release(preload->items[i].current.record);
        }
        tiers_packed_release(preload->items[i].current.packed);
    }
    preload->records_bytes = 0;
}

static void items_free(struct tiers_preload *preload)
{
    free(preload->items);
    free(preload->slots);
    free(preload->keys);
    preload->items = NULL;
    preload->slots = NULL;
    preload->keys = NULL;
    preload->capacity = preload->key_bytes_capacity = 0;
}

void tiers_preload_clear(struct tiers_preload *preload)
{
    assert(atomic_load(&preload->n_running) == 0);
    records_release(preload);
    if (preload->capacity > ITEMS_KEPT_MAX) {
        items_free(preload);
    } else if (preload->n > 0) {
        memset(preload->slots, 0, 2 * preload->capacity * sizeof(*preload->slots));
    }
    preload->tiers->n_preloaded -= preload->n;
    preload->n = preload->key_bytes = preload->n_unknown = preload->n_started = 0;
    preload->has_missed = preload->has_ranges = false;
}

int tiers_preload_open(struct tiers *tiers, struct tiers_preload **ret_preload)
{
    struct tiers_preload *preload = calloc(1, sizeof(*preload));
    if (preload == NULL) {
        return TIERS_NO_MEMORY;
    }
    preload->tiers = tiers;
    preload->residency.without_values = true;
    pthread_mutex_init(&preload->mutex, NULL);
    pthread_cond_init(&preload->ended, NULL);
    preload->next = tiers->preloads;
    tiers->preloads = preload;
    *ret_preload = preload;
    return 0;
}

void tiers_preload_close(struct tiers_preload *preload)
{
    if (preload == NULL) {
        return;
    }
    atomic_store(&preload->is_closing, true);
    pthread_mutex_lock(&preload->mutex);
    while (atomic_load(&preload->n_running) > 0) {
        pthread_cond_wait(&preload->ended, &preload->mutex);
    }
    pthread_mutex_unlock(&preload->mutex);
    struct tiers_preload **place = &preload->tiers->preloads;
    while (*place != preload) {
        place = &(*place)->next;
    }
    *place = preload->next;
    tiers_preload_clear(preload);
    items_free(preload);
    pthread_cond_destroy(&preload->ended);
    pthread_mutex_destroy(&preload->mutex);
    free(preload);
}
