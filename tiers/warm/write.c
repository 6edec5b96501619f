/* The write transaction of the warm tier: begin, end, items and position. Mover thread only.
 *
 * Items, live bytes of segments and the position change together. The transaction gathers the new
 * figures (position, usage, next segment) beside it. After the durable commit it publishes them
 * under the mutex.
 *
 * After any other failure the caller aborts. A failed commit has already aborted.
 */
#include "warm/private.h"

#include "base/file.h"
#include "base/prefetch.h"
#include "warm/item.h"
#include "warm/page_fill.h"
#include "warm/scrub.h"
#include "warm/spill.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* With less free space than this, a file system may refuse a transaction. */
#define DISK_FREE_BYTES_MIN (64u << 20)
/* A run is copied before it is put. This much stays in the processor's cache. */
#define RUN_BYTES_MAX         (128u << 10)
#define RUN_PREFETCH_DISTANCE 4
/* A value may join a run if it would be small at this ratio. */
#define RUN_COMPRESSION 3

uint64_t warm_disk_free_bytes(const struct warm *warm)
{
    mdb_filehandle_t fd;
    struct statvfs disk;
    if (mdb_env_get_fd(warm->env, &fd) != 0 || fstatvfs(fd, &disk) != 0 || disk.f_blocks == 0) {
        return UINT64_MAX;
    }
    return (uint64_t)disk.f_bavail * disk.f_frsize;
}

static bool disk_short(const struct warm *warm)
{
    return warm_disk_free_bytes(warm) < DISK_FREE_BYTES_MIN;
}

/* Whether the file system refuses this much to a new file. There is no other way to notice a
 * quota. */
static bool quota_short(struct warm *warm)
{
    const char *directory;
    char path[WARM_PATH_BYTES];
    if (mdb_env_get_path(warm->env, &directory) != 0 ||
        snprintf(path, sizeof(path), "%s/probe", directory) >= (int)sizeof(path)) {
        return false;
    }
    int cause = 0;
    int fd = file_open(AT_FDCWD, path, O_WRONLY | O_CREAT, WARM_FILE_MODE);
    if (fd == -1 || file_allocate(fd, FALLOC_FL_KEEP_SIZE, 0, DISK_FREE_BYTES_MIN) != 0) {
        cause = errno;
    }
    if (fd != -1) {
        (void)close(fd);
        (void)file_unlink(AT_FDCWD, path);
    }
    return warm_error(cause) == TIERS_NO_SPACE;
}

int warm_write_error(const struct warm_write *write, int lmdb_error)
{
    if (lmdb_error == EIO &&
        (write->disk_short || disk_short(write->warm) || quota_short(write->warm))) {
        return TIERS_NO_SPACE;
    }
    return warm_error(lmdb_error);
}

int warm_write_begin(struct warm *warm, struct warm_write **ret_write)
{
    struct warm_write *write = calloc(1, sizeof(*write));
    if (write == NULL) {
        return TIERS_NO_MEMORY;
    }
    int rc = mdb_txn_begin(warm->env, NULL, 0, &write->txn);
    if (rc != 0) {
        free(write);
        return warm_error(rc);
    }
    write->warm = warm;
    write->disk_short = disk_short(warm);
    pthread_mutex_lock(&warm->mutex);
    write->position = warm->position;
    write->usage = warm->usage;
    write->next_segment = warm->next_segment;
    write->format = warm->format;
    pthread_mutex_unlock(&warm->mutex);
    write->census = warm->census;
    if (!write->census.compresses && atomic_load(&warm->compresses)) {
        write->census.compresses = true;
        warm_census_pass_add(&write->census);
    }
    *ret_write = write;
    return 0;
}

void warm_write_abort(struct warm_write *write)
{
    warm_buffer_trim(&write->warm->encoder.frame);
    warm_spill_end(write);
    mdb_txn_abort(write->txn);
    free(write);
}

/* Writes the rows of "meta" that follow from the other changes. */
static int meta_rows_put(struct warm_write *write)
{
    const struct warm *warm = write->warm;
    if (warm->dictionaries_due && write->format < WARM_FORMAT_FRAMES) {
        write->format = WARM_FORMAT_FRAMES;
    }
    bool is_new = write->format != warm->format;
    int rc = is_new ? warm_format_put(warm, write->txn, write->format) : 0;
    if (rc == 0 && write->format >= WARM_FORMAT_FRAMES && (is_new || warm->dictionaries_due)) {
        rc = warm_dictionaries_put(&warm->dictionaries, write->txn, warm->meta);
    }
    if (rc == 0 && write->format == WARM_FORMAT_LONG_KEYS) {
        rc = warm_long_count_put(warm, write->txn, write->usage.long_keys);
    }
    write->usage.sums = write->census.sums;
    return warm_write_error(write,
                            rc != 0 ? rc : warm_census_put(&write->census, write->txn, warm->meta));
}

