/* Opens and closes the LMDB environment of the warm tier, and keeps the settings of the open index.
 * One thread opens and closes.
 *
 * Opening takes these steps:
 * 1. Lock the directory, or fail with TIERS_LOCKED.
 * 2. Check the file's pages before LMDB reads them (warm/check.h).
 * 3. Open the environment. Extend a truncated file, because reading the map beyond its end would
 *    crash the process. The zero pages then count as damaged.
 * 4. Open or create the trees. Load the format, the runs, the position, the counts and the
 *    dictionaries. An unknown format fails with TIERS_VERSION.
 * 5. Compute the first Bloom filters. If the whole file was checked, read all items, and compare
 *    their digests with the state hash.
 * 6. Sync the directory.
 *
 * Damage fails a step with TIERS_CORRUPT.
 *
 * warm/warm.h defines the terms.
 */
#include "base/damage_site.h"
#include "base/error_text.h"
#include "base/file.h"
#include "warm/check.h"
#include "warm/cursor.h"
#include "warm/extents.h"
#include "warm/filter.h"
#include "warm/filter_file.h"
#include "warm/gaps.h"
#include "warm/layout.h"
#include "warm/merge.h"
#include "warm/moves.h"
#include "warm/page_size.h"
#include "warm/private.h"
#include "warm/reader_table.h"
#include "warm/scrub.h"
#include "warm/vital.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* The smallest map to try. The address space may be limited (ulimit -v, containers, some
 * processors, sanitizers). */
#define MAP_BYTES_LEAST (64ull << 20)
/* By default, a file up to this size is checked whole at opening (warm_check). Checking a larger
 * file would make the start slow. */
#define CHECK_BYTES_MAX_DEFAULT (256ull << 20)
/* Opening computes the Bloom filters for this many bytes of the newest runs. The mover computes the
 * others later. */
#define FILTERED_BYTES (64u << 20)
#define READERS_MAX    1024
/* Room for LMDB's reader table: its header, and a cache line per slot. */
#define READER_TABLE_BYTES (READERS_MAX * 64 + 4096)

static int named_open(const char *directory, const char *name, char *error_text,
                      size_t error_text_size, int *ret_fd)
{
    char path[WARM_PATH_BYTES];
    if (snprintf(path, sizeof(path), "%s/%s", directory, name) >= (int)sizeof(path)) {
        error_text_print(error_text, error_text_size, "the path of %s is too long", directory);
        return TIERS_INVALID;
    }
    int fd = file_open(AT_FDCWD, path, O_RDWR | O_CREAT, WARM_FILE_MODE);
    if (fd < 0) {
        int cause = errno;
        error_text_print(error_text, error_text_size, "cannot open %s: %s", path, strerror(cause));
        return warm_error(cause);
    }
    *ret_fd = fd;
    return 0;
}

int warm_directory_lock(const char *directory, int *ret_fd, char *error_text,
                        size_t error_text_size)
{
    int error = named_open(directory, "LOCK", error_text, error_text_size, ret_fd);
    if (error) {
        return error;
    }
    if (flock(*ret_fd, LOCK_EX | LOCK_NB) != 0) {
        int cause = errno;
        if (cause == EWOULDBLOCK) {
            error_text_print(error_text, error_text_size, "another process uses %s", directory);
            return TIERS_LOCKED;
        }
        error_text_print(error_text, error_text_size, "cannot lock %s/LOCK: %s", directory,
                         strerror(cause));
        return warm_error(cause);
    }
    return 0;
}

/* Whether a store into a mapping of the reader table may find no space, although the file has its
 * blocks. btrfs reserves new ones for each store. */
static bool reader_table_lacks_space(int fd)
{
    enum { FREE_BYTES_MIN = 2 << 20 };
    struct statvfs disk;
    return warm_extents_on_btrfs(fd) && fstatvfs(fd, &disk) == 0 &&
           (uint64_t)disk.f_bavail * disk.f_frsize < FREE_BYTES_MIN;
}

/* Allocates the disk blocks of lock.mdb. LMDB would map its reader table from a sparse file, and on
 * a full disk touching that table would crash the process. */
