/* Begins, commits and aborts the write transaction of the warm tier. warm/put.c changes its items.
 * Runs only on the mover, the background thread that writes the index.
 *
 * Items, runs, live bytes of segments and the position change together. The transaction works on
 * copies of the list of runs and of all counts. A commit takes these steps:
 *
 * 1. Complete the new run, and write the rows of the segments and of the tree "meta".
 * 2. Offer the new list of runs to readers, and commit in LMDB.
 * 3. Publish the new list and counts under the mutex.
 * 4. Update the files beside the index. Their failures are ignored.
 *
 * A failed commit has already aborted, and has published nothing. After any other failure the
 * caller aborts.
 *
 * warm/warm.h defines the terms.
 */
#include "warm/private.h"

#include "base/file.h"
#include "warm/filter_file.h"
#include "warm/lmdb/scrub.h"
#include "warm/lmdb/spill.h"
#include "warm/lmdb/vital.h"
#include "warm/merge.h"
#include "warm/moves.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* With less free space than this, a file system may refuse a transaction. */
#define DISK_FREE_BYTES_MIN (64u << 20)

uint64_t warm_disk_free_bytes(const struct warm *warm)
{
    struct statvfs disk;
    if (fstatvfs(warm->fd, &disk) != 0 || disk.f_blocks == 0) {
        return UINT64_MAX;
    }
    return (uint64_t)disk.f_bavail * disk.f_frsize;
}

bool warm_disk_is_short(const struct warm *warm)
{
    return warm_disk_free_bytes(warm) < DISK_FREE_BYTES_MIN;
}

/* Whether the file system refuses to allocate DISK_FREE_BYTES_MIN for a new file. There is no other
 * way to notice a quota. */
static bool quota_short(struct warm *warm)
{
    const struct file_path path = file_path_of("%s/probe", warm->directory);
    int cause = 0;
    int fd = file_open(AT_FDCWD, path.text, O_WRONLY | O_CREAT, WARM_FILE_MODE);
    if (fd == -1 || file_allocate(fd, FALLOC_FL_KEEP_SIZE, 0, DISK_FREE_BYTES_MIN) != 0) {
        cause = errno;
    }
    if (fd != -1) {
        (void)close(fd);
        (void)file_unlink(AT_FDCWD, path.text);
    }
    return warm_error(cause) == TIERS_NO_SPACE;
}

int warm_write_error_at(const struct warm_write *write, int lmdb_error, const char *file, int line)
{
    if (lmdb_error == EIO && (write->disk_short || warm_disk_is_short(write->view.warm) ||
                              quota_short(write->view.warm))) {
        return TIERS_NO_SPACE;
    }
    return warm_error_at(lmdb_error, file, line);
}

/* Begins an LMDB transaction, and copies the committed list of runs and counts into it. */
static int write_open(struct warm *warm, struct warm_write **ret_write)
{
    struct warm_write *write = calloc(1, sizeof(*write));
    struct warm_runs *runs = warm_runs_copy(warm->runs);
    int error = TIERS_NO_MEMORY;
    if (write != NULL && runs != NULL) {
        error = warm_error(mdb_txn_begin(warm->env, NULL, 0, &write->view.txn));
    }
    if (error) {
        warm_runs_release(runs);
        free(write);
        return error;
    }
    write->view.warm = warm;
    write->view.runs = runs;
    write->disk_short = warm_disk_is_short(warm);
    write->position = warm->position;
    write->usage = warm->usage;
    write->kept = warm->kept;
    write->next_segment = warm->next_segment;
    write->sweep_state = warm->sweep_state;
    warm_name_set(&write->last, TIERS_SPACE_USER, NULL, 0);
    write->run.id = warm_runs_id_free(runs);
    warm_appender_begin(&write->appender, &write->run);
    *ret_write = write;
    return 0;
}

/* Gives an index without runs the trees "blocks" and "values", in a transaction of their own. That
 * transaction adds no run, so that readers do not use the new trees yet. A reader whose snapshot is
 * of this very transaction may lack LMDB's handles for them. */
static int trees_add(struct warm *warm)
{
    struct warm_write *write = NULL;
    int error = write_open(warm, &write);
    if (error) {
        return error;
    }
    error = warm_write_error(write, warm_run_trees_open(warm, write->view.txn, MDB_CREATE));
    /* Schedule another compression pass, because formats without runs leave short values
     * uncompressed. */
    warm_sweep_state_pass_add(&write->sweep_state);
    return warm_write_end(write, error);
}

int warm_transaction_begin(struct warm *warm, struct warm_write **ret_write)
{
    int error;
    if (warm->format < WARM_FORMAT_RUNS) {
        error = trees_add(warm);
        if (error) {
            return error;
        }
    }
    error = write_open(warm, ret_write);
    if (error) {
        return error;
    }
    if (warm->runs->n == 0) {
        warm_runs_insert((*ret_write)->view.runs, 0, &(struct warm_run){0});
        (*ret_write)->run.id = 1;
        warm_appender_begin(&(*ret_write)->appender, &(*ret_write)->run);
    }
    return 0;
}

