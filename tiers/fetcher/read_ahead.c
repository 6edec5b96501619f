/* Widens a cold read to the neighbours of its value (see read_ahead.h), in these steps:
 *
 * 1. Wait while a widened read of the same folder is under way near the same place. It has probably
 *    brought the value. So many reads at a time need no more seeks than one after the other.
 * 2. Walk through the folder in the index: from the key to the end, and then from the beginning.
 *    Collect the cold values that lie near, and are not in memory.
 * 3. Choose those that one disk read covers, and read them.
 * 4. Check each against its digest, and put it on the shelf.
 *
 * Failures: none is reported from here. A damaged neighbour is skipped. If the wanted value is not
 * obtained, the caller reads it alone, and meets the failure itself. Nothing is widened while the
 * disk is failing, or for a while after a read error in the folder.
 */
#include "fetcher/read_ahead.h"

#include "base/key.h"
#include "base/number.h"
#include "cold/piece.h"
#include "cold/read_queue.h"
#include "fetcher/ahead_budget.h"
#include "fetcher/ahead_shelf.h"
#include "reader/private.h"

#include <stdlib.h>
#include <string.h>

#define THREADS 4

/* The shelf holds hot_bytes / SHELF_SHARE, clamped to this range. The oldest values make room. */
#define SHELF_SHARE     32
#define SHELF_BYTES_MIN (1u << 20)
#define SHELF_BYTES_MAX (8u << 20)

/* The most that a widened read covers, and its longest gap between two neighbours. Two blocks are
 * left for alignment. */
#define SPAN_BYTES_MAX (COLD_READ_MERGED_BYTES_MAX - (8u << 10))
#define GAP_BYTES_MAX  (128u << 10)

struct neighbour {
    struct warm_item item; /* Its pointers are not valid */
    uint64_t key_hash;
    bool is_wanted;
};

/* A widened read that is under way. */
struct widening {
    LIST_ENTRY(widening) in_progress;
    uint64_t folder; /* The hash of the key's first `folder_len` bytes */
    size_t folder_len;
    const struct read_ahead_wish *wish;
    struct neighbour *neighbours; /* Includes the wanted value */
    size_t n_neighbours;
    size_t n_visited; /* Keys of the index */
    uint64_t spent_bytes;
    bool has_failed;
};

struct read_ahead {
    struct tiers *tiers;
    struct reader_pool *pool;

    pthread_mutex_t mutex; /* Guards the fields below. No other lock is taken while it is held */
    pthread_cond_t widening_ended;
    LIST_HEAD(widenings, widening) widenings;
    struct ahead_budget budget;
    struct ahead_shelf shelf;
};

int read_ahead_open(struct tiers *tiers, struct read_ahead **ret_ahead)
{
    struct read_ahead *ahead = calloc(1, sizeof(*ahead));
    if (ahead == NULL) {
        return TIERS_NO_MEMORY;
    }
    const int error = reader_pool_open(tiers->warm, THREADS, &ahead->pool);
    if (error) {
        free(ahead);
        return error;
    }
    ahead->tiers = tiers;
    pthread_mutex_init(&ahead->mutex, NULL);
    pthread_cond_init(&ahead->widening_ended, NULL);
    ahead_shelf_open(&ahead->shelf);
    *ret_ahead = ahead;
    return 0;
}

void read_ahead_close(struct read_ahead *ahead)
{
    if (ahead == NULL) {
        return;
    }
    reader_pool_close(ahead->pool);
    ahead_shelf_trim(&ahead->shelf, 0, 0);
    pthread_cond_destroy(&ahead->widening_ended);
    pthread_mutex_destroy(&ahead->mutex);
    free(ahead);
}

struct reader_pool *read_ahead_pool(const struct read_ahead *ahead)
{
    return ahead->pool;
}

/* ---- The shelf ---- */

static uint64_t shelf_bytes_max(const struct read_ahead *ahead)
{
    const uint64_t share = ahead->tiers->budgets.hot_limit_bytes / SHELF_SHARE;
    return number_max(SHELF_BYTES_MIN, number_min(share, SHELF_BYTES_MAX));
}

static void shelve(struct read_ahead *ahead, struct tiers_record *record, uint64_t now_ms)
{
    pthread_mutex_lock(&ahead->mutex);
    ahead_shelf_put(&ahead->shelf, record, now_ms);
    ahead_shelf_trim(&ahead->shelf, shelf_bytes_max(ahead), now_ms);
    pthread_mutex_unlock(&ahead->mutex);
}

