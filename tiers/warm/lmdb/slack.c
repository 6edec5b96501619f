/* Removes the remains of deleted rows from LMDB's page buffers, and from the unused bytes of its
 * pages. See warm/lmdb/slack.h.
 *
 * LMDB has no call to clear its buffers. It keeps them in a linked list until the environment is
 * closed; each buffer begins with the address of the next. An aborted transaction puts its changed
 * pages at the head of that list. So this file changes exactly one page, notes its address, aborts,
 * and follows the list. purge_test fails if a version of LMDB works differently.
 */
#include "warm/lmdb/slack.h"

#include "base/error_text.h"
#include "base/file.h"
#include "warm/lmdb/cursor.h"
#include "warm/lmdb/pages.h"
#include "warm/private.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>

#define PAGE_DIRTY      0x10
#define PAGE_LINK_BYTES sizeof(uintptr_t)

/* Changes the only page of the main tree, and sets *ret_page to the buffer in which LMDB holds it.
 * The address follows from the last node in memory, which ends where the page ends. Returns an
 * error of LMDB. */
static int page_change(struct warm *warm, MDB_txn *txn, unsigned char **ret_page)
{
    MDB_stat stat;
    MDB_cursor *cursor = NULL;
    MDB_val key = warm_val("?", 1), data = key;
    unsigned char *end = NULL;
    int rc = mdb_put(txn, warm->main, &key, &data, 0);
    if (rc != 0) {
        return rc;
    }
    rc = mdb_stat(txn, warm->main, &stat);
    if (rc != 0) {
        return rc;
    }
    if (stat.ms_depth != 1) {
        return MDB_CORRUPTED;
    }
    rc = mdb_cursor_open(txn, warm->main, &cursor);
    if (rc != 0) {
        return rc;
    }
    while ((rc = warm_cursor_get(cursor, &key, &data, MDB_NEXT)) == 0) {
        unsigned char *node_end = (unsigned char *)data.mv_data + data.mv_size;
        end = end == NULL || node_end > end ? node_end : end;
    }
    mdb_cursor_close(cursor);
    if (rc != MDB_NOTFOUND || end == NULL) {
        return rc;
    }
    *ret_page = end + (uintptr_t)end % 2 - warm->page_bytes;
    return layout_number_get(*ret_page, LAYOUT_PAGE_FLAGS_AT, 2) == (LAYOUT_PAGE_LEAF | PAGE_DIRTY)
               ? 0
               : MDB_CORRUPTED;
}

static int buffers_clear(struct warm *warm)
{
    MDB_txn *txn = NULL;
    unsigned char *page = NULL;
    int rc = mdb_txn_begin(warm->env, NULL, 0, &txn);
    if (rc != 0) {
        return warm_error(rc);
    }
    rc = page_change(warm, txn, &page);
    mdb_txn_abort(txn);
    while (rc == 0 && page != NULL) {
        memset(page + PAGE_LINK_BYTES, 0, warm->page_bytes - PAGE_LINK_BYTES);
        memcpy(&page, page, PAGE_LINK_BYTES);
    }
    return warm_error(rc);
}

/* Truncates the file after its last committed page. */
static int tail_cut(struct warm *warm)
{
    struct warm_usage usage;
    struct stat status;
    warm_usage(warm, &usage);
    if (fstat(warm->fd, &status) != 0 || ((uint64_t)status.st_size > usage.file_bytes &&
                                          file_truncate(warm->fd, usage.file_bytes) != 0)) {
        return warm_error(errno);
    }
    return 0;
}

int warm_slack_begin(struct warm *warm)
{
    const int error = buffers_clear(warm);
    if (error) {
        return error;
    }
    return tail_cut(warm);
}

/* ---- Zeroing the unused bytes of pages in the file ---- */

/* Zeroes `n` bytes of the file at `offset`, unless they are zero already. `present` has their
 * current content. */
static int slack_wipe(struct warm_pages *pages, uint64_t offset, const unsigned char *present,
                      size_t n)
{
    if (n == 0 || (present[0] == 0 && memcmp(present, present + 1, n - 1) == 0)) {
        return 0;
    }
    const int cause = file_write_zeros(pages->fd, n, offset) == 0 ? 0 : errno;
    const int error = warm_error(cause);
    if (error == 0 || error == TIERS_NO_SPACE || error == TIERS_NO_MEMORY) {
        return error;
    }
    error_text_print(pages->error_text, pages->error_text_size, "cannot write %s: %s", pages->name,
                     strerror(cause));
    return TIERS_IO;
}

int warm_page_wipe(struct warm_pages *pages, const unsigned char *page)
{
    const size_t lower = layout_number_get(page, LAYOUT_PAGE_LOWER_AT, 2),
                 upper = layout_number_get(page, LAYOUT_PAGE_UPPER_AT, 2);
    return slack_wipe(pages, layout_number_get(page, 0, 8) * pages->meta.page_bytes + lower,
                      page + lower, upper - lower);
}

int warm_overflow_wipe(struct warm_pages *pages, const unsigned char *run, size_t data_len)
{
    const size_t page_bytes = pages->meta.page_bytes, used = LAYOUT_PAGE_HEADER_BYTES + data_len;
    const size_t needed = (used + page_bytes - 1) / page_bytes * page_bytes;
    return slack_wipe(pages, layout_number_get(run, 0, 8) * page_bytes + used, run + used,
                      needed - used);
}