int warm_write_commit(struct warm_write *write)
{
    struct warm *warm = write->warm;
    int error = warm_segment_changes_put(write);
    if (error == 0) {
        error = meta_rows_put(write);
    }
    if (error == 0) {
        error = warm_usage_measure(warm, write->txn, &write->usage);
    }
    if (error) {
        warm_write_abort(write);
        return error;
    }
    warm_buffer_trim(&warm->encoder.frame);
    warm_spill_end(write);
    error = warm_write_error(write, mdb_txn_commit(write->txn));
    if (error == 0) {
        warm->census = write->census;
        warm->dictionaries_due = false;
        pthread_mutex_lock(&warm->mutex);
        warm->position = write->position;
        warm->usage = write->usage;
        warm->next_segment = write->next_segment;
        warm->format = write->format;
        pthread_mutex_unlock(&warm->mutex);
        atomic_fetch_add(&warm->commits, 1);
        if (warm->scrub != NULL) {
            warm_scrub_adjust(warm->scrub, write->passed_digests);
        }
    }
    free(write);
    return error;
}

int warm_write_cursor(struct warm_write *write, enum tiers_space space, MDB_cursor **ret_cursor)
{
    MDB_cursor **cursor = &write->cursors[space];
    int rc = *cursor == NULL ? mdb_cursor_open(write->txn, write->warm->spaces[space], cursor) : 0;
    *ret_cursor = *cursor;
    return warm_error(rc);
}

void warm_write_bytes_set(struct warm *warm, uint64_t bytes)
{
    warm->write_bytes = bytes;
}

bool warm_write_is_full(struct warm *warm, size_t keys, double share)
{
    pthread_mutex_lock(&warm->mutex);
    bool is_full = keys >= warm->usage.write_keys_max &&
                   (double)keys < share * (double)warm->usage.write_sharing_keys;
    pthread_mutex_unlock(&warm->mutex);
    return is_full;
}

uint64_t warm_write_pages_max(struct warm *warm)
{
    pthread_mutex_lock(&warm->mutex);
    uint64_t n = warm->usage.write_pages_max;
    pthread_mutex_unlock(&warm->mutex);
    return n;
}

uint64_t warm_page_bytes(const struct warm *warm)
{
    return warm->page_bytes;
}

/* ---- Items ---- */

int warm_write_get(struct warm_write *write, enum tiers_space space, const void *key,
                   size_t key_len, struct warm_item *ret_item)
{
    MDB_val lookup = warm_val(key, key_len);
    MDB_val data;
    int rc;
    if (warm_key_is_long(key_len)) {
        const struct warm_long_keys keys = warm_write_long_keys(write, space);
        rc = warm_long_get(&keys, &lookup, &data);
    } else {
        MDB_cursor *cursor = NULL;
        int error = warm_write_cursor(write, space, &cursor);
        if (error) {
            return error;
        }
        rc = mdb_cursor_get(cursor, &lookup, &data, MDB_SET);
    }
    return rc != 0 ? warm_error(rc) : warm_item_decode(&lookup, &data, ret_item);
}

/* The scrubber meets a long key at its leaf. */
static bool long_key_is_passed(const struct warm_write *write, enum tiers_space space, MDB_val key)
{
    const struct warm_long_keys keys = warm_write_long_keys(write, space);
    struct warm_long_row row;
    return warm_long_row_last(&keys, &key, &row) == 0 &&
           warm_scrub_passed_leaf(write->warm->scrub, row.bytes, row.len);
}

/* Tells the scrubber about a changed digest; 0 stands for an absent item. The key is in the index. */
static void digest_follow(struct warm_write *write, enum tiers_space space, const void *key,
                          size_t key_len, uint64_t before, uint64_t after)
{
    const struct warm_scrub *scrub = write->warm->scrub;
    if (scrub != NULL && before != after &&
        (warm_key_is_long(key_len) ? long_key_is_passed(write, space, warm_val(key, key_len))
                                   : warm_scrub_passed(scrub, space, key, key_len))) {
        write->passed_digests += after - before;
    }
}

static int last_key_find(struct warm_write *write, enum tiers_space space, MDB_cursor *cursor)
{
    struct warm_last_key *last = &write->last[space];
    MDB_val key = {0};
    MDB_val data;
    int rc = last->known ? 0 : mdb_cursor_get(cursor, &key, &data, MDB_LAST);
    if (rc != 0 && rc != MDB_NOTFOUND) {
        return warm_error(rc);
    }
    if (!last->known && rc == 0) {
        if (key.mv_size > sizeof(last->bytes)) {
            return TIERS_CORRUPT;
        }
        memcpy(last->bytes, key.mv_data, key.mv_size);
        last->len = (uint16_t)key.mv_size;
    }
    last->known = true;
    return 0;
}

