/* Snapshots of the warm tier: look-ups, iteration, and the list of segments.
 *
 * A warm_read keeps its LMDB transaction and renews it, which needs no system call. With MDB_NOTLS
 * a transaction belongs to its warm_read, not to a thread; one thread uses it at a time. Pointers
 * in items are valid until the snapshot ends.
 *
 * warm/warm.h defines the terms.
 */
#include "warm/private.h"

#include "base/array.h"
#include "base/damage_site.h"
#include "record/record.h"
#include "warm/block/frame.h"
#include "warm/lmdb/cursor.h"
#include "warm/lmdb/direct_read.h"
#include "warm/lmdb/page_cache.h"
#include "warm/lmdb/read_ahead.h"
#include "warm/walk.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The pages of a value of at least this size are unmapped after use, so that a scan does not
 * inflate the process's resident memory (item_take). */
#define LONG_VALUE_BYTES (256u << 10)
#define BEGIN_TRIES_MAX  1000

struct warm_read {
    struct warm_view view; /* view.txn is NULL until the first warm_read_begin */
    struct warm_walk walk;
    struct warm_ahead ahead;
    const void *long_value; /* The last long value that was read, in the map, or NULL */
    size_t long_value_len;
    struct warm_decoder decoder;
    bool begun;
    bool spares_digests; /* See warm_next_spare_digests */
    /* The number of commits that the snapshot is known to include, for warm_read_refresh. */
    uint64_t commits;
};

int warm_read_open(struct warm *warm, struct warm_read **ret_read)
{
    struct warm_read *read = calloc(1, sizeof(*read));
    if (read == NULL) {
        return TIERS_NO_MEMORY;
    }
    read->view.warm = warm;
    *ret_read = read;
    return 0;
}

int warm_snapshot_open(struct warm *warm, struct warm_read **ret_read)
{
    struct warm_read *read = NULL;
    int error = warm_read_open(warm, &read);
    if (error == 0) {
        error = warm_read_begin(read);
    }
    if (error) {
        warm_read_close(read);
        return error;
    }
    *ret_read = read;
    return 0;
}

void warm_read_close(struct warm_read *read)
{
    if (read == NULL) {
        return;
    }
    warm_read_rest(read);
    for (size_t i = 0; i < WARM_TREES; i++) {
        if (read->view.cursors[i] != NULL) {
            mdb_cursor_close(read->view.cursors[i]);
        }
    }
    if (read->view.txn != NULL) {
        mdb_txn_abort(read->view.txn);
    }
    warm_direct_pages_free(read);
    free(read->view.batch_memory);
    warm_walk_free(&read->walk);
    warm_decoder_free(&read->decoder);
    free(read);
}

/* Returns a new reference to the list of runs of `transaction`, or NULL if a later commit has
 * already replaced that list. */
static struct warm_runs *runs_take(struct warm *warm, size_t transaction)
{
    pthread_mutex_lock(&warm->mutex);
    struct warm_runs *runs =
        warm->runs->transaction == transaction ? warm->runs : warm->runs_coming;
    runs = runs != NULL && runs->transaction == transaction ? runs : NULL;
    if (runs != NULL) {
        atomic_fetch_add(&runs->references, 1);
    }
    pthread_mutex_unlock(&warm->mutex);
    return runs;
}

int warm_read_begin(struct warm_read *read)
{
    struct warm_view *view = &read->view;
    assert(!read->begun);
    assert(view->batch == NULL);
    /* Retry if a commit replaces the list of runs after the LMDB transaction begins, but before
     * runs_take. The limit ends the loop if another program changes the file. */
    for (unsigned tries = 0; tries < BEGIN_TRIES_MAX; tries++) {
        int rc;
        if (view->txn == NULL) {
            rc = mdb_txn_begin(view->warm->env, NULL, MDB_RDONLY, &view->txn);
        } else {
            rc = mdb_txn_renew(view->txn);
        }
        if (rc != 0) {
            return warm_error(rc);
        }
        if ((view->runs = runs_take(view->warm, mdb_txn_id(view->txn))) != NULL) {
            memset(view->is_fresh, 0, sizeof(view->is_fresh));
            read->walk.present = 0;
            warm_next_limit(read, NULL, 0);
            read->spares_digests = false;
            read->begun = true;
            return 0;
        }
        mdb_txn_reset(view->txn);
    }
    return DAMAGE_FOUND(TIERS_CORRUPT);
}

