/* Writes an index in an earlier format, with one row for each key (tiers/warm/private.h). The
 * engine only reads such an index, and moves its rows into runs. */
#ifndef TIERKV_TESTS_WARM_ROWS_INDEX_H
#define TIERKV_TESTS_WARM_ROWS_INDEX_H

#include "base/bytes.h"
#include "lib/test.h"
#include "record/record.h"
#include "warm/block/frame.h"
#include "warm/block/item.h"
#include "warm/lmdb/layout.h"
#include "warm/lmdb/page_size.h"
#include "warm/private.h"

#include <stdio.h>
#include <unistd.h>

#define ROWS_INDEX_MAP_BYTES (256u << 20)

enum rows_index_values {
    ROWS_INDEX_AS_STORED, /* With their frames, their dictionaries and the sums of their sizes */
    ROWS_INDEX_PLAIN      /* Without any of these, as the first two formats have them */
};

struct rows_index {
    struct warm_read *read; /* Of the index that is replaced */
    enum rows_index_values values;
    MDB_env *env;
    MDB_txn *txn;
    MDB_dbi items[2], segments, meta;
    uint64_t format; /* The lowest one that holds the items so far */
    uint64_t n_long_keys;
    uint64_t head_bytes; /* Of the frames that have got their heads back */
};

static inline void rows_index_format_need(struct rows_index *index, bool is_needed, uint64_t format)
{
    if (is_needed && index->format < format) {
        index->format = format;
    }
}

static inline void rows_index_file_open(struct rows_index *index, const char *path)
{
    assert_int_equal(mdb_env_create(&index->env), 0);
    assert_int_equal(mdb_env_set_maxdbs(index->env, 8), 0);
    assert_int_equal(mdb_env_set_mapsize(index->env, ROWS_INDEX_MAP_BYTES), 0);
    assert_int_equal(mdb_env_open(index->env, path, MDB_NOSUBDIR | MDB_NOLOCK | MDB_NOSYNC, 0600),
                     0);
}

/* Creates the file with its four trees, and leaves the first transaction open. */
static inline void rows_index_create(struct rows_index *index, const char *path)
{
    mdb_filehandle_t fd;
    rows_index_file_open(index, path);
    assert_int_equal(mdb_env_get_fd(index->env, &fd), 0);
    assert_int_equal(warm_page_size_set(fd, WARM_PAGE_SIZE_BYTES), 0);
    mdb_env_close(index->env);
    rows_index_file_open(index, path);
    assert_int_equal(mdb_txn_begin(index->env, NULL, 0, &index->txn), 0);
    assert_int_equal(mdb_dbi_open(index->txn, WARM_USER_TREE, MDB_CREATE, &index->items[0]), 0);
    assert_int_equal(mdb_dbi_open(index->txn, WARM_SYSTEM_TREE, MDB_CREATE, &index->items[1]), 0);
    assert_int_equal(mdb_dbi_open(index->txn, WARM_SEGMENTS_TREE, MDB_CREATE, &index->segments), 0);
    assert_int_equal(mdb_dbi_open(index->txn, WARM_META_TREE, MDB_CREATE, &index->meta), 0);
}

static inline void rows_index_item_put(struct rows_index *index, enum tiers_space space,
                                       MDB_val key, struct warm_item *item)
{
    if (index->values == ROWS_INDEX_PLAIN && item->frame != NULL) {
        assert_int_equal(warm_value(index->read, item, &item->value), 0);
        item->frame = NULL;
        item->dictionary = 0;
    }
    struct warm_frame_buffer room;
    if (item->frame != NULL) {
        const struct cold_frame whole =
            warm_cold_frame(warm_read_view(index->read)->warm, item, &room);
        index->head_bytes += whole.n_bytes - item->frame_len;
        item->frame = whole.bytes;
        item->frame_len = (uint32_t)whole.n_bytes;
        item->is_headless = false;
    }
    rows_index_format_need(index, record_claimed(&item->claims), WARM_FORMAT_CLAIMS);
    rows_index_format_need(index, item->frame != NULL, WARM_FORMAT_FRAMES);
    rows_index_format_need(index, warm_key_is_long(key.mv_size), WARM_FORMAT_LONG_KEYS);
    MDB_val row = {.mv_size = warm_item_size(item)};
    if (warm_key_is_long(key.mv_size)) {
        const struct warm_long_keys keys = {index->txn, index->meta, space};
        assert_int_equal(warm_long_reserve(&keys, &key, &row), 0);
        index->n_long_keys++;
    } else {
        assert_int_equal(
            mdb_put(index->txn, index->items[space], &key, &row, MDB_RESERVE | MDB_APPEND), 0);
    }
    warm_item_encode(item, &key, row.mv_data);
}

