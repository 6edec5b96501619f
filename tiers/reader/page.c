/* Fills one page of an ordered list of keys (page.h).
 *
 * 1. Take a view of the dirty (unflushed) records, and a snapshot of the warm index.
 * 2. Walk both in key order, and copy each key into the page until the page is full.
 * 3. Copy each value that is in memory or in the warm tier. For a value that only the cold tier
 *    has, reserve memory and note its location in page->cold. reader/range.c reads these values.
 *
 * A value from a disk is checked against its digest (the hash of key, value and metadata), and
 * reported for repair if it is damaged. Other errors are passed on; the caller clears the page.
 */
#include "reader/page.h"

#include "base/array.h"
#include "base/prefetch.h"
#include "hot/dirty_view.h"
#include "mover/mover.h"
#include "reader/last_keys.h"
#include "reader/letter_case.h"
#include "reader/rows.h"
#include "repair/damage.h"

#include <stdlib.h>
#include <string.h>

#define ROWS_FIRST         64
#define ROWS_KEPT          1024
#define MEMORY_BYTES_FIRST (16u << 10)
#define MEMORY_BYTES_MAX   (256u << 10)
#define SEARCH_BYTES       4096
/* When the disk seeks for a page are estimated, each SEEK_BYTES of a cold value count as one more
 * seek. Reading this much of scattered values takes about as long as a seek. */
#define SEEK_BYTES (256u << 10)
/* A compressed warm value is first looked up in the hot tier, where it needs no decompression.
 * After HOT_MISSES_MAX consecutive misses, this is tried only for one row in HOT_STRIDE. */
#define HOT_MISSES_MAX 2
#define HOT_STRIDE     16
/* Limits of a quick page. The third is for all dirty records, which a page may have to sort. */
#define QUICK_KEYS_MAX        128
#define QUICK_BYTES_MAX       (64u << 10)
#define QUICK_DIRTY_BYTES_MAX (1u << 20)

/* ---- Allocating memory for a page's rows, keys and values ---- */

/* One block of the arena that holds a page's keys and values. The blocks form a list, newest first,
 * and their content never moves. */
struct page_memory {
    struct page_memory *next;
    size_t used;
    size_t size;
    unsigned char bytes[];
};

/* Allocates `n_bytes` from the page's arena. Returns NULL if out of memory. */
static unsigned char *memory_take(struct page *page, size_t n_bytes)
{
    struct page_memory *memory = page->memory;
    if (memory == NULL || memory->size - memory->used < n_bytes) {
        size_t size = memory == NULL ? MEMORY_BYTES_FIRST : 2 * memory->size;
        size = size < MEMORY_BYTES_MAX ? size : MEMORY_BYTES_MAX;
        size = size > n_bytes ? size : n_bytes;
        memory = malloc(sizeof(*memory) + size);
        if (memory == NULL) {
            return NULL;
        }
        *memory = (struct page_memory){.next = page->memory, .size = size};
        page->memory = memory;
    }
    unsigned char *bytes = memory->bytes + memory->used;
    memory->used += n_bytes;
    if (memory->size - memory->used >= n_bytes) { /* Prefetch the memory for the next row */
        prefetch_bytes(bytes + n_bytes, n_bytes);
    }
    return bytes;
}

static int rows_reserve(struct page *page, size_t keys_max)
{
    if (page->n < page->n_max) {
        return 0;
    }
    size_t n_max = 4 * page->n_max < keys_max ? 4 * page->n_max : keys_max;
    n_max = n_max > ROWS_FIRST ? n_max : ROWS_FIRST;
    if (!array_resize(&page->rows, n_max)) {
        return TIERS_NO_MEMORY;
    }
    page->n_max = n_max;
    return 0;
}

void page_free(struct page *page)
{
    while (page->memory != NULL) {
        struct page_memory *next = page->memory->next;
        free(page->memory);
        page->memory = next;
    }
    free(page->rows);
    free(page->cold);
    *page = (struct page){0};
}

size_t page_clear(struct page *page)
{
    struct page kept = {0};
    if (page->n_max <= ROWS_KEPT) {
        kept.rows = page->rows;
        kept.n_max = page->n_max;
        page->rows = NULL;
    }
    if (page->memory != NULL && page->memory->size <= MEMORY_BYTES_MAX) {
        kept.memory = page->memory;
        page->memory = kept.memory->next;
        kept.memory->next = NULL;
        kept.memory->used = 0;
    }
    page_free(page);
    *page = kept;
    return kept.n_max * sizeof(*kept.rows) + (kept.memory != NULL ? kept.memory->size : 0);
}

