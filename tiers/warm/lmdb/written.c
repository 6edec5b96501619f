/* Counts the pages that each commit has written. See warm/lmdb/written.h.
 *
 * LMDB counts no writes. But it writes each changed page to a new place, and lists the old page as
 * freed by the transaction. So the count is the number of freed pages, plus the growth of the
 * trees, plus one meta page.
 */
#include "warm/lmdb/written.h"

#include "base/number.h"
#include "warm/lmdb/cursor.h"
#include "warm/lmdb/layout.h"
#include "warm/private.h"

#include <assert.h>

#define FREE_TREE 0

void warm_write_cause_set(struct warm_write *write, enum warm_cause cause)
{
    write->cause = cause;
}

/* Returns the number of pages that the last commit has freed, or 0 if LMDB has no room for another
 * reader. */
static uint64_t freed_pages(const struct warm *warm)
{
    MDB_txn *txn = NULL;
    MDB_cursor *cursor = NULL;
    size_t transaction = warm->runs->transaction;
    MDB_val key = warm_val(&transaction, sizeof(transaction)), row = {0};
    uint64_t n = 0;
    if (mdb_txn_begin(warm->env, NULL, MDB_RDONLY, &txn) != 0) {
        return 0;
    }
    if (mdb_cursor_open(txn, FREE_TREE, &cursor) == 0) {
        const bool is_found = warm_cursor_get(cursor, &key, &row, MDB_SET) == 0 && row.mv_size >= 8;
        n = is_found ? layout_number_get(row.mv_data, 0, 8) : 0;
        mdb_cursor_close(cursor);
    }
    mdb_txn_abort(txn);
    return n;
}

void warm_written_count(const struct warm_write *write, uint64_t used_bytes)
{
    assert(write->cause < WARM_CAUSES);
    struct warm *warm = write->view.warm;
    const uint64_t page = warm->page_bytes;
    const uint64_t after = write->usage.used_bytes / page + freed_pages(warm);
    const uint64_t pages = after - number_min(used_bytes / page, after);
    const uint64_t with_items =
        number_min((write->spilled_bytes + write->changed_bytes + page - 1) / page, pages);
    pthread_mutex_lock(&warm->mutex);
    warm->written.commits++;
    warm->written.bytes += (pages + 1) * page;
    warm->written.pages[write->cause] += with_items;
    warm->written.pages[WARM_CAUSE_COMMIT] += pages + 1 - with_items;
    pthread_mutex_unlock(&warm->mutex);
}

struct warm_written warm_written(struct warm *warm)
{
    pthread_mutex_lock(&warm->mutex);
    const struct warm_written written = warm->written;
    pthread_mutex_unlock(&warm->mutex);
    return written;
}