static int reader_table_allocate(const char *directory, char *error_text, size_t error_text_size)
{
    int fd = -1;
    int error = named_open(directory, "lock.mdb", error_text, error_text_size, &fd);
    if (error) {
        return error;
    }
    int cause = file_reserve(fd, 0, READER_TABLE_BYTES) == 0 ? 0 : errno;
    if (reader_table_lacks_space(fd)) {
        cause = ENOSPC;
    }
    close(fd);
    if (cause != 0 && cause != EOPNOTSUPP && cause != EINVAL) {
        error_text_print(error_text, error_text_size, "cannot allocate %s/lock.mdb: %s", directory,
                         strerror(cause));
        return warm_error(cause);
    }
    return 0;
}

static int environment_create(struct warm *warm, const char *directory, uint64_t map_bytes)
{
    MDB_env *env = NULL;
    int rc = mdb_env_create(&env);
    if (rc != 0) {
        return rc;
    }
    if ((rc = mdb_env_set_mapsize(env, map_bytes)) != 0 ||
        (rc = mdb_env_set_maxreaders(env, READERS_MAX)) != 0 ||
        (rc = mdb_env_set_maxdbs(env, 8)) != 0 || (rc = warm_cursors_guard(env)) != 0 ||
        (rc = mdb_env_open(env, directory, MDB_NOTLS | MDB_NORDAHEAD, WARM_FILE_MODE)) != 0) {
        mdb_env_close(env);
        return rc;
    }
    warm->env = env;
    warm->map_bytes = map_bytes;
    return 0;
}

/* Extends the file to the length that its meta page states. Reading a page beyond the end would
 * crash the process; zeros only count as damage. Even a healthy file may lack pages at its end, if
 * one transaction took and freed them. */
static int file_pad(struct warm *warm, const char *directory, char *error_text,
                    size_t error_text_size)
{
    MDB_envinfo info;
    MDB_stat stat;
    mdb_filehandle_t fd;
    int rc = mdb_env_info(warm->env, &info);
    if (rc != 0 || (rc = mdb_env_stat(warm->env, &stat)) != 0 ||
        (rc = mdb_env_get_fd(warm->env, &fd)) != 0) {
        return warm_error(rc);
    }
    warm->page_bytes = stat.ms_psize;
    warm->moves_extents = warm_extents_move(fd);
    off_t bytes = (off_t)(((uint64_t)info.me_last_pgno + 1) * stat.ms_psize);
    struct stat file;
    if (fstat(fd, &file) != 0 ||
        (file.st_size < bytes && file_truncate(fd, (uint64_t)bytes) != 0)) {
        int cause = errno;
        error_text_print(error_text, error_text_size, "cannot extend %s/data.mdb: %s", directory,
                         strerror(cause));
        return warm_error(cause);
    }
    return 0;
}

/* Creates the file of a new environment. LMDB does not survive a crash during the first write to
 * its file, so the file gets its name only when it is complete. Returns an error of LMDB. */
static int environment_make(const char *directory)
{
    char path[WARM_PATH_BYTES];
    char new_path[WARM_PATH_BYTES];
    if (snprintf(path, sizeof(path), "%s/data.mdb", directory) >= (int)sizeof(path) ||
        snprintf(new_path, sizeof(new_path), "%s/new.mdb", directory) >= (int)sizeof(new_path)) {
        return ENAMETOOLONG;
    }
    if (access(path, F_OK) == 0) {
        return 0;
    }
    /* Create the file only if it is certainly absent. A new file must not replace one that merely
     * could not be accessed. */
    if (errno != ENOENT || (file_unlink(AT_FDCWD, new_path) != 0 && errno != ENOENT)) {
        return errno;
    }
    MDB_env *env = NULL;
    int rc = mdb_env_create(&env);
    if (rc != 0) {
        return rc;
    }
    rc = mdb_env_open(env, new_path, MDB_NOSUBDIR | MDB_NOLOCK, WARM_FILE_MODE);
    mdb_filehandle_t fd = -1;
    if (rc == 0) {
        rc = mdb_env_get_fd(env, &fd);
    }
    if (rc == 0) {
        rc = warm_page_size_set(fd, WARM_PAGE_SIZE_BYTES);
    }
    if (rc == 0) {
        rc = mdb_env_sync(env, 1);
    }
    mdb_env_close(env);
    if (rc != 0) {
        return rc;
    }
    return file_rename(AT_FDCWD, new_path, path) == 0 ? 0 : errno;
}