void read_ahead_expire(struct read_ahead *ahead, uint64_t now_ms)
{
    pthread_mutex_lock(&ahead->mutex);
    ahead_shelf_trim(&ahead->shelf, shelf_bytes_max(ahead), now_ms);
    pthread_mutex_unlock(&ahead->mutex);
}

/* Returns the wanted value if the shelf has it. The caller holds the mutex. */
static struct tiers_record *unshelve(struct read_ahead *ahead, const struct read_ahead_wish *wish,
                                     uint64_t folder)
{
    struct tiers_record *record = ahead_shelf_take(&ahead->shelf, wish->item->digest);
    if (record != NULL) {
        ahead_budget_reward(&ahead->budget, folder, record->value_len);
    }
    return record;
}

/* ---- Deciding ---- */

/* Returns the length of the key's folder with its slash, or 0 if it has none. */
static size_t folder_len_of(struct tiers_key key)
{
    const unsigned char *slash = memrchr(key.bytes, '/', key.len);
    return slash != NULL ? (size_t)(slash - (const unsigned char *)key.bytes) + 1 : 0;
}

/* The caller holds the mutex. */
static bool may_widen(const struct read_ahead *ahead, const struct read_ahead_wish *wish,
                      uint64_t folder)
{
    const struct cold_health *disk = cold_health_of(ahead->tiers->cold);
    if (atomic_load(&disk->suspended) || atomic_load(&disk->n_bad) > 0) {
        return false;
    }
    return wish->item->location.bytes <= SPAN_BYTES_MAX / 2 &&
           ahead_budget_allows(&ahead->budget, folder);
}

struct tiers_record *read_ahead_take(struct read_ahead *ahead, const struct read_ahead_wish *wish,
                                     bool *ret_widens)
{
    *ret_widens = false;
    const size_t folder_len = folder_len_of(wish->key);
    if (folder_len == 0) {
        return NULL;
    }
    const uint64_t folder = record_key_hash(TIERS_SPACE_USER, wish->key.bytes, folder_len);
    pthread_mutex_lock(&ahead->mutex);
    ahead_budget_read(&ahead->budget, folder, wish->now_ms);
    struct tiers_record *record = unshelve(ahead, wish, folder);
    *ret_widens = record == NULL && may_widen(ahead, wish, folder);
    pthread_mutex_unlock(&ahead->mutex);
    return record;
}

/* ---- Finding the neighbours ---- */

static bool is_near(const struct cold_location *a, const struct cold_location *b)
{
    return a->segment == b->segment && a->offset < b->offset + SPAN_BYTES_MAX &&
           b->offset < a->offset + SPAN_BYTES_MAX;
}

static bool is_in_memory(struct read_ahead *ahead, struct tiers_key key, uint64_t digest)
{
    const struct tiers_record *record = NULL;
    const uint64_t hash = record_key_hash(TIERS_SPACE_USER, key.bytes, key.len);
    if (hot_peek(ahead->tiers->hot, hash, TIERS_SPACE_USER, key.bytes, key.len, &record) !=
        HOT_MISS) {
        tiers_record_release(record);
        return true;
    }
    pthread_mutex_lock(&ahead->mutex);
    const bool is_shelved = ahead_shelf_has(&ahead->shelf, digest);
    pthread_mutex_unlock(&ahead->mutex);
    return is_shelved;
}

/* Collects the neighbours among the keys between `after` and `before`. An error of the index only
 * ends the walk. */
static void neighbours_collect(struct read_ahead *ahead, struct widening *widening,
                               struct warm_read *snapshot, struct tiers_key after,
                               struct tiers_key before)
{
    unsigned char last[TIERS_LONG_KEY_BYTES_MAX];
    warm_next_limit(snapshot, before.bytes, before.len);
    while (widening->n_visited < AHEAD_BUDGET_KEYS_MAX) {
        struct tiers_key key;
        struct warm_item item;
        const int error = warm_next(snapshot, TIERS_SPACE_USER, after.bytes, after.len, &key.bytes,
                                    &key.len, &item);
        if (error || key_compare(key.bytes, key.len, before.bytes, before.len) >= 0) {
            break;
        }
        widening->n_visited++;
        if (item.cold && is_near(&item.location, &widening->wish->item->location) &&
            !is_in_memory(ahead, key, item.digest)) {
            widening->neighbours[widening->n_neighbours++] = (struct neighbour){
                .item = item, .key_hash = record_key_hash(TIERS_SPACE_USER, key.bytes, key.len)};
        }
        memcpy(last, key.bytes, key.len);
        after = (struct tiers_key){last, key.len};
    }
    widening->n_visited += warm_next_skipped(snapshot);
}

