/* Punches holes where LMDB's file has free pages. See warm/lmdb/holes.h. One step does this:
 *
 * 1. Find the oldest transaction that a snapshot still reads.
 * 2. Mark the free pages among the next STEP_PAGES. A malformed list of free pages fails the step
 *    with TIERS_CORRUPT, before any hole is made.
 * 3. Punch one hole for each range of marked pages.
 *
 * LMDB's tree of free pages has a row for each transaction, with the pages that it has freed. Step
 * 2 takes exactly the rows that LMDB's next transaction could use: those older than the last commit
 * and than every snapshot. So neither a reader nor one of the two meta pages refers to a hole.
 */
#include "warm/lmdb/holes.h"

#include "base/file.h"
#include "warm/lmdb/cursor.h"
#include "warm/lmdb/layout.h"
#include "warm/private.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#define FREE_TREE 0
/* A snapshot counts as pinning pages (keeping LMDB from reusing them) once it is more than this
 * many commits old. Younger snapshots are normal: each batch of values on its way to the cold tier
 * holds one. */
#define PINNED_COMMITS 8
/* A step looks at this many pages, and makes at most this many holes. */
#define STEP_PAGES (1u << 16)
#define STEP_HOLES 512

/* Callback for mdb_reader_list: lowers *context to the reader's transaction id. The line ends with
 * that id if the reader has a snapshot. */
static int note_oldest_reader(const char *line, void *context)
{
    size_t *oldest = context;
    const char *last = strrchr(line, ' ');
    if (last == NULL) {
        return 0;
    }
    char *end = NULL;
    const size_t transaction = strtoull(last + 1, &end, 10);
    if (end > last + 1 && transaction < *oldest) {
        *oldest = transaction;
    }
    return 0;
}

static size_t snapshot_oldest(struct warm *warm)
{
    size_t oldest = warm->runs->transaction;
    return mdb_reader_list(warm->env, note_oldest_reader, &oldest) >= 0 ? oldest : 0;
}

bool warm_is_pinned(struct warm *warm)
{
    return snapshot_oldest(warm) + PINNED_COMMITS < warm->runs->transaction;
}

/* Marks the pages of one list of free pages in `is_free`, which starts at page `first`. The row has
 * a count, and then the page numbers in descending order. */
static int pages_mark(const MDB_val *row, uint64_t first, uint64_t end, bool *is_free)
{
    const uint64_t n = row->mv_size >= 8 ? layout_number_get(row->mv_data, 0, 8) : 0;
    if (n >= row->mv_size / 8) {
        return MDB_CORRUPTED;
    }
    for (uint64_t i = 1, below = end; i <= n; i++) {
        const uint64_t page = layout_number_get(row->mv_data, 8 * i, 8);
        if (page < 2 || page >= below) {
            return MDB_CORRUPTED;
        }
        if (page - first < STEP_PAGES) {
            is_free[page - first] = true;
        }
        below = page;
    }
    return 0;
}

/* Sets is_free[i] if page first + i is free, and no snapshot needs it. The file has `end` pages. */
static int free_pages_find(struct warm *warm, uint64_t first, uint64_t end, bool *is_free)
{
    const size_t oldest = snapshot_oldest(warm);
    MDB_txn *txn = NULL;
    MDB_cursor *cursor = NULL;
    MDB_val key, row;
    int rc = mdb_txn_begin(warm->env, NULL, MDB_RDONLY, &txn);
    if (rc != 0) {
        return warm_error(rc);
    }
    rc = mdb_cursor_open(txn, FREE_TREE, &cursor);
    while (rc == 0 && (rc = warm_cursor_get(cursor, &key, &row, MDB_NEXT)) == 0 &&
           key.mv_size == 8 && layout_number_get(key.mv_data, 0, 8) < oldest) {
        rc = pages_mark(&row, first, end, is_free);
    }
    mdb_cursor_close(cursor);
    mdb_txn_abort(txn);
    return rc == MDB_NOTFOUND ? 0 : warm_error(rc);
}

/* Punches holes for the pages in `is_free`, and advances *next_page. If the file system does not
 * support holes, overwrites the pages with zeros if `wipes` is set, and otherwise returns
 * TIERS_NOT_FOUND. */
static int holes_punch(struct warm *warm, const bool *is_free, bool wipes, uint64_t *next_page)
{
    int cause = 0;
    size_t at = 0;
    for (size_t holes = 0; at < STEP_PAGES && holes < STEP_HOLES && cause == 0;) {
        const uint64_t offset = (*next_page + at) * warm->page_bytes;
        size_t n = 0;
        while (at + n < STEP_PAGES && is_free[at + n]) {
            n++;
        }
        if (n > 0 && file_allocate(warm->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, offset,
                                   n * warm->page_bytes) != 0) {
            cause = errno;
        }
        if (cause == EOPNOTSUPP && wipes) {
            n = n < STEP_HOLES ? n : STEP_HOLES;
            holes += n;
            cause = file_write_zeros(warm->fd, n * warm->page_bytes, offset) == 0 ? 0 : errno;
        }
        holes += n > 0;
        if (cause == 0) {
            at += n > 0 ? n : 1;
        }
    }
    assert(at <= STEP_PAGES);
    *next_page += at;
    return cause == EOPNOTSUPP ? TIERS_NOT_FOUND : warm_error(cause);
}

static int empty_commit(struct warm *warm)
{
    struct warm_write *write = NULL;
    const int error = warm_transaction_begin(warm, &write);
    if (error) {
        return error;
    }
    return warm_write_commit(write);
}

int warm_pages_release(struct warm *warm)
{
    const int error = empty_commit(warm);
    return error == TIERS_NO_SPACE ? 0 : error;
}

uint64_t warm_transaction(const struct warm *warm)
{
    return warm->runs->transaction;
}

int warm_transaction_leave(struct warm *warm, uint64_t transaction)
{
    if (warm->runs->transaction == transaction) {
        const int error = empty_commit(warm);
        if (error) {
            return error;
        }
    }
    return snapshot_oldest(warm) > transaction ? 0 : TIERS_PENDING;
}

static int pages_clear(struct warm *warm, bool wipes, uint64_t *next_page)
{
    struct warm_usage usage;
    warm_usage(warm, &usage);
    const uint64_t end = usage.file_bytes / warm->page_bytes;
    bool *is_free = calloc(STEP_PAGES, sizeof(*is_free));
    if (is_free == NULL) {
        return TIERS_NO_MEMORY;
    }
    int error = free_pages_find(warm, *next_page, end, is_free);
    if (error == 0) {
        error = holes_punch(warm, is_free, wipes, next_page);
    }
    free(is_free);
    return error == 0 && *next_page >= end ? TIERS_NOT_FOUND : error;
}

int warm_holes_step(struct warm *warm, uint64_t *next_page)
{
    if (*next_page == 0) {
        const int error = warm_pages_release(warm);
        if (error) {
            return error;
        }
    }
    return pages_clear(warm, false, next_page);
}

int warm_holes_wipe(struct warm *warm, uint64_t *next_page)
{
    const int error = pages_clear(warm, true, next_page);
    if (error == TIERS_NOT_FOUND && mdb_env_sync(warm->env, 0) != 0) {
        return TIERS_IO;
    }
    return error;
}
