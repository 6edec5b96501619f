/* The buffer of dirty records, which are not yet flushed to the warm tier. dirty.h has its
 * contract.
 *
 * Records are flushed in batches called *generations*. New records go into the active generation,
 * which is an array of records in the order of their arrival, with a map from keys to array
 * indexes. Freezing the generation frees the map, sets the generation's log position, and appends
 * it to a queue. A background thread, the mover, flushes the oldest generation of that queue.
 *
 * A function fails only if out of memory, and then changes nothing. The applier, the one thread
 * that changes keys, owns the active generation. The lock guards only the queue and the flush
 * limit; the sum of bytes is atomic.
 */
#include "hot/dirty.h"

#include "base/array.h"
#include "base/prefetch.h"
#include "hot/dirty_map.h"
#include "hot/dirty_order.h"
#include "record/record.h"

#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#define RECORDS_MIN       64
#define PREFETCH_DISTANCE 16

struct dirty {
    struct dirty_generation *active; /* NULL until the generation's first record is added */
    size_t records_max;              /* Capacity of the active generation's array */
    struct dirty_map map;            /* Finds a key's record in the active generation */
    struct dirty_order order;        /* The active generation in key order, for scans */
    uint64_t frozen_index;
    _Atomic uint64_t bytes;

    /* Guards the queue of frozen generations, and `limit`: the first log index that may not be
     * flushed. */
    pthread_mutex_t lock;
    uint64_t limit;
    struct dirty_generation *oldest;
    struct dirty_generation *newest;
};

int dirty_open(struct dirty **ret_dirty)
{
    struct dirty *dirty = calloc(1, sizeof(*dirty));
    if (dirty == NULL) {
        return TIERS_NO_MEMORY;
    }
    if (pthread_mutex_init(&dirty->lock, NULL) != 0) {
        free(dirty);
        return TIERS_NO_MEMORY;
    }
    dirty_order_open(&dirty->order);
    dirty->limit = UINT64_MAX;
    *ret_dirty = dirty;
    return 0;
}

void dirty_release(struct dirty_generation *generation)
{
    if (atomic_fetch_sub(&generation->references, 1) > 1) {
        return;
    }
    for (size_t i = 0; i < generation->n; i++) {
        if (i + PREFETCH_DISTANCE < generation->n) {
            prefetch_line(generation->records[i + PREFETCH_DISTANCE]);
        }
        tiers_record_release(generation->records[i]);
    }
    for (size_t i = 0; i < generation->n_kept; i++) {
        tiers_record_release(generation->kept[i]);
    }
    pthread_mutex_destroy(&generation->sort_mutex);
    free(generation->kept);
    free(generation->records);
    free(generation);
}

void dirty_close(struct dirty *dirty)
{
    struct dirty_generation *next = NULL;

    for (struct dirty_generation *generation = dirty->oldest; generation != NULL;
         generation = next) {
        next = generation->next;
        dirty_release(generation);
    }
    if (dirty->active != NULL) {
        dirty_release(dirty->active);
    }
    dirty_map_free(&dirty->map);
    dirty_order_close(&dirty->order);
    pthread_mutex_destroy(&dirty->lock);
    free(dirty);
}

static void bytes_add(struct dirty *dirty, uint64_t bytes)
{
    atomic_fetch_add_explicit(&dirty->bytes, bytes, memory_order_relaxed);
}

static void bytes_subtract(struct dirty *dirty, uint64_t bytes)
{
    uint64_t before = atomic_fetch_sub_explicit(&dirty->bytes, bytes, memory_order_relaxed);
    assert(before >= bytes);
}

/* ---- Adding records to the active generation ---- */

static int active_open(struct dirty *dirty)
{
    dirty->active = calloc(1, sizeof(*dirty->active));
    if (dirty->active == NULL) {
        return TIERS_NO_MEMORY;
    }
    atomic_init(&dirty->active->references, 1);
    pthread_mutex_init(&dirty->active->sort_mutex, NULL);
    dirty->active->bytes = sizeof(*dirty->active);
    bytes_add(dirty, sizeof(*dirty->active));
    return 0;
}