/* ---- List options: text search, details of keys, and grouping into folders ---- */

static void lower_copy(const struct page_query *query, unsigned char *to, const unsigned char *from,
                       size_t n)
{
    letter_case_lower_ascii(to, from, n);
    if (query->contains_beyond_ascii) {
        letter_case_lower_beyond_ascii(to, n);
    }
}

void page_options_set(struct page_query *query, const struct tiers_range_options *options)
{
    query->options = *options;
    query->options.contains.bytes = query->contains;
    query->options.separator.bytes = query->separator;
    query->contains_beyond_ascii =
        letter_case_is_beyond_ascii(options->contains.bytes, options->contains.len);
    lower_copy(query, query->contains, options->contains.bytes, options->contains.len);
    if (options->separator.len > 0) {
        memcpy(query->separator, options->separator.bytes, options->separator.len);
    }
}

/* Searches `bytes` for the text query->contains, ignoring case, and notes the first match in
 * `row`. The bytes are converted to lower case in overlapping pieces, so that memmem can search
 * them. */
static void match_find(const struct page_query *query, const unsigned char *bytes, size_t n,
                       struct tiers_row *row)
{
    const size_t len = query->options.contains.len;
    unsigned char piece[SEARCH_BYTES];
    for (size_t at = 0; len > 0 && at + len <= n; at += sizeof(piece) - len + 1) {
        const size_t piece_len = n - at < sizeof(piece) ? n - at : sizeof(piece);
        lower_copy(query, piece, bytes + at, piece_len);
        const unsigned char *match = memmem(piece, piece_len, query->contains, len);
        if (match != NULL) {
            row->matches = true;
            row->match_at = (uint32_t)(at + (size_t)(match - piece));
            return;
        }
    }
}

/* Sets the row's `tier` to the fastest tier that has the value, and its `heat` to the estimate of
 * the key's recent reads. */
static void details_find(const struct page_query *query, const struct row *found,
                         struct tiers_row *row)
{
    const uint64_t hash = record_key_hash(query->space, row->key, row->key_len);
    const struct tiers_record *record = NULL;
    bool is_hot = found->record != NULL;
    if (!is_hot && hot_peek(query->tiers->hot, hash, query->space, row->key, row->key_len,
                            &record) != HOT_MISS) {
        is_hot = !record->tombstone;
        tiers_record_release(record);
    }
    row->tier = is_hot ? TIERS_TIER_HOT : found->item.cold ? TIERS_TIER_COLD : TIERS_TIER_WARM;
    row->heat = (uint8_t)heat_estimate(query->tiers->heat, hash);
}

/* Returns the length of the row's folder name: its key up to and including the first separator
 * after the list's prefix. Returns 0 if there is no such separator. */
static size_t folder_len(const struct page_query *query, const struct tiers_row *row)
{
    const size_t skipped = query->options.prefix_len, len = query->options.separator.len;
    const unsigned char *key = row->key;
    if (len == 0 || row->key_len <= skipped) {
        return 0;
    }
    const unsigned char *separator =
        memmem(key + skipped, row->key_len - skipped, query->separator, len);
    return separator != NULL ? (size_t)(separator - key) + len : 0;
}

/* Skips all keys that begin with the folder name `name`. `buffer` receives the new start key, and
 * must stay valid while `rows` is used. Returns TIERS_NOT_FOUND if no key can follow. */
static int folder_leave(struct rows *rows, const unsigned char *name, size_t len,
                        unsigned char buffer[TIERS_LONG_KEY_BYTES_MAX])
{
    while (len > 0 && name[len - 1] == UINT8_MAX) {
        len--;
    }
    if (len == 0) {
        return TIERS_NOT_FOUND;
    }
    memmove(buffer, name, len);
    buffer[len - 1]++;
    return rows_begin(rows, (struct tiers_key){buffer, len});
}

/* ---- Copying keys and values into the page ---- */

static void value_set(const struct page_query *query, struct tiers_row *row, const void *value)
{
    row->value = value;
    if (query->options.contains.len > 0) {
        match_find(query, value, row->value_len, row);
    }
}