int warm_write_begin(struct warm *warm, struct warm_write **ret_write)
{
    int error = 0;
    while (error == 0 && warm->runs->n >= WARM_RUNS_URGENT) {
        error = warm_minor_step(warm, 0, WARM_MERGE_BYTES);
        if (error == TIERS_CORRUPT && warm->may_overwrite && warm_runs_freeze(warm)) {
            error = 0;
        }
    }
    /* Begin the transaction even if the merge has failed on a full disk, provided that the list of
     * runs has room for both the new run and the target run of a later merge. */
    if (error && (error != TIERS_NO_SPACE || warm->runs->n + 1 >= WARM_RUNS_MAX)) {
        return error;
    }
    return warm_transaction_begin(warm, ret_write);
}

static void write_free(struct warm_write *write)
{
    warm_buffer_trim(&write->view.warm->encoder.frame);
    warm_runs_release(write->view.runs);
    free(write->hashes);
    free(write);
}

void warm_write_abort(struct warm_write *write)
{
    warm_spill_end(write);
    mdb_txn_abort(write->view.txn);
    write_free(write);
}

/* Writes the rows of "meta" that must reflect this transaction's changes. Returns an error of
 * LMDB. */
static int meta_rows_put(struct warm_write *write)
{
    const struct warm *warm = write->view.warm;
    MDB_txn *txn = write->view.txn;
    const bool is_upgrade = warm->format != WARM_FORMAT_DENSE;
    int rc;
    if (is_upgrade) {
        rc = warm_format_put(warm, txn, WARM_FORMAT_DENSE);
        if (rc != 0) {
            return rc;
        }
    }
    if (is_upgrade && warm->usage.keys > 0) {
        warm_sweep_state_pass_add(&write->sweep_state); /* It takes the heads off the frames */
    }
    if (is_upgrade || warm->dictionaries_due) {
        rc = warm_dictionaries_put(&warm->dictionaries, warm_is_alone(warm), txn, warm->meta);
        if (rc != 0) {
            return rc;
        }
    }
    if (is_upgrade || memcmp(&write->kept, &warm->kept, sizeof(warm->kept)) != 0) {
        rc = warm_kept_put(&write->kept, txn, warm->meta);
        if (rc != 0) {
            return rc;
        }
    }
    if (warm->is_inexact) {
        rc = warm_meta_put(txn, warm->meta, WARM_META_INEXACT, "", 0);
        if (rc != 0) {
            return rc;
        }
    }
    warm_runs_tidy(write->view.runs);
    rc = warm_runs_put(write->view.runs, txn, warm->meta);
    if (rc != 0) {
        return rc;
    }
    rc = warm_filter_files_row_put(&write->view);
    if (rc != 0) {
        return rc;
    }
    write->usage.sums = write->sweep_state.sums;
    return warm_sweep_state_put(&write->sweep_state, txn, warm->meta);
}

/* Writes everything that the transaction still holds in memory, and measures its new usage. */
static int commit_prepare(struct warm_write *write)
{
    int error = warm_run_end(write);
    if (error) {
        return error;
    }
    warm_moves_end(write);
    error = warm_segment_changes_put(write);
    if (error) {
        return error;
    }
    error = warm_write_error(write, meta_rows_put(write));
    if (error) {
        return error;
    }
    return warm_usage_measure(&write->view, &write->usage);
}

int warm_write_commit(struct warm_write *write)
{
    struct warm *warm = write->view.warm;
    struct warm_runs *runs = write->view.runs;
    const uint64_t used_bytes = warm->usage.used_bytes;
    int error = commit_prepare(write);
    if (error) {
        warm_write_abort(write);
        return error;
    }
    assert(write->n_changes == 0);
    assert(warm_builder_is_empty(&write->appender.builder));
    assert(runs != warm->runs && atomic_load(&runs->references) == 1);
    /* Offer the new list of runs to readers before the commit, because a reader may see the commit
     * before mdb_txn_commit returns. */
    runs->has_kept = write->kept.n_cold > 0;
    runs->transaction = mdb_txn_id(write->view.txn);
    pthread_mutex_lock(&warm->mutex);
    assert(warm->runs_coming == NULL);
    warm->runs_coming = runs;
    pthread_mutex_unlock(&warm->mutex);
    warm_spill_end(write);
    error = warm_write_error(write, mdb_txn_commit(write->view.txn));
    pthread_mutex_lock(&warm->mutex);
    warm->runs_coming = NULL;
    if (error == 0) {
        write->view.runs = warm->runs;
        warm->runs = runs;
        warm->position = write->position;
        warm->usage = write->usage;
        warm->kept = write->kept;
        warm->next_segment = write->next_segment;
        warm->format = WARM_FORMAT_DENSE;
    }
    pthread_mutex_unlock(&warm->mutex);
    if (error == 0) {
        warm->sweep_state = write->sweep_state;
        warm->dictionaries_due = false;
        atomic_fetch_add(&warm->commits, 1);
        warm_written_count(write, used_bytes);
        warm_filter_files_save(warm, write->view.runs);
        warm_vital_save(warm, false);
        if (warm->scrub != NULL) {
            warm_scrub_adjust(warm->scrub, write->passed_sum);
        }
    }
    write_free(write);
    return error;
}

int warm_write_end(struct warm_write *write, int error)
{
    if (error) {
        warm_write_abort(write);
        return error;
    }
    return warm_write_commit(write);
}

int warm_set_position(struct warm_write *write, const struct tiers_position *position)
{
    const uint64_t numbers[] = {position->index, position->revision, position->state_hash};
    const int error =
        warm_write_error(write, warm_meta_numbers_put(write->view.txn, write->view.warm->meta,
                                                      WARM_META_POSITION, numbers, 3));
    if (error == 0) {
        write->position = *position;
    }
    return error;
}