static int neighbours_compare(const void *left, const void *right)
{
    const struct neighbour *a = left, *b = right;
    return cold_location_compare(&a->item.location, &b->item.location);
}

/* Lists the wanted value and its neighbours, in disk order. */
static void neighbours_find(struct read_ahead *ahead, struct widening *widening,
                            struct warm_read *snapshot)
{
    const struct read_ahead_wish *wish = widening->wish;
    widening->neighbours[0] = (struct neighbour){
        .item = *wish->item,
        .key_hash = record_key_hash(TIERS_SPACE_USER, wish->key.bytes, wish->key.len),
        .is_wanted = true};
    widening->n_neighbours = 1;
    if (warm_read_begin(snapshot) != 0) {
        return;
    }
    const struct tiers_key folder = {wish->key.bytes, widening->folder_len};
    unsigned char end[TIERS_LONG_KEY_BYTES_MAX];
    memcpy(end, folder.bytes, folder.len);
    end[folder.len - 1]++;
    neighbours_collect(ahead, widening, snapshot, wish->key, (struct tiers_key){end, folder.len});
    neighbours_collect(ahead, widening, snapshot, folder, wish->key);
    warm_read_end(snapshot);
    qsort(widening->neighbours, widening->n_neighbours, sizeof(struct neighbour),
          neighbours_compare);
}

/* ---- Reading them ---- */

/* The neighbours that one disk read covers, from `first` to `last` inclusive. */
struct span {
    const struct neighbour *first, *last;
    uint64_t value_bytes;
};

static uint64_t end_of(const struct neighbour *neighbour)
{
    return neighbour->item.location.offset + neighbour->item.location.bytes;
}

/* Members of one pack have no gap. */
static uint64_t gap_between(const struct neighbour *before, const struct neighbour *after)
{
    return number_max(after->item.location.offset, end_of(before)) - end_of(before);
}

/* Adds the neighbour just before or after the span, if the limits allow. Returns whether it did. */
static bool span_extend(struct span *span, const struct neighbour *added, uint64_t value_bytes_max)
{
    struct span wider = *span;
    uint64_t gap_bytes = 0;
    if (added > span->last) {
        wider.last = added;
        gap_bytes = gap_between(span->last, added);
    } else {
        wider.first = added;
        gap_bytes = gap_between(added, span->first);
    }
    wider.value_bytes += added->item.value_len;
    if (gap_bytes > GAP_BYTES_MAX || wider.value_bytes > value_bytes_max ||
        end_of(wider.last) - wider.first->item.location.offset > SPAN_BYTES_MAX) {
        return false;
    }
    *span = wider;
    return true;
}

/* Grows a span around the wanted value. It grows forwards first, for clients that read in key
 * order. */
static struct span span_choose(const struct widening *widening, uint64_t value_bytes_max)
{
    const struct neighbour *begin = widening->neighbours, *end = begin + widening->n_neighbours;
    const struct neighbour *wanted = begin;
    while (!wanted->is_wanted) {
        wanted++;
    }
    struct span span = {.first = wanted, .last = wanted};
    while (span.last + 1 < end && span_extend(&span, span.last + 1, value_bytes_max)) {
    }
    while (span.first > begin && span_extend(&span, span.first - 1, value_bytes_max)) {
    }
    return span;
}

/* Returns the record of a neighbour from the piece, or NULL if it is missing or damaged. */
static struct tiers_record *record_extract(struct cold_piece *piece,
                                           const struct neighbour *neighbour)
{
    const struct warm_item *item = &neighbour->item;
    struct cold_item found;
    if (cold_piece_get(piece, &item->location, neighbour->key_hash, &found) != 0) {
        return NULL;
    }
    const struct reader_query query = {
        .space = TIERS_SPACE_USER, .key = found.key, .key_len = found.key_len};
    struct tiers_record *record = NULL;
    (void)reader_record_make(&query, item, found.value, found.value_len, &record);
    return record;
}

