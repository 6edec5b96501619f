/* Reads all rows of a warm index from a snapshot (a *copy*), and writes such rows to a new index (a
 * *fill*). See warm/copy.h.
 *
 * A copy holds one snapshot from open to close. It leaves out the *kept versions*, the replaced
 * versions of keys that the index still stores. So it subtracts their cold records from the counts
 * of each segment.
 *
 * A fill puts the items straight into the oldest run (warm/runs.h), because they arrive in key
 * order. It uses transactions of bounded size. It syncs once at the end, or at each commit if it
 * may have to resume. A row that is malformed or out of order fails with TIERS_CORRUPT.
 *
 * warm/warm.h defines the terms.
 */
#include "warm/copy.h"

#include "base/damage_site.h"
#include "base/file.h"
#include "base/number.h"
#include "warm/block/item.h"
#include "warm/find.h"
#include "warm/lmdb/cursor.h"
#include "warm/private.h"
#include "warm/purge.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* A fill commits after this many bytes. Smaller transactions would leave more blocks partly empty.
 * Larger ones would need more memory for their list of pages. */
#define TRANSACTION_BYTES_MAX (64u << 20)

struct warm_copy {
    struct warm_read *read;
    /* Remembers where the last look-up ended, which speeds up look-ups in ascending key order. That
     * is the order in which values are appended to the cold tier. */
    struct warm_finger finger;
    /* Reads the current table. NULL for the tables of user and system keys, which warm_next reads.
     */
    MDB_cursor *cursor;
    enum warm_copy_table table;
    const void *key; /* The key that was read last from the table. NULL: none yet */
    size_t key_len;
    struct tiers_position position;
    uint64_t format;
    /* The cold records of kept versions in each segment, sorted by segment id. They are subtracted
     * from the segment's row, because a copy has no kept versions. */
    struct warm_segment_tallies shares;
    bool has_shares;
    unsigned char segment_row[WARM_SEGMENT_ROW_BYTES];
};

static bool names_dictionaries(const MDB_val *key)
{
    return key->mv_size == strlen(WARM_META_DICTIONARIES) &&
           memcmp(key->mv_data, WARM_META_DICTIONARIES, key->mv_size) == 0;
}

int warm_copy_row_decode(enum warm_copy_table table, struct warm_copy_row *row,
                         struct warm_dictionaries *dictionaries)
{
    const MDB_val key = warm_val(row->key, row->key_len), data = warm_val(row->bytes, row->len);
    struct warm_segment_row counts;
    if (table < WARM_COPY_SEGMENTS) {
        if (row->key_len == 0 || row->key_len > TIERS_LONG_KEY_BYTES_MAX) {
            return DAMAGE_FOUND(TIERS_CORRUPT);
        }
        return warm_item_decode(&key, &data, &row->item);
    }
    if (table == WARM_COPY_DICTIONARIES && names_dictionaries(&key)) {
        if (dictionaries->n != 0) {
            return DAMAGE_FOUND(TIERS_CORRUPT);
        }
        return warm_dictionaries_load(dictionaries, &data);
    }
    if (table == WARM_COPY_DICTIONARIES) {
        if (!warm_purge_has_row(row->key, row->key_len)) {
            return DAMAGE_FOUND(TIERS_CORRUPT);
        }
        return 0;
    }
    const int error = warm_segment_row_decode(&key, &data, &counts);
    if (error == 0) {
        row->segment = (struct warm_segment){.id = warm_segment_id(&key),
                                             .bytes = counts.bytes,
                                             .live_bytes = counts.live_bytes,
                                             .live_records = counts.live_records};
    }
    return error;
}

/* Begins the snapshot, and reads its position and format. A new index has no position yet. */
static int snapshot_take(struct warm_copy *copy, struct warm *warm)
{
    int error = warm_snapshot_open(warm, &copy->read);
    if (error) {
        return error;
    }
    MDB_txn *txn = warm_read_view(copy->read)->txn;
    error = warm_position_get(txn, warm->meta, &copy->position);
    if (error != 0 && error != TIERS_NOT_FOUND) {
        return error;
    }
    return warm_format_get(warm, txn, &copy->format);
}