static bool address_space_has(uint64_t bytes)
{
    void *range = mmap(NULL, bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    return range != MAP_FAILED && munmap(range, bytes) == 0;
}

/* Returns the default map size, halved until twice that size fits into the address space. */
static uint64_t map_bytes_fitting(void)
{
    uint64_t bytes = WARM_MAP_BYTES_DEFAULT;
    while (bytes > MAP_BYTES_LEAST && !address_space_has(2 * bytes)) {
        bytes /= 2;
    }
    return bytes;
}

/* Creates LMDB's file if it is missing, maps it, clears stale readers, and extends a truncated
 * file. */
static int environment_open(struct warm *warm, const char *directory, uint64_t map_bytes,
                            char *error_text, size_t error_text_size)
{
    int rc = environment_make(directory);
    if (rc == 0) {
        if (map_bytes == 0) {
            map_bytes = map_bytes_fitting();
        }
        rc = environment_create(warm, directory, map_bytes);
    }
    if (rc == ENOMEM) {
        error_text_print(
            error_text, error_text_size,
            "cannot open %s/data.mdb: the address space has no room for warm_map_bytes (%llu): "
            "lower it, or raise the limit (ulimit -v)",
            directory, (unsigned long long)map_bytes);
        return warm_error(rc);
    }
    if (rc != 0) {
        error_text_print(error_text, error_text_size, "cannot open %s/data.mdb: %s", directory,
                         mdb_strerror(rc));
        return warm_error(rc);
    }
    int dead;
    /* Free the reader slots of a killed process, which would pin old pages for ever. */
    rc = mdb_reader_check(warm->env, &dead);
    if (rc != 0) {
        error_text_print(error_text, error_text_size, "cannot clear the readers of %s/lock.mdb: %s",
                         directory, mdb_strerror(rc));
        return warm_error(rc);
    }
    warm_reader_table_detach(directory);
    return file_pad(warm, directory, error_text, error_text_size);
}

static int file_check(struct warm *warm, const char *directory, uint64_t bytes_max, bool is_lenient,
                      char *error_text, size_t error_text_size)
{
    char path[WARM_PATH_BYTES];
    if (snprintf(path, sizeof(path), "%s/data.mdb", directory) >= (int)sizeof(path)) {
        return 0; /* environment_make reports that the path is too long */
    }
    warm->is_checked = access(path, F_OK) != 0 && errno == ENOENT;
    if (warm->is_checked) {
        return 0;
    }
    return warm_check(path, bytes_max != 0 ? bytes_max : CHECK_BYTES_MAX_DEFAULT, is_lenient,
                      &warm->is_checked, error_text, error_text_size);
}

/* Opens the trees. The very first transaction creates all of them. If one is missing later, its
 * keys are lost: creating it again would hide that. */
static int databases_open(struct warm *warm, MDB_txn *txn, bool *ret_made)
{
    const struct {
        const char *name;
        MDB_dbi *dbi;
    } trees[] = {{WARM_USER_TREE, &warm->trees[WARM_TREE_USER]},
                 {WARM_SYSTEM_TREE, &warm->trees[WARM_TREE_SYSTEM]},
                 {WARM_SEGMENTS_TREE, &warm->segments},
                 {WARM_META_TREE, &warm->meta}};
    MDB_stat stat;
    int rc = mdb_dbi_open(txn, NULL, 0, &warm->main);
    if (rc == 0) {
        rc = mdb_stat(txn, warm->main, &stat);
    }
    if (rc != 0) {
        return warm_error(rc);
    }
    *ret_made = stat.ms_entries == 0;
    for (size_t i = 0; i < sizeof(trees) / sizeof(*trees) && rc == 0; i++) {
        rc = mdb_dbi_open(txn, trees[i].name, *ret_made ? MDB_CREATE : 0, trees[i].dbi);
    }
    if (rc == MDB_NOTFOUND) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return warm_error(rc);
}

int warm_run_trees_open(struct warm *warm, MDB_txn *txn, unsigned flags)
{
    const int rc = mdb_dbi_open(txn, WARM_BLOCKS_TREE, flags, &warm->trees[WARM_TREE_BLOCKS]);
    if (rc != 0) {
        return rc;
    }
    return mdb_dbi_open(txn, WARM_VALUES_TREE, flags, &warm->trees[WARM_TREE_VALUES]);
}

/* Gives a new index the trees and the rows of "meta" that WARM_FORMAT_WIDE requires. Its only run
 * is the empty base. Returns an error of LMDB. */
static int format_create(struct warm *warm, MDB_txn *txn)
{
    int rc = warm_run_trees_open(warm, txn, MDB_CREATE);
    if (rc != 0) {
        return rc;
    }
    rc = warm_runs_put(&(struct warm_runs){.n = 1}, txn, warm->meta);
    if (rc != 0) {
        return rc;
    }
    rc = warm_dictionaries_put(&warm->dictionaries, false, txn, warm->meta);
    if (rc != 0) {
        return rc;
    }
    rc = warm_kept_put(&warm->kept, txn, warm->meta);
    if (rc != 0) {
        return rc;
    }
    return warm_format_put(warm, txn, WARM_FORMAT_WIDE);
}

static uint64_t rows_count(MDB_txn *txn, MDB_dbi tree)
{
    MDB_stat stat = {0};
    (void)mdb_stat(txn, tree, &stat); /* mdb_stat fails only for a tree that is not open */
    return stat.ms_entries;
}

/* Computes the key counts for a format without runs, which does not store them. */
static int rows_total(struct warm *warm, MDB_txn *txn)
{
    struct warm_totals *totals = &warm->runs->totals;
    MDB_val key = warm_val(WARM_META_LONG_KEYS, strlen(WARM_META_LONG_KEYS));
    MDB_val row;
    const int rc = mdb_get(txn, warm->meta, &key, &row);
    if (rc != (warm->format == WARM_FORMAT_LONG_KEYS ? 0 : MDB_NOTFOUND)) {
        if (rc == 0 || rc == MDB_NOTFOUND) {
            return DAMAGE_FOUND(TIERS_CORRUPT);
        }
        return warm_error(rc);
    }
    int error = 0;
    if (rc == 0) {
        error = warm_number_decode(&key, &row, &totals->long_keys);
    }
    totals->system_keys = rows_count(txn, warm->trees[WARM_TREE_SYSTEM]);
    totals->keys =
        rows_count(txn, warm->trees[WARM_TREE_USER]) + totals->system_keys + totals->long_keys;
    totals->rows = totals->keys;
    return error;
}

static int runs_load(struct warm *warm, MDB_txn *txn)
{
    const bool has_long_rows = warm_long_any(txn, warm->meta);
    atomic_store(&warm->has_long_keys[WARM_TREE_USER], has_long_rows);
    atomic_store(&warm->has_long_keys[WARM_TREE_SYSTEM], has_long_rows);
    if (warm->format < WARM_FORMAT_RUNS) {
        return rows_total(warm, txn);
    }
    const int rc = warm_run_trees_open(warm, txn, 0);
    if (rc != 0) {
        if (rc == MDB_NOTFOUND) {
            return DAMAGE_FOUND(TIERS_CORRUPT);
        }
        return warm_error(rc);
    }
    atomic_store(&warm->has_long_keys[WARM_TREE_BLOCKS],
                 warm_long_any(txn, warm->trees[WARM_TREE_BLOCKS]));
    return warm_runs_load(warm->runs, txn, warm->meta);
}

/* Loads three rows of the tree "meta": the log position that the index has reached, the flag that
 * the state hash may be wrong, and the id for the next cold segment. The position may be missing
 * only if there are no keys, and the id only if there are no segments. */
static int meta_load(struct warm *warm, MDB_txn *txn)
{
    MDB_val key = warm_val(WARM_META_POSITION, strlen(WARM_META_POSITION));
    MDB_val found;
    int rc = mdb_get(txn, warm->meta, &key, &found);
    if (rc == 0) {
        const int error = warm_position_decode(&found, &warm->position);
        if (error) {
            return error;
        }
    } else if (rc != MDB_NOTFOUND || warm->runs->totals.keys > 0) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    if (warm->format < WARM_FORMAT_RUNS) {
        warm->runs->totals.sum = warm->position.state_hash;
    }
    key = warm_val(WARM_META_INEXACT, strlen(WARM_META_INEXACT));
    warm->is_inexact = mdb_get(txn, warm->meta, &key, &found) == 0;
    warm->next_segment = 1;
    key = warm_val(WARM_META_NEXT_SEGMENT, strlen(WARM_META_NEXT_SEGMENT));
    rc = mdb_get(txn, warm->meta, &key, &found);
    if (rc == 0) {
        return warm_next_segment_decode(&found, &warm->next_segment);
    }
    if (rc != MDB_NOTFOUND || rows_count(txn, warm->segments) > 0) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return 0;
}

/* Syncs the directory, to make the file names durable: LMDB syncs only the files. This is done each
 * time the index is opened, since the process that created the files may have crashed before this
 * point. */
static int names_sync(const char *directory, char *error_text, size_t error_text_size)
{
    int fd = file_open(AT_FDCWD, directory, O_RDONLY | O_DIRECTORY, 0);
    int cause = fd == -1 || file_sync(fd) != 0 ? errno : 0;
    if (fd != -1) {
        close(fd);
    }
    if (cause != 0) {
        error_text_print(error_text, error_text_size, "cannot sync the directory %s: %s", directory,
                         strerror(cause));
    }
    return warm_error(cause);
}

/* Adds up the live records and bytes of all cold segments, into `warm->usage`. */
static int cold_usage_load(struct warm *warm, MDB_txn *txn)
{
    MDB_cursor *cursor = NULL;
    int rc = mdb_cursor_open(txn, warm->segments, &cursor);
    if (rc != 0) {
        return warm_error(rc);
    }
    int error = 0;
    MDB_val key;
    MDB_val data;
    while (error == 0 && (rc = warm_cursor_get(cursor, &key, &data, MDB_NEXT)) == 0) {
        struct warm_segment_row row;
        error = warm_segment_row_decode(&key, &data, &row);
        if (error == 0) {
            warm->usage.cold_keys += row.live_records;
            warm->usage.cold_live_bytes += row.live_bytes;
        }
    }
    mdb_cursor_close(cursor);
    if (error == 0 && rc != MDB_NOTFOUND) {
        error = warm_error(rc);
    }
    return error;
}

/* Loads the dictionaries. From WARM_FORMAT_FRAMES on, a missing row is damage, because compressed
 * values cannot be read without it. */
static int dictionaries_load(struct warm *warm, MDB_txn *txn)
{
    if (warm->format < WARM_FORMAT_FRAMES) {
        return 0;
    }
    MDB_val row;
    const int rc = warm_dictionaries_get(txn, warm->meta, &row);
    if (rc != 0) {
        if (rc == MDB_NOTFOUND) {
            return DAMAGE_FOUND(TIERS_CORRUPT);
        }
        return warm_error(rc);
    }
    return warm_dictionaries_load(&warm->dictionaries, &row);
}

static int usage_load(struct warm *warm, MDB_txn *txn)
{
    const struct warm_view view = {.warm = warm, .txn = txn, .runs = warm->runs};
    warm_sweep_state_load(&warm->sweep_state, txn, warm->meta,
                          warm->runs->totals.keys > warm->runs->totals.system_keys);
    warm->usage.sums = warm->sweep_state.sums;
    return warm_usage_measure(&view, &warm->usage);
}

/* Opens or creates the trees, and loads everything except the dictionaries and the filters. Sets
 * *ret_made if the index is new. */
static int trees_load(struct warm *warm, MDB_txn *txn, bool *ret_made)
{
    int error = databases_open(warm, txn, ret_made);
    if (error) {
        return error;
    }
    if (*ret_made) {
        error = warm_error(format_create(warm, txn));
        if (error) {
            return error;
        }
    }
    error = warm_format_get(warm, txn, &warm->format);
    if (error) {
        return error;
    }
    warm->is_dense = warm->format >= WARM_FORMAT_DENSE;
    warm->is_converted = warm_converted_get(warm, txn);
    error = runs_load(warm, txn);
    if (error) {
        return error;
    }
    error = meta_load(warm, txn);
    if (error) {
        return error;
    }
    error = warm_kept_load(warm, txn);
    if (error) {
        return error;
    }
    error = cold_usage_load(warm, txn);
    if (error) {
        return error;
    }
    return usage_load(warm, txn);
}

/* Runs step 4 of the list at the top of this file, in one write transaction. */
static int contents_load(struct warm *warm, const char *directory, char *error_text,
                         size_t error_text_size)
{
    MDB_txn *txn = NULL;
    bool made = false;
    const char *part = "";
    int error = warm_error(mdb_txn_begin(warm->env, NULL, 0, &txn));
    if (error) {
        goto done;
    }
    error = trees_load(warm, txn, &made);
    if (error) {
        goto done;
    }
    error = dictionaries_load(warm, txn);
    if (error) {
        part = "the dictionaries of ";
        goto done;
    }
    /* A transaction that changes nothing does not advance LMDB's id. */
    warm->runs->transaction = mdb_txn_id(txn) - !made;
    warm_filter_files_load(warm, txn, directory, warm->runs->transaction);
    error = warm_error(mdb_txn_commit(txn));
    txn = NULL;
done:
    if (txn != NULL) {
        mdb_txn_abort(txn);
    }
    if (error) {
        error_text_print(error_text, error_text_size, "cannot use %s%s/data.mdb: %s", part,
                         directory, tiers_strerror(error));
    }
    return error;
}

static int digests_add(struct warm_read *read, enum tiers_space space, uint64_t *digests)
{
    const void *key = NULL;
    size_t key_len = 0;
    struct warm_item item;
    int error;
    while ((error = warm_next(read, space, key, key_len, &key, &key_len, &item)) == 0) {
        *digests += item.digest;
    }
    return error == TIERS_NOT_FOUND ? 0 : error;
}

/* Adds the digests of all user and system keys to *digests. */
static int all_digests_add(struct warm *warm, uint64_t *digests)
{
    struct warm_read *read = NULL;
    int error = warm_read_open(warm, &read);
    if (error) {
        return error;
    }
    error = warm_read_begin(read);
    if (error) {
        goto done;
    }
    error = digests_add(read, TIERS_SPACE_USER, digests);
    if (error) {
        goto done;
    }
    error = digests_add(read, TIERS_SPACE_SYSTEM, digests);
done:
    warm_read_close(read);
    return error;
}

/* Runs step 5 of the list at the top of this file. Reading all items through LMDB is safe only
 * after all pages have been checked. */
static int items_load(struct warm *warm, const char *directory, char *error_text,
                      size_t error_text_size)
{
    uint64_t digests = 0;
    int error = 0;
    if (warm_filters_due(warm)) {
        error = warm_filters_step(warm, FILTERED_BYTES);
    }
    /* In an unchecked file, ignore damage here: a run can be read without its filter, and the mover
     * will report the damage. */
    if (error == TIERS_CORRUPT && !warm->is_checked) {
        error = 0;
    }
    if (error == 0 && warm->is_checked) {
        error = all_digests_add(warm, &digests);
    }
    warm->adds_up = !warm->is_checked || warm->is_inexact || digests == warm->position.state_hash;
    if (error) {
        error_text_print(error_text, error_text_size, "cannot read the keys of %s/data.mdb: %s",
                         directory, tiers_strerror(error));
    }
    return error;
}

/* Scrubs the whole index, and returns 0 if the engine can serve despite any damage found. A damaged
 * header of an overflow page is acceptable only if its row is damaged too. Such a row is never
 * deleted, whereas deleting a sound row would make LMDB trust the header. */
static int scrub_whole_index(struct warm *warm, bool *ret_has_damaged_blocks, char *error_text,
                             size_t error_text_size)
{
    struct warm_scrub *scrub = NULL;
    struct warm_scrub_piece piece = {0};
    int error = warm_scrub_open(warm, &scrub);
    if (error == 0) {
        warm_scrub_tolerate(scrub, NULL);
        error = warm_scrub_step(scrub, UINT64_MAX, &piece);
        if (*warm_scrub_error_text(scrub) != '\0') {
            error_text_print(error_text, error_text_size, "%s", warm_scrub_error_text(scrub));
        }
        warm_scrub_close(scrub);
    }
    *ret_has_damaged_blocks = piece.index_damaged || warm->is_inexact;
    const bool is_tolerable =
        piece.index_damaged ? warm->runs->totals.rows == 0 : !warm->has_damaged_pages;
    if (error != TIERS_NOT_FOUND) {
        return error;
    }
    if (!is_tolerable) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return 0;
}

/* How much damage is accepted when the index is opened. OPEN_SOUND accepts none. OPEN_TOLERANT
 * accepts damaged blocks and items. OPEN_UNREAD does too, and reads no block at all. */
enum opening { OPEN_SOUND, OPEN_TOLERANT, OPEN_UNREAD };

/* Accepts an index with damaged blocks or items. Returns TIERS_CORRUPT if it still has rows of an
 * earlier format, or if a damaged page makes it unsafe to change. */
static int damage_accept(struct warm *warm)
{
    warm->adds_up = true;
    if (warm->runs->totals.rows > 0) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    if (!warm->has_damaged_pages) {
        return 0;
    }
    return scrub_whole_index(warm, &(bool){false}, NULL, 0);
}

/* Runs the steps at the top of this file. After a failure the caller closes `warm`. */
static int index_load(struct warm *warm, const char *directory, uint64_t map_bytes,
                      uint64_t check_bytes_max, enum opening opening, char *error_text,
                      size_t error_text_size)
{
    int error = warm_directory_lock(directory, &warm->lock_fd, error_text, error_text_size);
    if (error) {
        return error;
    }
    error = reader_table_allocate(directory, error_text, error_text_size);
    if (error) {
        return error;
    }
    error = file_check(warm, directory, check_bytes_max, false, error_text, error_text_size);
    if (error == TIERS_CORRUPT && opening != OPEN_SOUND) {
        warm->has_damaged_pages = true;
        error = file_check(warm, directory, check_bytes_max, true, error_text, error_text_size);
    }
    if (error) {
        return error;
    }
    error = environment_open(warm, directory, map_bytes, error_text, error_text_size);
    if (error) {
        return error;
    }
    error = contents_load(warm, directory, error_text, error_text_size);
    if (error) {
        return error;
    }
    if (opening != OPEN_UNREAD) {
        error = items_load(warm, directory, error_text, error_text_size);
        if (opening == OPEN_TOLERANT && (error == 0 || error == TIERS_CORRUPT)) {
            error = damage_accept(warm);
        }
        if (error) {
            return error;
        }
    }
    return names_sync(directory, error_text, error_text_size);
}

/* Allocates the state of an index, and opens it. Frees everything after a failure. */
static int index_open(const char *directory, uint64_t map_bytes, uint64_t check_bytes_max,
                      enum opening opening, struct warm **ret_warm, char *error_text,
                      size_t error_text_size)
{
    struct warm *warm = calloc(1, sizeof(*warm));
    if (warm == NULL || (warm->runs = warm_runs_copy(NULL)) == NULL) {
        free(warm);
        error_text_print(error_text, error_text_size, "out of memory");
        return TIERS_NO_MEMORY;
    }
    warm->lock_fd = -1;
    warm->has_vital = warm_vital_exists(directory);
    warm->direct_fd = WARM_NOT_OPENED;
    pthread_mutex_init(&warm->mutex, NULL);
    const int error = index_load(warm, directory, map_bytes, check_bytes_max, opening, error_text,
                                 error_text_size);
    if (error) {
        warm_close(warm);
        return error;
    }
    *ret_warm = warm;
    return 0;
}

int warm_open(const char *directory, uint64_t map_bytes, uint64_t check_bytes_max,
              struct warm **ret_warm, char *error_text, size_t error_text_size)
{
    warm_gap_forget();
    return index_open(directory, map_bytes, check_bytes_max, OPEN_SOUND, ret_warm, error_text,
                      error_text_size);
}

struct damage_site warm_damage_site_append(char *error_text, size_t error_text_size)
{
    const struct damage_site site = damage_site_take();
    if (error_text != NULL) {
        const size_t len = strnlen(error_text, error_text_size);
        error_text_print(error_text + len, error_text_size - len, "%s", site.text);
    }
    return site;
}

int warm_open_damaged(const char *directory, struct warm **ret_warm, char *error_text,
                      size_t error_text_size)
{
    const int error =
        index_open(directory, 0, UINT64_MAX, OPEN_UNREAD, ret_warm, error_text, error_text_size);
    /* Append the source location of the check that found the damage to the error text. If there is
     * no error text, the location stays in this thread's note, where the caller can get it with
     * damage_site_take. */
    if (error == TIERS_CORRUPT && error_text != NULL) {
        (void)warm_damage_site_append(error_text, error_text_size);
    }
    return error;
}

int warm_index_check(const char *directory, bool *ret_has_damaged_blocks, char *error_text,
                     size_t error_text_size)
{
    struct warm *warm = NULL;
    error_text_print(error_text, error_text_size, "%s/data.mdb does not pass its check", directory);
    int error = warm_open_damaged(directory, &warm, error_text, error_text_size);
    if (error == 0) {
        error = scrub_whole_index(warm, ret_has_damaged_blocks, error_text, error_text_size);
        warm_close(warm);
    }
    return error;
}

int warm_structure_check(const char *directory)
{
    return warm_index_check(directory, &(bool){false}, NULL, 0);
}

int warm_open_tolerant(const char *directory, uint64_t map_bytes, uint64_t check_bytes_max,
                       struct warm **ret_warm)
{
    char ignored[1];
    return index_open(directory, map_bytes, check_bytes_max, OPEN_TOLERANT, ret_warm, ignored,
                      sizeof(ignored));
}

bool warm_adds_up(const struct warm *warm)
{
    return warm->adds_up;
}

void warm_overwrite_allow(struct warm *warm, bool is_allowed)
{
    warm->may_overwrite = is_allowed;
    warm->has_peers = !is_allowed;
}

/* Decides whether a key may be changed although its old item is unreadable. Refuses while rows of
 * an earlier format exist, because only an entry in a new run can supersede a damaged item. */
bool warm_overwrites(struct warm *warm, enum tiers_space space, int error)
{
    struct warm_usage usage;
    if (error != TIERS_CORRUPT || space == TIERS_SPACE_SYSTEM || !warm->may_overwrite) {
        return false;
    }
    warm_usage(warm, &usage);
    if (usage.rows > 0) {
        return false;
    }
    warm->is_inexact = true;
    return true;
}

bool warm_is_inexact(const struct warm *warm)
{
    return warm->is_inexact;
}

bool warm_checked(const struct warm *warm)
{
    return warm->is_checked;
}

void warm_close(struct warm *warm)
{
    assert(warm->runs_coming == NULL);
    if (warm->env != NULL) {
        mdb_env_close(warm->env);
    }
    if (warm->lock_fd >= 0) {
        close(warm->lock_fd);
    }
    if (warm->direct_fd >= 0) {
        close(warm->direct_fd);
    }
    warm_moves_free(warm->moves);
    warm_runs_release(warm->runs);
    warm_encoder_free(&warm->encoder);
    warm_dictionaries_free(&warm->dictionaries);
    pthread_mutex_destroy(&warm->mutex);
    free(warm);
}

void warm_position(struct warm *warm, struct tiers_position *ret_position)
{
    pthread_mutex_lock(&warm->mutex);
    *ret_position = warm->position;
    pthread_mutex_unlock(&warm->mutex);
}

uint64_t warm_segment_next_id(struct warm *warm)
{
    pthread_mutex_lock(&warm->mutex);
    uint64_t next = warm->next_segment;
    pthread_mutex_unlock(&warm->mutex);
    return next;
}

bool warm_runs_due(struct warm *warm)
{
    pthread_mutex_lock(&warm->mutex);
    const bool is_due = warm->runs->n == 0;
    pthread_mutex_unlock(&warm->mutex);
    return is_due;
}

void warm_cached_set(struct warm *warm, bool is_cached)
{
    atomic_store(&warm->is_cached, is_cached);
}

void warm_sync_skip(struct warm *warm)
{
    /* This call fails only for flags that cannot be changed at run time. */
    (void)mdb_env_set_flags(warm->env, MDB_NOSYNC, 1);
}
