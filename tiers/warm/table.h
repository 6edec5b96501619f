/* Reads and changes the trees that hold items, within one transaction and on its thread. Keys may
 * have any length: each tree is combined with its long keys (warm/long_keys.h).
 *
 * The functions return an error of LMDB. Their results point into LMDB's memory map, and are valid
 * until the next write. A call is faster if its key is near the previous key.
 *
 * warm/warm.h defines the terms.
 */
#ifndef TIERS_WARM_TABLE_H
#define TIERS_WARM_TABLE_H

#include "warm/long_keys.h"

/* The LMDB trees that hold items. WARM_TREE_USER and WARM_TREE_SYSTEM belong to earlier formats of
 * the index, and have one row for each key. These two constants equal the matching constants of
 * enum tiers_space. */
enum warm_tree { WARM_TREE_USER, WARM_TREE_SYSTEM, WARM_TREE_BLOCKS, WARM_TREE_VALUES, WARM_TREES };

#define WARM_LEAVES_CHECKED 64
#define WARM_CHECKED_PAGES  127

/* The index as one read or write transaction sees it. */
struct warm_view {
    struct warm *warm;
    MDB_txn *txn;
    struct warm_runs *runs;
    MDB_cursor *cursors[WARM_TREES]; /* Opened on demand */
    /* For each cursor: true if it was opened or renewed in the current transaction. */
    bool is_fresh[WARM_TREES];
    struct warm_direct_pages
        *direct; /* Blocks read without the page cache (warm/lmdb/direct_read.h), or NULL */
    /* Where the last look-up ended, to speed up the next one (warm/find.h), or NULL. */
    struct warm_finger *finger;
    /* The results of looking several keys up in advance (warm/batch.h), or NULL. They end with
     * the snapshot. */
    struct warm_batch *batch;
    /* The memory of `batch`. It outlasts the snapshot, because new memory would cost page faults. */
    struct warm_batch *batch_memory;
    /* If true, reads skip damaged blocks, and do not check whether damage hides a block
     * (warm/lmdb/gaps.h). So they may return outdated items. A salvage, which rebuilds a damaged index,
     * sets this flag and detects the losses itself (recover/readable.h). */
    bool skips_damage;
    /* True if a read has found that a row which all keys depend on differs from its second copy
     * (warm/duplicates.h). */
    bool duplicates_differ;
    /* warm/lmdb/gaps.c checks that damage hides no rows between two neighbouring LMDB leaf pages. This
     * cache remembers the pairs that have passed, each as a hash of both pages and the transaction
     * id. */
    uint64_t leaves_checked[WARM_LEAVES_CHECKED];
    /* Copies of the LMDB pages that warm/lmdb/gaps.c has read from the file and checked, so that it need
     * not read and check them again. NULL if there is no such cache. The buffer has room for
     * WARM_CHECKED_PAGES pages, starts zeroed, and is valid for one transaction only. */
    unsigned char *checked_pages;
};

struct warm_long_keys warm_table_long_keys(const struct warm_view *view, enum warm_tree tree);

[[nodiscard]] int warm_table_get(struct warm_view *view, enum warm_tree tree, const MDB_val *key,
                                 MDB_val *ret_data);
/* Finds the first row at or after *key, or strictly after it if `strictly_after` is set. *key may
 * be empty, and is replaced by the row's key. */
[[nodiscard]] int warm_table_seek(struct warm_view *view, enum warm_tree tree, bool strictly_after,
                                  MDB_val *key, MDB_val *ret_data);
/* Moves to the row after the one that the last call has found. Leaves out long keys. */
[[nodiscard]] int warm_table_step(struct warm_view *view, enum warm_tree tree, MDB_val *ret_key,
                                  MDB_val *ret_data);
/* Reserves a row, like mdb_put with MDB_RESERVE. The caller sets the size of `data`, and receives
 * the address to fill. */
[[nodiscard]] int warm_table_reserve(struct warm_view *view, enum warm_tree tree,
                                     const MDB_val *key, MDB_val *data);
[[nodiscard]] int warm_table_delete(struct warm_view *view, enum warm_tree tree,
                                    const MDB_val *key);

#endif