static void active_grew(struct dirty *dirty, uint64_t bytes)
{
    dirty->active->bytes += bytes;
    bytes_add(dirty, bytes);
}

static void active_shrank(struct dirty *dirty, uint64_t bytes)
{
    assert(dirty->active->bytes >= bytes);
    dirty->active->bytes -= bytes;
    bytes_subtract(dirty, bytes);
}

static int records_reserve(struct dirty *dirty)
{
    struct dirty_generation *active = dirty->active;
    const size_t before = dirty->records_max;

    if (active->n < before) {
        return 0;
    }
    if (active->n > INT32_MAX ||
        !array_reserve(&active->records, &dirty->records_max, active->n + RECORDS_MIN)) {
        return TIERS_NO_MEMORY;
    }
    active_grew(dirty, (dirty->records_max - before) * sizeof(const struct tiers_record *));
    return 0;
}

/* Keeps a replaced record alive until its generation is freed, because a scan's snapshot of the
 * buffer (dirty_view.h) may still point to it. */
static int record_keep(struct dirty_generation *active, const struct tiers_record *record)
{
    if (!array_reserve(&active->kept, &active->kept_capacity, active->n_kept + 1)) {
        return TIERS_NO_MEMORY;
    }
    active->kept[active->n_kept++] = record;
    return 0;
}

/* Replaces a record of the active generation by a newer one of the same key. */
static int record_replace(struct dirty *dirty, uint32_t number, const struct tiers_record *record)
{
    const struct tiers_record *replaced = dirty->active->records[number];
    record_former_set(record, record_former_get(replaced));
    if (!dirty_order_replaces(&dirty->order, number)) {
        active_shrank(dirty, replaced->charge);
        tiers_record_release(replaced);
    } else if (record_keep(dirty->active, replaced) != 0) {
        return TIERS_NO_MEMORY;
    }
    tiers_record_retain(record);
    dirty->active->records[number] = record;
    active_grew(dirty, record->charge);
    return 0;
}

void dirty_prefetch(const struct dirty *dirty, uint64_t hash)
{
    dirty_map_prefetch(&dirty->map, hash);
}

int dirty_add(struct dirty *dirty, uint64_t hash, const struct tiers_record *record,
              uint64_t now_ms)
{
    if (dirty->active == NULL && active_open(dirty) != 0) {
        return TIERS_NO_MEMORY;
    }
    struct dirty_generation *active = dirty->active;
    uint32_t number = 0;
    if (dirty_map_find(&dirty->map, hash, record, active->records, &number)) {
        return record_replace(dirty, number, record);
    }
    size_t map_bytes = dirty_map_bytes(&dirty->map);
    if (records_reserve(dirty) != 0 || dirty_map_reserve(&dirty->map) != 0) {
        return TIERS_NO_MEMORY;
    }
    dirty_map_insert(&dirty->map, hash, (uint32_t)active->n);
    active_grew(dirty, dirty_map_bytes(&dirty->map));
    active_shrank(dirty, map_bytes);
    tiers_record_retain(record);
    active->records[active->n++] = record;
    active_grew(dirty, record->charge);
    if (active->opened_ms == 0) {
        /* Never store 0, which would mean that the generation is empty. */
        active->opened_ms = now_ms > 0 ? now_ms : 1;
    }
    return 0;
}

uint64_t dirty_active_bytes(const struct dirty *dirty)
{
    return dirty->active != NULL ? dirty->active->bytes : 0;
}

size_t dirty_active_keys(const struct dirty *dirty)
{
    return dirty->active != NULL ? dirty->active->n : 0;
}

uint64_t dirty_active_opened_ms(const struct dirty *dirty)
{
    return dirty->active != NULL ? dirty->active->opened_ms : 0;
}