void warm_read_end(struct warm_read *read)
{
    assert(read->begun);
    mdb_txn_reset(read->view.txn);
    warm_runs_release(read->view.runs);
    warm_buffer_trim(&read->decoder.value);
    read->view.batch = NULL;
    read->begun = false;
}

int warm_read_refresh(struct warm_read *read)
{
    uint64_t commits = atomic_load(&read->view.warm->commits);
    if (read->begun && commits == read->commits) {
        return 0;
    }
    warm_read_rest(read);
    read->commits = commits;
    return warm_read_begin(read);
}

void warm_read_rest(struct warm_read *read)
{
    if (read->begun) {
        warm_read_end(read);
    }
}

/* Decodes the item of an entry. If its value is long, unmaps the previous long value. The kernel
 * may map a whole value when only its header is read, so a scan would otherwise add all values to
 * the resident set. */
static int item_take(struct warm_read *read, const struct warm_entry *entry,
                     struct warm_item *ret_item)
{
    const int error = warm_find_item(&read->view, entry, ret_item);
    if (error == 0 && !ret_item->cold && warm_stored_len(ret_item) >= LONG_VALUE_BYTES &&
        warm_stored_bytes(ret_item) != read->long_value) {
        if (read->long_value != NULL) {
            warm_unmap(&read->view, read->long_value, read->long_value_len);
        }
        read->long_value = warm_stored_bytes(ret_item);
        read->long_value_len = warm_stored_len(ret_item);
    }
    return error;
}

int warm_get(struct warm_read *read, enum tiers_space space, const void *key, size_t key_len,
             struct warm_item *ret_item)
{
    struct warm_name name;
    struct warm_entry entry;
    warm_name_set(&name, space, key, key_len);
    const int error = warm_find_entry(warm_read_view(read), &name, &entry);
    if (error) {
        return error;
    }
    return item_take(read, &entry, ret_item);
}

bool warm_read_has_kept(const struct warm_read *read)
{
    return read->view.runs->has_kept;
}

/* Gets the key's item, and a summary of it that saves a later flush the same look-up. The summary
 * is RECORD_FORMER_UNKNOWN if the item does not lie in a block, or if its segment id does not fit
 * into struct record_former. */
int warm_get_former(struct warm_read *read, enum tiers_space space, const void *key, size_t key_len,
                    struct warm_item *ret_item, struct record_former *ret_former)
{
    struct warm_view *view = warm_read_view(read);
    struct record_former former = {.transaction = (uint32_t)view->runs->transaction,
                                   .kind = RECORD_FORMER_NONE};
    struct warm_name name;
    struct warm_entry entry;
    warm_name_set(&name, space, key, key_len);
    int error = warm_find_entry(view, &name, &entry);
    if (error == 0) {
        former.kind = RECORD_FORMER_DELETED;
        error = item_take(read, &entry, ret_item);
    }
    if (error == 0) {
        former.kind = ret_item->cold ? RECORD_FORMER_COLD : RECORD_FORMER_INLINE;
        former.item_len = (uint16_t)entry.item.mv_size;
        former.value_len = ret_item->value_len;
        former.stored_len = ret_item->cold ? cold_share(&ret_item->location, ret_item->value_len)
                                           : warm_stored_len(ret_item);
        former.segment = ret_item->location.segment;
    }
    if (view->runs->n == 0 || (error ? error != TIERS_NOT_FOUND
                                     : entry.is_row || entry.is_elsewhere ||
                                           former.segment != ret_item->location.segment)) {
        former.kind = RECORD_FORMER_UNKNOWN;
    }
    *ret_former = former;
    return error;
}