int warm_copy_open(struct warm *warm, struct warm_copy **ret_copy)
{
    struct warm_copy *copy = calloc(1, sizeof(*copy));
    if (copy == NULL) {
        return TIERS_NO_MEMORY;
    }
    const int error = snapshot_take(copy, warm);
    if (error) {
        warm_copy_close(copy);
        return error;
    }
    warm_read_view(copy->read)->finger = &copy->finger;
    *ret_copy = copy;
    return 0;
}

void warm_copy_close(struct warm_copy *copy)
{
    mdb_cursor_close(copy->cursor);
    warm_read_close(copy->read);
    free(copy->shares.items);
    free(copy);
}

void warm_copy_position(const struct warm_copy *copy, struct tiers_position *ret_position)
{
    *ret_position = copy->position;
}

/* Walks all kept versions, and adds up their cold records for each segment. A snapshot that skips
 * damage accepts an incomplete count. */
static int shares_count(struct warm_copy *copy)
{
    const void *key = NULL;
    size_t key_len = 0;
    struct warm_item item;
    int error = 0;
    copy->shares.n = 0;
    while (error == 0 && (error = warm_next(copy->read, WARM_SPACE_KEPT, key, key_len, &key,
                                            &key_len, &item)) == 0) {
        if (item.cold) {
            error = warm_segment_tallies_add(&copy->shares, &item);
        }
    }
    copy->has_shares = error == TIERS_NOT_FOUND ||
                       (error == TIERS_CORRUPT && warm_read_view(copy->read)->skips_damage);
    return copy->has_shares ? 0 : error;
}

/* Decodes the row of a segment, after subtracting the records of kept versions from its counts. */
static int segment_take(struct warm_copy *copy, struct warm_copy_row *row)
{
    const MDB_val key = warm_val(row->key, row->key_len), data = warm_val(row->bytes, row->len);
    struct warm_segment_row counts;
    int error;
    if (copy->format >= WARM_FORMAT_KEPT && !copy->has_shares) {
        error = shares_count(copy);
        if (error) {
            return error;
        }
    }
    error = warm_segment_row_decode(&key, &data, &counts);
    if (error) {
        return error;
    }
    const struct warm_segment_tally *kept =
        warm_segment_tally_of(&copy->shares, warm_segment_id(&key));
    if (kept == NULL) {
        return TIERS_NO_MEMORY;
    }
    counts.live_bytes -= kept->counted.live_bytes;
    counts.live_records -= kept->counted.live_records;
    warm_segment_row_encode(&counts, row->key, copy->segment_row);
    row->bytes = copy->segment_row;
    return warm_copy_row_decode(WARM_COPY_SEGMENTS, row, NULL);
}

int warm_copy_table(struct warm_copy *copy, enum warm_copy_table table)
{
    assert(table < WARM_COPY_TABLES);
    const struct warm_view *view = warm_read_view(copy->read);
    mdb_cursor_close(copy->cursor);
    copy->cursor = NULL;
    copy->table = table;
    copy->key = NULL;
    if (table < WARM_COPY_SEGMENTS) {
        return 0;
    }
    const MDB_dbi tree = table == WARM_COPY_SEGMENTS ? view->warm->segments : view->warm->meta;
    return warm_error(mdb_cursor_open(view->txn, tree, &copy->cursor));
}

static int item_next(struct warm_copy *copy, struct warm_copy_row *row)
{
    const int error = warm_next(copy->read, (enum tiers_space)copy->table, copy->key, copy->key_len,
                                &copy->key, &copy->key_len, &row->item);
    if (error == 0) {
        row->key = copy->key;
        row->key_len = copy->key_len;
        row->bytes = NULL;
        row->len = warm_item_size(&row->item);
    }
    return error;
}