uint64_t dirty_bytes(const struct dirty *dirty)
{
    return atomic_load_explicit(&dirty->bytes, memory_order_relaxed);
}

/* ---- Frozen generations ---- */

int dirty_freeze(struct dirty *dirty, const struct tiers_position *position)
{
    bool has_records = dirty->active != NULL && dirty->active->n > 0;

    assert(position->index >= dirty->frozen_index);
    if (!has_records && position->index == dirty->frozen_index) {
        return 0;
    }
    if (dirty->active == NULL && active_open(dirty) != 0) {
        return TIERS_NO_MEMORY;
    }
    struct dirty_generation *generation = dirty->active;

    dirty_order_clear(&dirty->order);
    generation->position = *position;
    active_shrank(dirty, dirty_map_bytes(&dirty->map));
    dirty_map_free(&dirty->map);
    dirty->records_max = 0;
    dirty->active = NULL;
    dirty->frozen_index = position->index;

    pthread_mutex_lock(&dirty->lock);
    if (dirty->newest != NULL) {
        dirty->newest->next = generation;
    } else {
        dirty->oldest = generation;
    }
    dirty->newest = generation;
    pthread_mutex_unlock(&dirty->lock);
    return 0;
}

struct dirty_generation *dirty_oldest(struct dirty *dirty)
{
    pthread_mutex_lock(&dirty->lock);
    struct dirty_generation *oldest = dirty->oldest;
    oldest = oldest != NULL && oldest->position.index < dirty->limit ? oldest : NULL;
    pthread_mutex_unlock(&dirty->lock);
    return oldest;
}

void dirty_limit(struct dirty *dirty, uint64_t index)
{
    pthread_mutex_lock(&dirty->lock);
    dirty->limit = index;
    pthread_mutex_unlock(&dirty->lock);
}

bool dirty_may_flush(struct dirty *dirty, uint64_t index)
{
    pthread_mutex_lock(&dirty->lock);
    bool may = index < dirty->limit;
    pthread_mutex_unlock(&dirty->lock);
    return may;
}

bool dirty_held_back(struct dirty *dirty)
{
    pthread_mutex_lock(&dirty->lock);
    bool held_back = dirty->oldest != NULL && dirty->oldest->position.index >= dirty->limit;
    pthread_mutex_unlock(&dirty->lock);
    return held_back;
}

void dirty_done(struct dirty *dirty, struct dirty_generation *generation)
{
    pthread_mutex_lock(&dirty->lock);
    assert(dirty->oldest == generation);
    dirty->oldest = generation->next;
    if (dirty->oldest == NULL) {
        dirty->newest = NULL;
    }
    pthread_mutex_unlock(&dirty->lock);
    bytes_subtract(dirty, generation->bytes);
    dirty_release(generation);
}

/* ---- Giving scans access to the unflushed records (dirty_view.h) ---- */

size_t dirty_frozen(struct dirty *dirty, size_t n_max, struct dirty_generation *generations[])
{
    size_t n = 0;
    pthread_mutex_lock(&dirty->lock);
    for (struct dirty_generation *at = dirty->oldest; at != NULL; at = at->next, n++) {
        if (n < n_max) {
            generations[n] = at;
        }
    }
    for (size_t i = 0; i < n && n <= n_max; i++) {
        atomic_fetch_add(&generations[i]->references, 1);
    }
    pthread_mutex_unlock(&dirty->lock);
    return n;
}

int dirty_active(struct dirty *dirty, struct dirty_generation **ret_generation,
                 struct dirty_order **ret_order)
{
    struct dirty_generation *active = dirty->active;
    if (active != NULL) {
        if (dirty_order_update(&dirty->order, active->records, active->n) != 0) {
            return TIERS_NO_MEMORY;
        }
        atomic_fetch_add(&active->references, 1);
    }
    *ret_generation = active;
    *ret_order = &dirty->order;
    return 0;
}