int page_value_repair(struct page *page, const struct page_query *query,
                      const struct page_cold *cold)
{
    if (query->is_quick) {
        return TIERS_BUSY;
    }
    struct tiers_row *row = &page->rows[cold->row];
    const struct warm_item item = {.meta = row->meta,
                                   .claims = row->claims,
                                   .digest = cold->digest,
                                   .value_len = (uint32_t)row->value_len};
    const struct tiers_record *copy = NULL;
    page->n_damaged++;
    mover_report_damage(query->tiers->mover, &cold->location);
    if (page->n_awaited == DAMAGE_PENDING_MANY) {
        /* Do not request a repair of this value yet. The page is filled again when the repairs that
         * it already waits for have ended. */
        return 0;
    }
    const int status =
        damage_meet(query->tiers, query->space, row->key, row->key_len, &item, &copy);
    if (status == 0) {
        value_set(query, row, memcpy(cold->value, tiers_record_value(copy), row->value_len));
        tiers_record_release(copy);
        return 0;
    }
    if (!query->awaits_repairs) {
        return TIERS_CORRUPT;
    }
    if (status != TIERS_PENDING && status != TIERS_STALE) {
        return status;
    }
    page->n_awaited++;
    page->awaited_digest = cold->digest;
    return 0;
}

int page_value_put(struct page *page, const struct page_query *query, const struct page_cold *cold,
                   const void *value, size_t value_len)
{
    struct tiers_row *row = &page->rows[cold->row];
    if (value_len != row->value_len ||
        !record_digest_fits(cold->digest, query->space, row->key, row->key_len, value, value_len,
                            &row->meta, &row->claims)) {
        return page_value_repair(page, query, cold);
    }
    if (value != cold->value) {
        memcpy(cold->value, value, value_len);
    }
    value_set(query, row, cold->value);
    return 0;
}

/* Gives a row the value that `item` stores in the warm index, decompressed if needed. The value is
 * checked as in page_value_put. */
static int inline_put(struct page *page, const struct page_query *query,
                      const struct page_cold *cold, struct warm_read *snapshot,
                      const struct warm_item *item)
{
    if (item->lacks_digest) {
        value_set(query, &page->rows[cold->row], memcpy(cold->value, item->value, item->value_len));
        return 0;
    }
    if (item->frame == NULL) {
        return page_value_put(page, query, cold, item->value, item->value_len);
    }
    if (query->is_quick) {
        return TIERS_BUSY;
    }
    if (item->value_len != page->rows[cold->row].value_len) {
        return page_value_repair(page, query, cold);
    }
    const int error = warm_value_copy(snapshot, item, cold->value);
    if (error == TIERS_CORRUPT) {
        return page_value_repair(page, query, cold);
    }
    if (error) {
        return error;
    }
    return page_value_put(page, query, cold, cold->value, item->value_len);
}

/* Copies the row's value from the hot tier. Returns false if that tier does not have this version.
 */
static bool hot_copy(const struct page_query *query, struct tiers_row *row,
                     const struct page_cold *cold)
{
    const struct tiers_record *record = NULL;
    const enum hot_found found =
        hot_peek(query->tiers->hot, record_key_hash(query->space, row->key, row->key_len),
                 query->space, row->key, row->key_len, &record);
    if (found == HOT_HIT && tiers_record_digest(record) == cold->digest &&
        record->value_len == row->value_len && tiers_record_copy_value(record, cold->value) == 0) {
        value_set(query, row, cold->value);
    }
    if (found != HOT_MISS) {
        tiers_record_release(record);
    }
    return row->value != NULL;
}

/* Copies the row's value into `buffer` from the queue of values that were read from the cold tier,
 * and wait in memory to be written to the warm tier. Returns false if the value is not in that
 * queue. */
static bool offer_copy(const struct page_query *query, struct tiers_row *row,
                       const struct warm_item *item, void *buffer)
{
    const struct tiers_record *record = NULL;
    if (mover_offered(query->tiers->mover, item, &record)) {
        if (record->value_len == row->value_len) {
            value_set(query, row, memcpy(buffer, tiers_record_value(record), row->value_len));
        }
        tiers_record_release(record);
    }
    return row->value != NULL;
}

/* Copies the value of the page's last row into `buffer`. If only the cold tier has the value, adds
 * its location to page->cold instead, or returns TIERS_PENDING if the query may not read that tier.
 */