static inline void rows_index_items_copy(struct rows_index *index, enum tiers_space space)
{
    const void *key = NULL;
    size_t key_len = 0;
    struct warm_item item;
    int error;
    while ((error = warm_next(index->read, space, key, key_len, &key, &key_len, &item)) == 0) {
        rows_index_item_put(index, space, warm_val(key, key_len), &item);
    }
    assert_int_equal(error, TIERS_NOT_FOUND);
}

static inline void rows_index_segments_copy(struct rows_index *index)
{
    const struct warm_view *view = warm_read_view(index->read);
    MDB_cursor *cursor = NULL;
    MDB_val key, row;
    assert_int_equal(mdb_cursor_open(view->txn, view->warm->segments, &cursor), 0);
    while (mdb_cursor_get(cursor, &key, &row, MDB_NEXT) == 0) {
        assert_int_equal(mdb_put(index->txn, index->segments, &key, &row, 0), 0);
    }
    mdb_cursor_close(cursor);
}

static inline void rows_index_meta_put(struct rows_index *index, const char *name, MDB_val row)
{
    MDB_val key = warm_val(name, strlen(name));
    assert_int_equal(mdb_put(index->txn, index->meta, &key, &row, 0), 0);
}

/* Copies a row of "meta", if there is one of that name. */
static inline void rows_index_meta_copy(struct rows_index *index, const char *name)
{
    const struct warm_view *view = warm_read_view(index->read);
    MDB_val key = warm_val(name, strlen(name)), row;
    if (mdb_get(view->txn, view->warm->meta, &key, &row) == 0) {
        rows_index_meta_put(index, name, row);
    }
}

static inline void rows_index_meta_write(struct rows_index *index)
{
    const struct warm *warm = warm_read_view(index->read)->warm;
    unsigned char format[16] = "TKVWARM", count[WARM_NUMBER_ROW_BYTES];
    bytes_little_endian_put(format + 8, index->format, 8);
    rows_index_meta_put(index, WARM_META_FORMAT, warm_val(format, sizeof(format)));
    rows_index_meta_copy(index, WARM_META_POSITION);
    rows_index_meta_copy(index, WARM_META_NEXT_SEGMENT);
    if (index->format >= WARM_FORMAT_FRAMES) {
        rows_index_meta_copy(index, WARM_META_DICTIONARIES);
    }
    if (index->format == WARM_FORMAT_LONG_KEYS) {
        const MDB_val key = warm_val(WARM_META_LONG_KEYS, strlen(WARM_META_LONG_KEYS));
        warm_number_encode(&key, index->n_long_keys, count);
        rows_index_meta_put(index, WARM_META_LONG_KEYS, warm_val(count, sizeof(count)));
    }
    if (index->values == ROWS_INDEX_AS_STORED) {
        struct warm_sweep_state sweep_state = warm->sweep_state;
        sweep_state.sums.stored_bytes += index->head_bytes;
        assert_int_equal(warm_sweep_state_put(&sweep_state, index->txn, index->meta), 0);
    }
}

/* Replaces the closed index in `directory` by one of rows with the same keys, and returns its
 * format. The index must have no kept versions. Both meta pages of the new file lead to all keys. */
static inline uint64_t rows_index_make(const char *directory, enum rows_index_values values)
{
    char new_path[WARM_PATH_BYTES], path[WARM_PATH_BYTES];
    struct rows_index index = {.values = values, .format = WARM_FORMAT_PLAIN};
    struct warm *warm = NULL;
    snprintf(new_path, sizeof(new_path), "%s/rows.mdb", directory);
    snprintf(path, sizeof(path), "%s/data.mdb", directory);
    assert_int_equal(warm_open(directory, ROWS_INDEX_MAP_BYTES, 0, &warm, NULL, 0), 0);
    assert_int_equal(warm->kept.n, 0);
    assert_int_equal(warm_read_open(warm, &index.read), 0);
    assert_int_equal(warm_read_begin(index.read), 0);

    rows_index_create(&index, new_path);
    rows_index_items_copy(&index, TIERS_SPACE_USER);
    rows_index_items_copy(&index, TIERS_SPACE_SYSTEM);
    rows_index_segments_copy(&index);
    rows_index_meta_write(&index);
    assert_int_equal(mdb_txn_commit(index.txn), 0);
    assert_int_equal(mdb_txn_begin(index.env, NULL, 0, &index.txn), 0);
    rows_index_meta_write(&index);
    assert_int_equal(mdb_txn_commit(index.txn), 0);
    mdb_env_close(index.env);

    warm_read_close(index.read);
    warm_close(warm);
    assert_int_equal(rename(new_path, path), 0);
    return index.format;
}

#endif
