/* The trees with items, as one transaction sees them, for keys of any length: a tree together with its long
 * keys (warm/long_keys.h).
 *
 * The functions return an error of LMDB. Their results point into the map, until the next write. They are
 * faster if a key is near the last one. One thread.
 */
#ifndef TIERS_WARM_TABLE_H
#define TIERS_WARM_TABLE_H

#include "warm/long_keys.h"

/* The first two have the rows of earlier formats. Their numbers are those of their spaces. */
enum warm_tree { WARM_TREE_USER, WARM_TREE_SYSTEM, WARM_TREE_BLOCKS, WARM_TREE_VALUES, WARM_TREES };

#define WARM_LEAVES_CHECKED 64
#define WARM_CHECKED_PAGES  127

struct warm_view {
    struct warm *warm;
    MDB_txn *txn;
    struct warm_runs *runs;
    MDB_cursor *cursors[WARM_TREES]; /* Opened on demand */
    bool is_fresh[WARM_TREES];       /* The cursor belongs to the present snapshot */
    struct warm_leaves *leaves;      /* NULL: none were read */
    struct warm_finger *finger;      /* See warm/find.h. NULL: none */
    struct warm_batch *batch;        /* See warm/batch.h. NULL: none. Freed with the snapshot */
    /* See warm/gaps.h. For recover/readable.h, which counts the entries of each run instead. Look-ups pass damaged blocks. */
    bool passes_damage;
    bool twins_differ; /* Some row that it has read is unlike its twin (warm/twins.h) */
    uint64_t leaves_checked[WARM_LEAVES_CHECKED]; /* Hashes of two leaves and the transaction */
    /* May be set for one transaction: WARM_CHECKED_PAGES zeroed pages, so that gaps.c checks none twice */
    unsigned char *checked_pages;
};

struct warm_long_keys warm_table_long_keys(const struct warm_view *view, enum warm_tree tree);

int warm_table_get(struct warm_view *view, enum warm_tree tree, const MDB_val *key,
                   MDB_val *ret_data);
/* The first row from *key on, or behind it. *key may be empty, and becomes the key of that row. */
int warm_table_seek(struct warm_view *view, enum warm_tree tree, bool behind, MDB_val *key,
                    MDB_val *ret_data);
/* The row after the one that the last call has found. Leaves out long keys. */
int warm_table_step(struct warm_view *view, enum warm_tree tree, MDB_val *ret_key,
                    MDB_val *ret_data);
/* Like mdb_put with MDB_RESERVE: `data` has a size, and gets the place for its bytes. */
int warm_table_reserve(struct warm_view *view, enum warm_tree tree, const MDB_val *key,
                       MDB_val *data);
int warm_table_delete(struct warm_view *view, enum warm_tree tree, const MDB_val *key);

#endif