int warm_copy_next(struct warm_copy *copy, struct warm_copy_row *ret_row)
{
    if (copy->cursor == NULL) {
        return item_next(copy, ret_row);
    }
    MDB_val key = {0}, data = {0};
    int rc;
    while ((rc = warm_cursor_get(copy->cursor, &key, &data, MDB_NEXT)) == 0 &&
           copy->table == WARM_COPY_DICTIONARIES && !names_dictionaries(&key) &&
           !warm_purge_has_row(key.mv_data, key.mv_size)) {
        if (warm_long_is_row(&key)) {
            return TIERS_NOT_FOUND;
        }
    }
    if (rc == 0 && copy->table == WARM_COPY_DICTIONARIES && names_dictionaries(&key)) {
        const struct warm_view *view = warm_read_view(copy->read);
        rc = warm_dictionaries_get(view->txn, view->warm->meta, &data);
    }
    if (rc != 0) {
        return warm_error(rc);
    }
    *ret_row = (struct warm_copy_row){
        .key = key.mv_data, .key_len = key.mv_size, .bytes = data.mv_data, .len = data.mv_size};
    if (copy->table == WARM_COPY_SEGMENTS) {
        return segment_take(copy, ret_row);
    }
    if (names_dictionaries(&key) && !warm_dictionaries_intact(&data)) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return 0;
}

struct warm_read *warm_copy_read(struct warm_copy *copy)
{
    return copy->read;
}

const char *warm_copy_directory(struct warm_copy *copy)
{
    return warm_read_view(copy->read)->warm->directory;
}

/* ---- Writing the copied rows to a new index ---- */

struct warm_fill {
    struct warm *warm;
    struct warm_write *write; /* NULL between transactions */
    struct warm_name last;    /* The last key of the previous transaction */
    size_t bytes;             /* Bytes of rows in the current transaction */
    uint64_t segment_last;
    /* If an interrupted fill is resumed: how many of the next keys to skip, because they were
     * committed before the interruption. */
    uint64_t n_ahead;
    struct warm_read *read; /* The snapshot of warm_fill_read, or NULL */
    struct warm_finger finger;
};

int warm_fill_open(const char *directory, uint64_t map_bytes, struct warm_fill **ret_fill,
                   char *error_text, size_t error_text_size)
{
    struct warm_fill *fill = calloc(1, sizeof(*fill));
    if (fill == NULL) {
        return TIERS_NO_MEMORY;
    }
    const int error = warm_open(directory, map_bytes, 0, &fill->warm, error_text, error_text_size);
    if (error) {
        free(fill);
        return error;
    }
    warm_sync_skip(fill->warm);
    warm_name_set(&fill->last, TIERS_SPACE_USER, NULL, 0);
    *ret_fill = fill;
    return 0;
}

static void read_close(struct warm_fill *fill)
{
    warm_read_close(fill->read);
    fill->read = NULL;
}

void warm_fill_close(struct warm_fill *fill)
{
    read_close(fill);
    if (fill->write != NULL) {
        warm_write_abort(fill->write);
    }
    warm_close(fill->warm);
    free(fill);
}

/* The map is at fault if it ends within reach of one transaction, and before the disk does. With
 * its half-empty pages, a transaction takes up to about twice the bytes of its rows. */
bool warm_fill_map_is_full(const struct warm_fill *fill, uint64_t *ret_map_bytes)
{
    const struct warm *warm = fill->warm;
    MDB_envinfo info = {0};
    (void)mdb_env_info(warm->env, &info);
    const uint64_t used_bytes = (uint64_t)info.me_last_pgno * warm->page_bytes;
    const uint64_t left_bytes = warm->map_bytes - number_min(used_bytes, warm->map_bytes);
    *ret_map_bytes = warm->map_bytes;
    return left_bytes < 4 * TRANSACTION_BYTES_MAX && left_bytes < warm_disk_free_bytes(warm);
}

static int fill_begin(struct warm_fill *fill)
{
    if (fill->write != NULL) {
        return 0;
    }
    read_close(fill);
    const int error = warm_transaction_begin(fill->warm, &fill->write);
    if (error == 0) {
        fill->write->last = fill->last;
        warm_appender_begin(&fill->write->appender, &fill->write->view.runs->runs[0]);
    }
    return error;
}

static int fill_commit(struct warm_fill *fill)
{
    assert(fill->write != NULL);
    fill->last = fill->write->last;
    int error = warm_write_commit(fill->write);
    fill->write = NULL;
    fill->bytes = 0;
    if (error == 0 && file_write_back(fill->warm->fd) != 0) {
        error = warm_error(errno);
    }
    return error;
}

int warm_fill_commit(struct warm_fill *fill)
{
    if (fill->write == NULL) {
        return 0;
    }
    return fill_commit(fill);
}

/* Writes placeholder rows for the id of the next cold segment and for the log position. Without
 * these rows, an index with keys and segments cannot be opened again. */
