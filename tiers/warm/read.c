/* Snapshots of the warm tier: look-ups, iteration, and the list of segments.
 *
 * A warm_read keeps its LMDB transaction and renews it, which needs no system call. With MDB_NOTLS
 * a transaction belongs to its warm_read, not to a thread; one thread uses it at a time. Pointers
 * in items are valid until the snapshot ends.
 */
#include "warm/layout.h"
#include "warm/private.h"

#include "base/prefetch.h"
#include "warm/cursor.h"
#include "warm/item.h"
#include "warm/leaves.h"
#include "warm/read_ahead.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/* warm_next prefetches the leaf this many pages ahead. */
#define LEAVES_AHEAD 4
/* See item_take. */
#define LONG_VALUE_BYTES (256u << 10)

struct warm_read {
    struct warm *warm;
    MDB_txn *txn; /* NULL until the first begin */
    MDB_cursor *cursors[WARM_SPACES];
    bool cursor_fresh[WARM_SPACES];        /* Renewed for the current snapshot */
    const void *at[WARM_SPACES];           /* Last key from warm_next, in the map; NULL: none */
    struct warm_cursor walks[WARM_SPACES]; /* At that key */
    struct warm_ahead ahead;
    const void *long_value; /* The last one met, in the map; NULL: none */
    size_t long_value_len;
    struct warm_decoder decoder;
    struct warm_leaves *leaves; /* NULL: none were read */
    bool begun;
    uint64_t commits; /* That warm_read_refresh knows the snapshot to have */
};

int warm_read_open(struct warm *warm, struct warm_read **ret_read)
{
    struct warm_read *read = calloc(1, sizeof(*read));
    if (read == NULL) {
        return TIERS_NO_MEMORY;
    }
    read->warm = warm;
    *ret_read = read;
    return 0;
}

void warm_read_close(struct warm_read *read)
{
    for (size_t i = 0; i < WARM_SPACES; i++) {
        if (read->cursors[i] != NULL) {
            mdb_cursor_close(read->cursors[i]);
        }
    }
    if (read->txn != NULL) {
        mdb_txn_abort(read->txn);
    }
    warm_leaves_free(read);
    warm_decoder_free(&read->decoder);
    free(read);
}

int warm_read_begin(struct warm_read *read)
{
    assert(!read->begun);
    int rc = read->txn == NULL ? mdb_txn_begin(read->warm->env, NULL, MDB_RDONLY, &read->txn)
                               : mdb_txn_renew(read->txn);
    if (rc != 0) {
        return warm_error(rc);
    }
    memset(read->cursor_fresh, 0, sizeof(read->cursor_fresh));
    memset(read->at, 0, sizeof(read->at));
    read->begun = true;
    return 0;
}

void warm_read_end(struct warm_read *read)
{
    assert(read->begun);
    mdb_txn_reset(read->txn);
    warm_buffer_trim(&read->decoder.value);
    read->begun = false;
}