/* Reads the span, and shelves the neighbours. Returns the wanted value, or NULL. */
static struct tiers_record *span_read(struct read_ahead *ahead, struct widening *widening,
                                      const struct span *span)
{
    const struct cold_location *first = &span->first->item.location;
    struct cold_piece *piece = NULL;
    widening->spent_bytes = number_max(end_of(span->last) - first->offset, span->value_bytes);
    const int error = cold_piece_read_for_client(ahead->tiers->cold, first->segment, first->offset,
                                                 end_of(span->last), &piece);
    if (error) {
        widening->has_failed = error == TIERS_IO;
        return NULL;
    }
    struct tiers_record *wanted = NULL;
    for (const struct neighbour *neighbour = span->first; neighbour <= span->last; neighbour++) {
        struct tiers_record *record = record_extract(piece, neighbour);
        if (neighbour->is_wanted) {
            wanted = record;
        } else if (record != NULL) {
            shelve(ahead, record, widening->wish->now_ms);
        }
    }
    cold_piece_close(piece);
    return wanted;
}

/* Returns the wanted value, or NULL if it has no neighbours or cannot be read. */
static struct tiers_record *widening_run(struct read_ahead *ahead, struct widening *widening,
                                         struct warm_read *snapshot)
{
    widening->neighbours = malloc((1 + AHEAD_BUDGET_KEYS_MAX) * sizeof(struct neighbour));
    if (widening->neighbours == NULL) {
        return NULL;
    }
    neighbours_find(ahead, widening, snapshot);
    const struct span span = span_choose(widening, shelf_bytes_max(ahead) / 2);
    struct tiers_record *record = NULL;
    if (span.first != span.last) {
        record = span_read(ahead, widening, &span);
    }
    free(widening->neighbours);
    return record;
}

/* ---- Taking turns ---- */

/* Whether a read under way may bring the value that `widening` wants. The caller holds the mutex.
 */
static bool is_coming(const struct read_ahead *ahead, const struct widening *widening)
{
    for (const struct widening *other = LIST_FIRST(&ahead->widenings); other != NULL;
         other = LIST_NEXT(other, in_progress)) {
        if (other->folder == widening->folder &&
            is_near(&other->wish->item->location, &widening->wish->item->location)) {
            return true;
        }
    }
    return false;
}

/* Waits for the reads that may bring the value. Returns false if there is nothing left to do: then
 * *ret_record is the value, or NULL if the budget has run out meanwhile. */
static bool widening_begin(struct read_ahead *ahead, struct widening *widening,
                           struct tiers_record **ret_record)
{
    pthread_mutex_lock(&ahead->mutex);
    *ret_record = unshelve(ahead, widening->wish, widening->folder);
    while (*ret_record == NULL && is_coming(ahead, widening)) {
        pthread_cond_wait(&ahead->widening_ended, &ahead->mutex);
        *ret_record = unshelve(ahead, widening->wish, widening->folder);
    }
    const bool begins = *ret_record == NULL && may_widen(ahead, widening->wish, widening->folder);
    if (begins) {
        LIST_INSERT_HEAD(&ahead->widenings, widening, in_progress);
    }
    pthread_mutex_unlock(&ahead->mutex);
    return begins;
}

static void widening_end(struct read_ahead *ahead, struct widening *widening)
{
    pthread_mutex_lock(&ahead->mutex);
    ahead_budget_charge(&ahead->budget, widening->folder, widening->n_visited,
                        widening->spent_bytes);
    if (widening->has_failed) {
        ahead_budget_exhaust(&ahead->budget, widening->folder);
    }
    LIST_REMOVE(widening, in_progress);
    pthread_cond_broadcast(&ahead->widening_ended);
    pthread_mutex_unlock(&ahead->mutex);
}

struct tiers_record *read_ahead_fetch(struct read_ahead *ahead, const struct read_ahead_wish *wish,
                                      struct warm_read *snapshot)
{
    struct widening widening = {.wish = wish, .folder_len = folder_len_of(wish->key)};
    widening.folder = record_key_hash(TIERS_SPACE_USER, wish->key.bytes, widening.folder_len);
    struct tiers_record *record = NULL;
    if (widening_begin(ahead, &widening, &record)) {
        record = widening_run(ahead, &widening, snapshot);
        widening_end(ahead, &widening);
    }
    return record;
}