/* Makes room for a new item. MDB_KEYEXIST: the key has one, in *data. A key behind all others is
 * appended, so that LMDB fills each page before the next. Otherwise it would leave only two values
 * of a third of a page on each. */
static int room_make(struct warm_write *write, enum tiers_space space, MDB_cursor *cursor,
                     MDB_val *key, MDB_val *data)
{
    struct warm_last_key *last = &write->last[space];
    MDB_val last_key = warm_val(last->bytes, last->len);
    bool behind = last->len == 0 || mdb_cmp(write->txn, mdb_cursor_dbi(cursor), key, &last_key) > 0;
    int rc = behind ? mdb_cursor_put(cursor, key, data, MDB_APPEND | MDB_RESERVE) : MDB_KEYEXIST;
    if (rc == 0) {
        memcpy(last->bytes, key->mv_data, key->mv_size);
        last->len = (uint16_t)key->mv_size;
    } else if (rc == MDB_KEYEXIST) { /* Then it is not behind all others */
        rc = mdb_cursor_put(cursor, key, data, MDB_NOOVERWRITE | MDB_RESERVE);
    }
    return rc;
}

/* `data` has the size of the key's new item, and gets its place. *old becomes the old item, if there is
 * one. */
static int short_reserve(struct warm_write *write, enum tiers_space space, MDB_val *key,
                         MDB_val *data, struct warm_item *old)
{
    MDB_cursor *cursor = NULL;
    int error = warm_write_cursor(write, space, &cursor);
    if (error == 0) {
        error = last_key_find(write, space, cursor);
    }
    if (error) {
        return error;
    }
    const size_t size = data->mv_size;
    int rc = room_make(write, space, cursor, key, data);
    if (rc == MDB_KEYEXIST) {
        error = warm_item_decode(key, data, old);
        if (error) {
            return error;
        }
        *data = (MDB_val){.mv_size = size};
        rc = mdb_cursor_put(cursor, key, data, MDB_RESERVE);
    }
    return rc != 0 ? warm_write_error(write, rc) : 0;
}

/* The same for a long key. */
static int long_reserve(struct warm_write *write, enum tiers_space space, const MDB_val *key,
                        MDB_val *data, struct warm_item *old)
{
    const struct warm_long_keys keys = warm_write_long_keys(write, space);
    int error = warm_write_get(write, space, key->mv_data, key->mv_size, old);
    if (error != 0 && error != TIERS_NOT_FOUND) {
        return error;
    }
    atomic_store(&write->warm->has_long_keys, true);
    write->format = WARM_FORMAT_LONG_KEYS;
    write->usage.long_keys += error == TIERS_NOT_FOUND;
    write->long_changes++;
    return warm_write_error(write, warm_long_reserve(&keys, key, data, 0));
}

int warm_put(struct warm_write *write, enum tiers_space space, const void *key, size_t key_len,
             const struct warm_item *item)
{
    MDB_val lookup = warm_val(key, key_len);
    MDB_val data = {.mv_size = warm_item_size(item)};
    struct warm_item old = {0};
    int error = warm_key_is_long(key_len) ? long_reserve(write, space, &lookup, &data, &old)
                                          : short_reserve(write, space, &lookup, &data, &old);
    if (error) {
        return error;
    }
    warm_item_encode(item, &lookup, data.mv_data);
    write->format = warm_format_with(write->format, item);
    warm_census_follow(&write->census, space, &lookup, &old, item);
    digest_follow(write, space, key, key_len, old.digest, item->digest);
    error = old.cold ? warm_segment_live_remove(write, &old.location) : 0;
    if (error == 0 && item->cold) {
        error = warm_segment_live_add(write, &item->location);
    }
    return error;
}

static bool may_compress(const struct warm_write *write, const struct tiers_record *record)
{
    return record->value_len >= WARM_COMPRESSED_VALUE_MIN && write->census.compresses &&
           record->space == TIERS_SPACE_USER;
}

/* Its frame is valid until the next call. */
static struct warm_item item_of(struct warm_write *write, const struct tiers_record *record)
{
    struct warm_item item = {.meta = *tiers_record_meta(record),
                             .digest = tiers_record_digest(record),
                             .value = tiers_record_value(record),
                             .value_len = record->value_len};
    if (record->has_claims) {
        item.claims = *tiers_record_claims(record);
    }
    if (may_compress(write, record)) {
        (void)warm_encode(&write->warm->encoder, &write->warm->dictionaries, item.value, &item);
    }
    return item;
}