int warm_read_refresh(struct warm_read *read)
{
    uint64_t commits = atomic_load(&read->warm->commits);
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

/* To read the head of an item, the kernel may map all of its value. So each long value unmaps the
 * one before it. Else a look at many keys would add all their values to the resident set. */
static int item_take(struct warm_read *read, const MDB_val *key, const MDB_val *data,
                     struct warm_item *ret_item)
{
    if (data->mv_size >= LONG_VALUE_BYTES && data->mv_data != read->long_value) {
        if (read->long_value != NULL) {
            warm_unmap(read, read->long_value, read->long_value_len);
        }
        read->long_value = data->mv_data;
        read->long_value_len = data->mv_size;
    }
    return warm_item_decode(key, data, ret_item);
}

struct warm_long_keys warm_read_long_keys(const struct warm_read *read, enum tiers_space space)
{
    return (struct warm_long_keys){read->txn, read->warm->meta, space};
}

int warm_get(struct warm_read *read, enum tiers_space space, const void *key, size_t key_len,
             struct warm_item *ret_item)
{
    assert(read->begun);
    MDB_val lookup = warm_val(key, key_len);
    MDB_val data;
    int rc;
    if (warm_key_is_long(key_len)) {
        const struct warm_long_keys keys = warm_read_long_keys(read, space);
        rc = warm_long_get(&keys, &lookup, &data);
    } else if (read->leaves != NULL && space == TIERS_SPACE_USER &&
               leaves_get(read->leaves, read, mdb_txn_id(read->txn), &lookup, &data)) {
        rc = 0;
    } else {
        rc = mdb_get(read->txn, read->warm->spaces[space], &lookup, &data);
    }
    return rc != 0 ? warm_error(rc) : item_take(read, &lookup, &data, ret_item);
}

bool warm_leaves_read(struct warm_read *read, void *const pages[], size_t n)
{
    if (warm_read_begin(read) != 0) {
        return false;
    }
    const bool has_read =
        leaves_read(&read->leaves, read->warm, read, mdb_txn_id(read->txn), pages, n);
    warm_read_end(read);
    return has_read;
}

void warm_leaves_free(struct warm_read *read)
{
    leaves_free(read->leaves);
    read->leaves = NULL;
}

void warm_value_prefetch(const struct warm_item *item)
{
    size_t page_bytes = (size_t)getpagesize();
    if (item->cold || warm_stored_len(item) < page_bytes) {
        return;
    }
    uintptr_t value = (uintptr_t)warm_stored_bytes(item);
    uintptr_t first = value - value % page_bytes;
    /* Only advice: if it fails, copying the value reads the pages. */
    (void)madvise((void *)first, value - first + warm_stored_len(item), MADV_WILLNEED);
}

int warm_value_copy(struct warm_read *read, const struct warm_item *item, void *ret_bytes)
{
    return warm_decode_to(&read->decoder, &read->warm->dictionaries, item, ret_bytes);
}

int warm_value(struct warm_read *read, const struct warm_item *item, const void **ret_value)
{
    return warm_decode(&read->decoder, &read->warm->dictionaries, item, ret_value);
}

uint32_t warm_frame_dictionary(const struct warm *warm, const struct warm_item *item)
{
    return item->dictionary != 0 ? warm->dictionaries.ids[item->dictionary - 1] : 0;
}

const struct warm *warm_read_warm(const struct warm_read *read)
{
    return read->warm;
}

bool warm_read_tree_row(struct warm_read *read, const char *name, MDB_val *ret_row)
{
    assert(read->begun);
    MDB_val key = warm_val(name, strlen(name));
    return mdb_get(read->txn, read->warm->main, &key, ret_row) == 0;
}

/* Opens the space's cursor, or renews it for this snapshot. An old one would show older pages. */
static int cursor_prepare(struct warm_read *read, enum tiers_space space, MDB_cursor **ret_cursor)
{
    MDB_cursor **cursor = &read->cursors[space];
    int rc = 0;
    if (*cursor == NULL) {
        rc = mdb_cursor_open(read->txn, read->warm->spaces[space], cursor);
    } else if (!read->cursor_fresh[space]) {
        rc = mdb_cursor_renew(read->txn, *cursor);
    }
    if (rc != 0) {
        return warm_error(rc);
    }
    read->cursor_fresh[space] = true;
    *ret_cursor = *cursor;
    return 0;
}

int warm_get_near(struct warm_read *read, enum tiers_space space, const void *key, size_t key_len,
                  struct warm_item *ret_item)
{
    assert(read->begun);
    if (warm_key_is_long(key_len)) {
        return warm_get(read, space, key, key_len, ret_item);
    }
    MDB_cursor *cursor = NULL;
    int error = cursor_prepare(read, space, &cursor);
    if (error) {
        return error;
    }
    MDB_val lookup = warm_val(key, key_len);
    MDB_val data;
    read->at[space] = NULL;
    int rc = mdb_cursor_get(cursor, &lookup, &data, MDB_SET);
    return rc != 0 ? warm_error(rc) : item_take(read, &lookup, &data, ret_item);
}

/* The number of the map's page that has the key, or would have it. Behind the last key it is always
 * 0. */
static int place_find(struct warm_read *read, const struct tiers_record *record, uint64_t *ret_page)
{
    MDB_cursor *cursor = NULL;
    int error = cursor_prepare(read, (enum tiers_space)record->space, &cursor);
    if (error) {
        return error;
    }
    MDB_val key = warm_val(tiers_record_key(record), record->key_len);
    MDB_val data;
    read->at[record->space] = NULL;
    int rc = mdb_cursor_get(cursor, &key, &data, MDB_SET_RANGE);
    if (rc != 0 && rc != MDB_NOTFOUND) {
        return warm_error(rc);
    }
    *ret_page = rc == 0 ? (uintptr_t)key.mv_data / read->warm->page_bytes : 0;
    return 0;
}

bool warm_same_page(struct warm_read *read, const struct tiers_record *a,
                    const struct tiers_record *b)
{
    assert(read->begun);
    uint64_t a_page = 0;
    uint64_t b_page = 0;
    return a->space == b->space && !warm_key_is_long(a->key_len) && !warm_key_is_long(b->key_len) &&
           place_find(read, a, &a_page) == 0 && place_find(read, b, &b_page) == 0 &&
           a_page == b_page;
}

/* If a tree was filled in key order, its leaves lie one behind the other, with nodes at similar
 * offsets. So this prefetches the place of the current key, some pages ahead, and the head of the
 * page after that. */
static void leaf_prefetch(const struct warm_read *read, const void *key)
{
    size_t page_bytes = read->warm->page_bytes;
    uintptr_t page = (uintptr_t)key & ~(uintptr_t)(page_bytes - 1);
    const char *counterpart = (const char *)key + LEAVES_AHEAD * page_bytes;
    prefetch_line(counterpart - PREFETCH_LINE_BYTES / 2);
    prefetch_line(counterpart + PREFETCH_LINE_BYTES / 2);
    prefetch_line((const void *)(page + (LEAVES_AHEAD + 1) * page_bytes));
}

int warm_next(struct warm_read *read, enum tiers_space space, const void *after, size_t after_len,
              const void **ret_key, size_t *ret_key_len, struct warm_item *ret_item)
{
    assert(read->begun);
    MDB_cursor *cursor = NULL;
    int error = cursor_prepare(read, space, &cursor);
    if (error) {
        return error;
    }
    if (read->at[space] == NULL) {
        read->ahead = (struct warm_ahead){0};
    }
    struct warm_cursor *walk = &read->walks[space];
    int rc;
    if (after != NULL && after == read->at[space]) {
        leaf_prefetch(read, after);
        rc = warm_cursor_next(walk);
    } else {
        const MDB_val from = warm_val(after, after != NULL ? after_len : 0);
        rc = warm_cursor_seek(walk, read->warm, space, cursor, &from);
    }
    const struct warm_cursor_row *row = warm_cursor_row(walk);
    read->at[space] = rc == 0 ? row->key.mv_data : NULL;
    if (rc != 0) {
        return warm_error(rc);
    }
    warm_ahead_visit(&read->ahead, row->item.mv_data, read->warm->page_bytes);
    error = item_take(read, &row->key, &row->item, ret_item);
    if (error == 0) {
        *ret_key = row->key.mv_data;
        *ret_key_len = row->key.mv_size;
    }
    return error;
}

/* Reads up to `n_max` rows into the array. */
static int segments_collect(struct warm *warm, MDB_txn *txn, struct warm_segment *segments,
                            size_t n_max, size_t *ret_n)
{
    MDB_cursor *cursor = NULL;
    int rc = mdb_cursor_open(txn, warm->segments, &cursor);
    if (rc != 0) {
        return warm_error(rc);
    }
    size_t n = 0;
    int error = 0;
    MDB_val key;
    MDB_val data;
    while (n < n_max && (rc = mdb_cursor_get(cursor, &key, &data, MDB_NEXT)) == 0) {
        struct warm_segment_row row;
        error = warm_segment_row_decode(&key, &data, &row);
        if (error) {
            break;
        }
        segments[n++] = (struct warm_segment){
            .id = warm_segment_id(&key), .bytes = row.bytes, .live_bytes = row.live_bytes};
    }
    mdb_cursor_close(cursor);
    if (error == 0 && rc != 0 && rc != MDB_NOTFOUND) {
        error = warm_error(rc);
    }
    *ret_n = n;
    return error;
}

int warm_segments(struct warm *warm, struct warm_segment **ret_segments, size_t *ret_n)
{
    MDB_txn *txn = NULL;
    int error = warm_error(mdb_txn_begin(warm->env, NULL, MDB_RDONLY, &txn));
    if (error) {
        return error;
    }
    MDB_stat stat;
    error = warm_error(mdb_stat(txn, warm->segments, &stat));
    struct warm_segment *segments = NULL;
    size_t n = 0;
    if (error == 0) {
        segments = malloc((stat.ms_entries + 1) * sizeof(*segments));
        error = segments == NULL ? TIERS_NO_MEMORY
                                 : segments_collect(warm, txn, segments, stat.ms_entries, &n);
    }
    mdb_txn_abort(txn);
    if (error) {
        free(segments);
        return error;
    }
    *ret_segments = segments;
    *ret_n = n;
    return 0;
}