void *warm_page_missing(struct warm_read *read, enum tiers_space space, const void *key,
                        size_t key_len)
{
    struct warm_name name;
    warm_name_set(&name, space, key, key_len);
    void *page = warm_find_page(warm_read_view(read), &name);
    return page != NULL && !page_cache_has(page, read->view.warm->page_bytes) ? page : NULL;
}

static void pages_cache(const struct warm_read *read, void *const pages[], size_t n)
{
    for (size_t i = 0; i < n; i++) {
        page_cache_fetch(pages[i], read->view.warm->page_bytes);
    }
}

bool warm_pages_fetch(struct warm_read *read, void *const pages[], size_t n, size_t n_cached)
{
    assert(n_cached <= n);
    const bool begins = !read->begun;
    pages_cache(read, pages, n_cached);
    if (n == n_cached || (begins && warm_read_begin(read) != 0)) {
        return false;
    }
    const bool has_read = direct_pages_read(&read->view, pages + n_cached, n - n_cached);
    pages_cache(read, pages + n_cached, has_read ? 0 : n - n_cached);
    if (begins) {
        warm_read_end(read);
    }
    return has_read;
}

void warm_direct_pages_free(struct warm_read *read)
{
    direct_pages_free(read->view.direct);
    read->view.direct = NULL;
}

void warm_value_prefetch(const struct warm_item *item)
{
    if (!item->cold && warm_stored_len(item) >= (size_t)getpagesize()) {
        page_cache_fetch(warm_stored_bytes(item), warm_stored_len(item));
    }
}

int warm_value_copy(struct warm_read *read, const struct warm_item *item, void *ret_bytes)
{
    return warm_decode_to(&read->decoder, &read->view.warm->dictionaries, item, ret_bytes);
}

const struct tiers_packed *warm_packed(struct warm_read *read, const struct warm_item *item)
{
    return warm_frame_copy(&read->view.warm->dictionaries, item);
}

int warm_value(struct warm_read *read, const struct warm_item *item, const void **ret_value)
{
    return warm_decode(&read->decoder, &read->view.warm->dictionaries, item, ret_value);
}

int warm_value_checked(struct warm_read *read, enum tiers_space space, const void *key,
                       size_t key_len, const struct warm_item *item, const void **ret_value)
{
    const int error = warm_value(read, item, ret_value);
    if (error) {
        return error;
    }
    if (!record_digest_fits(item->digest, space, key, key_len, *ret_value, item->value_len,
                            &item->meta, &item->claims)) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return 0;
}

struct cold_frame warm_cold_frame(const struct warm *warm, const struct warm_item *item,
                                  struct warm_frame_buffer *buffer)
{
    if (item->frame == NULL) {
        return (struct cold_frame){0};
    }
    const MDB_val frame = warm_frame_whole(&warm->dictionaries, item, buffer);
    const uint32_t id = item->dictionary != 0 ? warm->dictionaries.ids[item->dictionary - 1] : 0;
    return (struct cold_frame){.bytes = frame.mv_data, .n_bytes = frame.mv_size, .dictionary = id};
}

struct warm_view *warm_read_view(struct warm_read *read)
{
    assert(read->begun);
    return &read->view;
}