static int placeholders_put(struct warm_write *write)
{
    const int rc = warm_meta_numbers_put(write->view.txn, write->view.warm->meta,
                                         WARM_META_NEXT_SEGMENT, &write->next_segment, 1);
    if (rc != 0) {
        return warm_write_error(write, rc);
    }
    return warm_set_position(write, &(struct tiers_position){0});
}

int warm_fill_resume(struct warm_fill *fill, uint64_t n_keys,
                     struct warm_dictionaries *dictionaries)
{
    struct warm *warm = fill->warm;
    MDB_val row;
    if (warm->runs->totals.keys < n_keys) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    fill->n_ahead = warm->runs->totals.keys - n_keys;
    int error = warm_error(mdb_env_set_flags(warm->env, MDB_NOSYNC, 0));
    if (error) {
        return error;
    }
    error = fill_begin(fill);
    if (error) {
        return error;
    }
    error = placeholders_put(fill->write);
    if (error || dictionaries == NULL) {
        return error;
    }
    error = warm_error(warm_dictionaries_get(fill->write->view.txn, warm->meta, &row));
    if (error) {
        return error;
    }
    return warm_dictionaries_load(dictionaries, &row);
}

/* Adds a segment with its size. Its live records were already counted when the items were put. */
static int segment_fill(struct warm_fill *fill, const struct warm_segment *segment)
{
    if (segment->id <= fill->segment_last) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    fill->segment_last = segment->id;
    return warm_segment_put(fill->write, segment->id, segment->bytes);
}

static int meta_fill(struct warm_fill *fill, const struct warm_copy_row *row)
{
    struct warm *warm = fill->warm;
    MDB_val key = warm_val(row->key, row->key_len), data = warm_val(row->bytes, row->len);
    if (!names_dictionaries(&key)) {
        return warm_write_error(fill->write,
                                mdb_put(fill->write->view.txn, warm->meta, &key, &data, 0));
    }
    warm->dictionaries_due = true;
    if (warm->dictionaries.n > 0) {
        return 0;
    }
    return warm_dictionaries_load(&warm->dictionaries, &data);
}

int warm_fill_write(struct warm_fill *fill, size_t bytes, struct warm_write **ret_write)
{
    int error;
    if (fill->bytes >= TRANSACTION_BYTES_MAX) {
        error = fill_commit(fill);
        if (error) {
            return error;
        }
    }
    error = fill_begin(fill);
    if (error) {
        return error;
    }
    fill->bytes += bytes;
    *ret_write = fill->write;
    return 0;
}

int warm_fill_row(struct warm_fill *fill, enum warm_copy_table table,
                  const struct warm_copy_row *row)
{
    struct warm_write *write = NULL;
    int error = warm_fill_write(fill, row->key_len + row->len, &write);
    if (error) {
        return error;
    }
    if (table == WARM_COPY_SEGMENTS) {
        return segment_fill(fill, &row->segment);
    }
    if (table > WARM_COPY_SEGMENTS) {
        return meta_fill(fill, row);
    }
    if (fill->n_ahead > 0) {
        fill->n_ahead--;
        return 0;
    }
    error = warm_put(write, (enum tiers_space)table, row->key, row->key_len, &row->item);
    if (error == TIERS_INVALID) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return error;
}

int warm_fill_read(struct warm_fill *fill, struct warm_read **ret_read)
{
    read_close(fill);
    int error = warm_fill_commit(fill);
    if (error) {
        return error;
    }
    error = warm_snapshot_open(fill->warm, &fill->read);
    if (error) {
        return error;
    }
    warm_read_view(fill->read)->finger = &fill->finger;
    *ret_read = fill->read;
    return 0;
}

int warm_fill_end(struct warm_fill *fill, const struct tiers_position *position)
{
    int error = fill_begin(fill);
    if (error) {
        return error;
    }
    /* The values were stored as they came, so some may still gain by compression. */
    warm_sweep_state_pass_add(&fill->write->sweep_state);
    error = warm_set_position(fill->write, position);
    if (error) {
        return error;
    }
    error = fill_commit(fill);
    if (error) {
        return error;
    }
    return warm_error(mdb_env_sync(fill->warm->env, 1));
}