static int value_add(struct page *page, const struct page_query *query, struct warm_read *snapshot,
                     const struct row *found, unsigned char *buffer)
{
    struct tiers_row *row = &page->rows[page->n - 1];
    if (found->record != NULL) {
        const int error = tiers_record_copy_value(found->record, buffer);
        if (error == 0) {
            value_set(query, row, buffer);
        }
        return error;
    }
    struct page_cold cold = {.row = page->n - 1,
                             .value = buffer,
                             .digest = found->item.digest,
                             .location = found->item.location};
    if (!found->item.cold) {
        if (found->item.frame != NULL &&
            (page->hot_misses < HOT_MISSES_MAX || page->n % HOT_STRIDE == 0)) {
            page->hot_misses = hot_copy(query, row, &cold) ? 0 : page->hot_misses + 1;
            if (page->hot_misses == 0) {
                return 0;
            }
        }
        row->tier =
            query->options.details || query->options.skips_cold ? row->tier : TIERS_TIER_WARM;
        return inline_put(page, query, &cold, snapshot, &found->item);
    }
    if (hot_copy(query, row, &cold) || query->options.skips_cold ||
        offer_copy(query, row, &found->item, buffer)) {
        return 0;
    }
    row->tier = TIERS_TIER_COLD;
    if (!query->reads_cold) {
        return query->is_quick ? TIERS_BUSY : TIERS_PENDING;
    }
    if (!array_reserve(&page->cold, &page->n_cold_max, page->n_cold + 1)) {
        return TIERS_NO_MEMORY;
    }
    page->cold[page->n_cold++] = cold;
    return 0;
}

static int row_add(struct page *page, const struct page_query *query, struct warm_read *snapshot,
                   const struct row *found, const struct tiers_row *described, bool with_value)
{
    unsigned char *key =
        memory_take(page, found->key_len + (with_value ? described->value_len : 0));
    if (key == NULL || rows_reserve(page, query->keys_max) != 0) {
        return TIERS_NO_MEMORY;
    }
    struct tiers_row *row = &page->rows[page->n++];
    *row = *described;
    row->key = memcpy(key, row->key, row->key_len);
    row->value = NULL;
    if (!query->values) {
        match_find(query, key, row->key_len, row);
    }
    if (!with_value) {
        return 0;
    }
    return value_add(page, query, snapshot, found, key + row->key_len);
}

/* Returns whether the key was created after the query's `created_max`. */
static bool is_newer(const struct page_query *query, const struct row *found)
{
    const struct tiers_meta *meta =
        found->record != NULL ? tiers_record_meta(found->record) : &found->item.meta;
    return query->options.created_max != 0 && meta->create_revision > query->options.created_max;
}

/* Estimates in page->seeks how many seeks of the cold disk a page of keys_max rows would need.
 * Starts at `found`, the first row that needs this disk. Always returns TIERS_PENDING. */
static int seeks_count(struct rows *rows, const struct row *found, const struct page_query *query,
                       unsigned char bound[TIERS_LONG_KEY_BYTES_MAX], struct page *page)
{
    int error = 0;
    for (size_t n = page->n; error == 0 && n <= query->keys_max; n++) {
        struct tiers_row row;
        rows_describe(found, &row);
        const size_t name_len = folder_len(query, &row);
        if (name_len > 0) {
            error = folder_leave(rows, row.key, name_len, bound);
            if (error) {
                break;
            }
        } else if (found->record == NULL && found->item.cold && !is_newer(query, found)) {
            page->seeks += 1 + row.value_len / SEEK_BYTES;
        }
        error = rows_next(rows, &found);
    }
    page->more = error == 0;
    return TIERS_PENDING;
}

/* Copies the rows of the query's range into the page, until the range ends or the page is full. If
 * the query has a separator, only the first key of each folder is copied, without its value. */