int warm_next(struct warm_read *read, enum tiers_space space, const void *after, size_t after_len,
              const void **ret_key, size_t *ret_key_len, struct warm_item *ret_item)
{
    const MDB_val from = after != NULL ? warm_val(after, after_len) : warm_val("", 0);
    const struct warm_entry *entry;
    int error = warm_walk_next(&read->walk, warm_read_view(read), space, &from, &entry);
    if (error) {
        return error;
    }
    if (entry->is_decoded && entry->decoded.lacks_digest && read->spares_digests) {
        *ret_item = entry->decoded;
    } else {
        error = item_take(read, entry, ret_item);
    }
    if (error) {
        return error;
    }
    if (entry->is_row || entry->is_elsewhere) {
        const void *row = entry->is_row ? entry->item.mv_data : warm_stored_bytes(ret_item);
        warm_ahead_visit(&read->ahead, row, read->view.warm->page_bytes);
    }
    *ret_key = read->walk.name.bytes + 2;
    *ret_key_len = read->walk.name.len - 2;
    return 0;
}

void warm_next_include(struct warm_read *read)
{
    read->walk.present = 0;
    read->walk.includes_after = true;
}

void warm_next_limit(struct warm_read *read, const void *to, size_t to_len)
{
    read->walk.to = warm_val(to, to_len);
    read->walk.passed = 0;
    read->walk.passed_max = SIZE_MAX;
}

void warm_next_skip_at_most(struct warm_read *read, size_t n)
{
    read->walk.passed_max = n;
}

void warm_next_spare_digests(struct warm_read *read)
{
    read->spares_digests = true;
}

size_t warm_next_skipped(const struct warm_read *read)
{
    return read->walk.passed;
}

void warm_read_skip_damage(struct warm_read *read)
{
    read->view.skips_damage = true;
}

int warm_next_readable(struct warm_read *read, enum tiers_space space, const void *after,
                       size_t after_len, const void **ret_key, size_t *ret_key_len,
                       struct warm_item *ret_item)
{
    struct warm_walk *walk = &read->walk;
    int error = warm_next(read, space, after, after_len, ret_key, ret_key_len, ret_item);
    /* Continue after the damage. If the walk is still at a key, only that key's item is damaged.
     * Otherwise skip the damaged block. */
    while (error == TIERS_CORRUPT && (walk->present != 0 || warm_walk_skip_damage(walk))) {
        if (walk->name.bytes[1] != space) {
            return TIERS_NOT_FOUND;
        }
        error = warm_next(read, space, walk->name.bytes + 2, walk->name.len - 2, ret_key,
                          ret_key_len, ret_item);
    }
    return error;
}

int warm_segments_list(struct warm *warm, MDB_txn *txn, struct warm_segment **ret_segments,
                       size_t *ret_n)
{
    MDB_cursor *cursor = NULL;
    MDB_val key, data;
    struct warm_segment *segments = NULL;
    size_t n = 0, capacity = 0;
    if (!array_reserve(&segments, &capacity, 1)) {
        return TIERS_NO_MEMORY;
    }
    int error = warm_error(mdb_cursor_open(txn, warm->segments, &cursor));
    while (error == 0 &&
           (error = warm_error(warm_cursor_get(cursor, &key, &data, MDB_NEXT))) == 0) {
        struct warm_segment_row row = {0};
        error = warm_segment_row_decode(&key, &data, &row);
        if (!array_reserve(&segments, &capacity, n + 1)) {
            error = TIERS_NO_MEMORY;
        } else if (error == 0) {
            segments[n++] = (struct warm_segment){.id = warm_segment_id(&key),
                                                  .bytes = row.bytes,
                                                  .live_bytes = row.live_bytes,
                                                  .live_records = row.live_records};
        }
    }
    mdb_cursor_close(cursor);
    if (error != TIERS_NOT_FOUND) {
        free(segments);
        return error;
    }
    *ret_segments = segments;
    *ret_n = n;
    return 0;
}

int warm_segments(struct warm *warm, struct warm_segment **ret_segments, size_t *ret_n)
{
    MDB_txn *txn = NULL;
    int error = warm_error(mdb_txn_begin(warm->env, NULL, MDB_RDONLY, &txn));
    if (error) {
        return error;
    }
    error = warm_segments_list(warm, txn, ret_segments, ret_n);
    mdb_txn_abort(txn);
    return error;
}
