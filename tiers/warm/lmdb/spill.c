/* Makes LMDB *spill*: write the changed pages of an open transaction to the file, and free their
 * memory. See warm/lmdb/spill.h.
 *
 * LMDB has no call for this. But before each put it spills as many pages as the put may need, and
 * only then looks at the row. So this file puts a huge value under the name of a tree, a row that
 * LMDB never lets a put replace. The refusal leaves the transaction intact. spill_test fails if a
 * version of LMDB does not spill then.
 */
#include "warm/lmdb/spill.h"

#include "base/damage_site.h"
#include "base/file.h"
#include "warm/lmdb/layout.h"
#include "warm/private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* The size of a value that forces a full spill. LMDB reserves twice the pages of a value, and keeps
 * at most 2^17 changed pages. */
#define HUGE_VALUE_PAGES (1u << 16)

/* The first fields of an MDB_txn, in the versions from 0.9.PATCH_FIRST to 0.9.PATCH_LAST. */
#define PATCH_FIRST 17
#define PATCH_LAST  24
struct txn_head {
    void *parent_and_child[2];
    size_t next_page;
    size_t id;
    MDB_env *env;
    void *free_and_loose_pages[2];
    int n_loose_pages;
    size_t *spilled_pages; /* The list's allocation begins one word before this address */
};

static int pages_spill(struct warm_write *write)
{
    const struct warm *warm = write->view.warm;
    MDB_val key = warm_val(WARM_USER_TREE, strlen(WARM_USER_TREE));
    MDB_val data = {.mv_size = HUGE_VALUE_PAGES * warm->page_bytes};
    int rc = mdb_put(write->view.txn, warm->main, &key, &data, MDB_RESERVE);
    if (rc == 0) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    if (rc != MDB_INCOMPATIBLE) {
        return warm_write_error(write, rc);
    }
    return warm_write_error(write, file_write_back(warm->fd) == 0 ? 0 : errno);
}

int warm_spill_if_due(struct warm_write *write)
{
    if (write->changed_bytes < WARM_SPILL_BYTES) {
        return 0;
    }
    write->spilled_bytes += write->changed_bytes;
    write->changed_bytes = 0;
    return pages_spill(write);
}

/* Frees LMDB's list of spilled pages, which takes 1 MiB. Before 0.9.25, LMDB leaks it (ITS#9155).
 * Without the list, LMDB treats a spilled page as a committed one: it reads the page from the file,
 * and copies it before a change. So the commit needs no list, and a library with the fix finds
 * nothing to free twice. */
void warm_spill_end(struct warm_write *write)
{
    int patch = 0;
    (void)mdb_version(NULL, NULL, &patch);
    if (patch < PATCH_FIRST || patch > PATCH_LAST) {
        return;
    }
    struct txn_head *head = (struct txn_head *)write->view.txn;
    if (head->env == write->view.warm->env && head->id == mdb_txn_id(write->view.txn) &&
        head->spilled_pages != NULL) {
        free(head->spilled_pages - 1);
        head->spilled_pages = NULL;
    }
}