int warm_put_record(struct warm_write *write, const struct tiers_record *record)
{
    const struct warm_item item = item_of(write, record);
    return warm_put(write, record->space, tiers_record_key(record), record->key_len, &item);
}

static bool is_small(const struct warm_write *write, size_t key_len, size_t stored_len)
{
    return !warm_key_is_long(key_len) && key_len + stored_len <= write->warm->page_bytes / 4;
}

/* Whether the record may make a small item without claims, in the space and before the key `end`. */
static bool run_takes(const struct warm_write *write, enum tiers_space space,
                      const struct tiers_record *record, const MDB_val *end)
{
    MDB_val key = warm_val(tiers_record_key(record), record->key_len);
    size_t hoped_len = record->value_len / (may_compress(write, record) ? RUN_COMPRESSION : 1);
    return record->space == space && !record->tombstone && !record->has_claims &&
           is_small(write, record->key_len, hoped_len) &&
           mdb_cmp(write->txn, write->warm->spaces[space], &key, end) < 0;
}

int warm_put_run(struct warm_write *write, const struct tiers_record *const *records, size_t n,
                 size_t *ret_n)
{
    assert(n >= WARM_RUN_MIN);
    enum tiers_space space = records[0]->space;
    MDB_cursor *cursor = NULL;
    int error = warm_write_cursor(write, space, &cursor);
    if (error) {
        return error;
    }
    MDB_val key = warm_val(tiers_record_key(records[0]), records[0]->key_len);
    MDB_val end = warm_short_bound(&key);
    MDB_val data;
    int rc = mdb_cursor_get(cursor, &end, &data, MDB_SET_RANGE);
    if (rc != 0 || !run_takes(write, space, records[WARM_RUN_MIN - 1], &end)) {
        *ret_n = 0; /* Behind all keys, warm_put fills the pages itself */
        return rc == MDB_NOTFOUND ? 0 : warm_error(rc);
    }
    struct warm_page_fill fill = {0};
    size_t i = 0;
    for (; i < n && fill.used < RUN_BYTES_MAX && run_takes(write, space, records[i], &end); i++) {
        if (i + RUN_PREFETCH_DISTANCE < n) { /* Neighbours are mostly of one size */
            prefetch_bytes(records[i + RUN_PREFETCH_DISTANCE], records[i]->charge);
        }
        const struct warm_item item = item_of(write, records[i]);
        if (!is_small(write, records[i]->key_len, warm_stored_len(&item))) {
            break;
        }
        key = warm_val(tiers_record_key(records[i]), records[i]->key_len);
        unsigned char *place = warm_page_fill_add(&fill, &key, warm_item_size(&item));
        if (place == NULL) {
            error = TIERS_NO_MEMORY;
            break;
        }
        warm_item_encode(&item, &key, place);
        write->format = warm_format_with(write->format, &item);
        warm_census_follow(&write->census, space, &key, NULL, &item);
        digest_follow(write, space, key.mv_data, key.mv_size, 0, item.digest);
    }
    error = error == 0 && i > 0 ? warm_page_fill_put(write, cursor, &fill, &key) : error;
    warm_page_fill_free(&fill);
    *ret_n = i;
    return error;
}

int warm_delete(struct warm_write *write, enum tiers_space space, const void *key, size_t key_len)
{
    struct warm_item old = {0};
    int error = warm_write_get(write, space, key, key_len, &old);
    if (error) {
        return error == TIERS_NOT_FOUND ? 0 : error;
    }
    const MDB_val deleted = warm_val(key, key_len);
    warm_census_follow(&write->census, space, &deleted, &old, NULL);
    digest_follow(write, space, key, key_len, old.digest, 0);
    if (warm_key_is_long(key_len)) {
        const struct warm_long_keys keys = warm_write_long_keys(write, space);
        write->usage.long_keys--;
        write->long_changes++;
        error = warm_write_error(write, warm_long_delete(&keys, &deleted));
    } else { /* The look-up has left the cursor on the item. */
        error = warm_write_error(write, mdb_cursor_del(write->cursors[space], 0));
    }
    if (error == 0 && old.cold) {
        error = warm_segment_live_remove(write, &old.location);
    }
    return error;
}

int warm_set_position(struct warm_write *write, const struct tiers_position *position)
{
    unsigned char bytes[WARM_POSITION_ROW_BYTES];
    warm_position_encode(position, bytes);
    MDB_val key = warm_val(WARM_META_POSITION, strlen(WARM_META_POSITION));
    MDB_val data = warm_val(bytes, sizeof(bytes));
    int error = warm_write_error(write, mdb_put(write->txn, write->warm->meta, &key, &data, 0));
    if (error == 0) {
        write->position = *position;
    }
    return error;
}