static int rows_copy(struct dirty_view *view, struct warm_read *snapshot,
                     const struct page_query *query, const struct vacancy_start *start,
                     const atomic_bool *cancelled, struct page *page)
{
    const struct tiers_range_options *options = &query->options;
    unsigned char bound[TIERS_LONG_KEY_BYTES_MAX];
    const struct row *found = NULL;
    size_t bytes_left = query->bytes_max, n_newer = 0;
    struct rows rows = {.view = view,
                        .snapshot = snapshot,
                        .space = query->space,
                        .to = {query->to, query->to_len},
                        .is_quick = query->is_quick};
    int error = rows_begin_first(&rows, query->tiers, false,
                                 (struct tiers_key){query->from, query->from_len}, start, &found);
    if (error == 0 && options->last > 0) {
        error = last_keys_seek(&rows, options->last, bound, &found);
    }
    while (error == 0) {
        if (page->n == query->keys_max || n_newer > options->omitted_max) {
            page->more = true;
            return 0;
        }
        const bool is_unwanted = is_newer(query, found);
        if (is_unwanted && n_newer++ < options->omitted_max) {
            error = rows_next(&rows, &found);
            continue;
        }
        struct tiers_row row;
        rows_describe(found, &row);
        if (options->details || options->skips_cold) {
            details_find(query, found, &row);
        }
        const size_t name_len = folder_len(query, &row);
        const bool with_value = query->values && name_len == 0 && !is_unwanted &&
                                !(options->skips_cold && row.tier == TIERS_TIER_COLD);
        const size_t bytes = row.key_len + (with_value ? row.value_len : 0);
        if (page->n > 0 && bytes > bytes_left) {
            page->more = true;
            return 0;
        }
        if (query->is_quick && (page->n == QUICK_KEYS_MAX ||
                                query->bytes_max - bytes_left + bytes > QUICK_BYTES_MAX)) {
            return TIERS_BUSY;
        }
        bytes_left -= bytes < bytes_left ? bytes : bytes_left;
        error = row_add(page, query, snapshot, found, &row, with_value);
        if (error == TIERS_PENDING) {
            return seeks_count(&rows, found, query, bound, page);
        }
        if (error == 0 && name_len > 0) {
            error = folder_leave(&rows, row.key, name_len, bound);
        }
        if (atomic_load_explicit(cancelled, memory_order_relaxed)) {
            return TIERS_STOPPED;
        }
        if (error) {
            break;
        }
        error = rows_next(&rows, &found);
    }
    return error == TIERS_NOT_FOUND ? 0 : error;
}

/* ---- Filling a whole page from a consistent snapshot ---- */

/* Opens a view of the dirty records and a snapshot of the warm index. Holds apply_mutex meanwhile,
 * so that no log entry is half applied. A background flush may commit after the view is opened and
 * before the snapshot is. Then some records are in both, which is harmless. */
static int state_begin(const struct page_query *query, struct warm_read *snapshot,
                       struct dirty_view **ret_view, struct vacancy_start *ret_start,
                       struct tiers_position *ret_position)
{
    struct tiers *tiers = query->tiers;
    if (!query->is_quick) {
        pthread_mutex_lock(&tiers->apply_mutex);
    } else if (pthread_mutex_trylock(&tiers->apply_mutex) != 0) {
        return TIERS_BUSY;
    }
    vacancies_pass(&tiers->vacancies, query->space,
                   (struct tiers_key){query->from, query->from_len}, ret_start);
    int error = 0;
    if (tiers->apply_error != 0) {
        error = TIERS_STOPPED;
        goto done;
    }
    if (query->is_quick && dirty_bytes(tiers->dirty) > QUICK_DIRTY_BYTES_MAX) {
        error = TIERS_BUSY;
        goto done;
    }
    error = dirty_view_open(tiers->dirty, ret_view);
    if (error) {
        goto done;
    }
    error = warm_read_begin(snapshot);
    if (error) {
        dirty_view_close(*ret_view);
    }
done:
    *ret_position = tiers->applying;
    pthread_mutex_unlock(&tiers->apply_mutex);
    return error;
}

int page_fill(struct warm_read *snapshot, const struct page_query *query,
              const atomic_bool *cancelled, struct page *page)
{
    struct dirty_view *view = NULL;
    struct vacancy_start start;
    int error = state_begin(query, snapshot, &view, &start, &page->position);
    if (error) {
        return error;
    }
    warm_next_spare_digests(snapshot);
    error = rows_copy(view, snapshot, query, &start, cancelled, page);
    warm_read_end(snapshot);
    dirty_view_close(view);
    return error;
}

int page_cold_find(struct warm_read *snapshot, const struct page_query *query, struct page *page)
{
    int error = warm_read_begin(snapshot);
    if (error) {
        return error;
    }
    size_t n = 0;
    for (size_t i = 0; i < page->n_cold && error == 0; i++) {
        struct page_cold cold = page->cold[i];
        const struct tiers_row *row = &page->rows[cold.row];
        struct warm_item item;
        error = warm_get(snapshot, query->space, row->key, row->key_len, &item);
        if (error == TIERS_NOT_FOUND || (error == 0 && item.digest != cold.digest)) {
            error = TIERS_STALE;
        } else if (error == 0 && !item.cold) {
            cold.location = item.location;
            error = inline_put(page, query, &cold, snapshot, &item);
        } else if (error == 0) {
            cold.location = item.location;
            page->cold[n++] = cold;
        }
    }
    warm_read_end(snapshot);
    page->n_cold = n;
    return error;
}
