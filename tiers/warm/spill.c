/* See warm/spill.h.
 *
 * LMDB has no call for it. But before each put it spills as many pages as the put may need, and only
 * then looks at the row. So this asks for a huge value in the row of a tree, which LMDB never lets a
 * put replace. The refusal leaves the transaction intact. spill_test fails if a version of LMDB does
 * not spill then. */
#include "warm/spill.h"

#include "base/file.h"
#include "warm/layout.h"
#include "warm/private.h"

#include <errno.h>
#include <string.h>

/* LMDB reserves twice the pages of a value, and keeps at most 2^17 changed ones. */
#define HUGE_VALUE_PAGES (1u << 16)

static int pages_spill(struct warm_write *write)
{
    const struct warm *warm = write->warm;
    MDB_val key = warm_val(WARM_USER_TREE, strlen(WARM_USER_TREE));
    MDB_val data = {.mv_size = HUGE_VALUE_PAGES * warm->page_bytes};
    int rc = mdb_put(write->txn, warm->main, &key, &data, MDB_RESERVE);
    if (rc != MDB_INCOMPATIBLE) {
        return rc != 0 ? warm_write_error(write, rc) : TIERS_CORRUPT;
    }
    mdb_filehandle_t fd;
    rc = mdb_env_get_fd(warm->env, &fd);
    return warm_write_error(write, rc == 0 && file_write_back(fd) != 0 ? errno : rc);
}

int warm_spill_if_due(struct warm_write *write, struct warm_spill *spill, enum tiers_space space,
                      uint64_t bytes)
{
    const uint64_t page_bytes = write->warm->page_bytes;
    MDB_cursor *cursor = write->cursors[space];
    MDB_val key = {0};
    /* The cursor is on the changed page. Behind the last key of a page it tells nothing. */
    const bool is_placed =
        cursor != NULL && mdb_cursor_get(cursor, &key, NULL, MDB_GET_CURRENT) == 0;
    const uintptr_t page = is_placed ? (uintptr_t)key.mv_data & ~(page_bytes - 1) : 0;
    spill->bytes += bytes + (page != spill->page || !is_placed ? page_bytes : 0);
    spill->page = page;
    if (spill->bytes < WARM_SPILL_BYTES) {
        return 0;
    }
    spill->bytes = 0;
    return pages_spill(write);
}
