/* Opens or creates the trees of a warm index, and loads what the open index keeps in memory. See
 * warm/contents.h. */
#include "warm/contents.h"

#include "base/damage_site.h"
#include "base/error_text.h"
#include "warm/filter_file.h"
#include "warm/lmdb/cursor.h"
#include "warm/lmdb/layout.h"
#include "warm/private.h"

#include <stdlib.h>
#include <string.h>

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
    return warm_error(warm_required(rc));
}

int warm_run_trees_open(struct warm *warm, MDB_txn *txn, unsigned flags)
{
    const int rc = mdb_dbi_open(txn, WARM_BLOCKS_TREE, flags, &warm->trees[WARM_TREE_BLOCKS]);
    if (rc != 0) {
        return rc;
    }
    return mdb_dbi_open(txn, WARM_VALUES_TREE, flags, &warm->trees[WARM_TREE_VALUES]);
}

/* Gives a new index the trees and the rows of "meta" that WARM_FORMAT_DENSE requires. Its only run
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
    return warm_format_put(warm, txn, WARM_FORMAT_DENSE);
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
    const int error =
        warm_meta_numbers_get(txn, warm->meta, WARM_META_LONG_KEYS, &totals->long_keys, 1);
    if (error != 0 && error != TIERS_NOT_FOUND) {
        return error;
    }
    if ((error == 0) != (warm->format == WARM_FORMAT_LONG_KEYS)) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    totals->system_keys = rows_count(txn, warm->trees[WARM_TREE_SYSTEM]);
    totals->keys =
        rows_count(txn, warm->trees[WARM_TREE_USER]) + totals->system_keys + totals->long_keys;
    totals->rows = totals->keys;
    return 0;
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
        return warm_error(warm_required(rc));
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
    int error = warm_position_get(txn, warm->meta, &warm->position);
    if (error != 0 && (error != TIERS_NOT_FOUND || warm->runs->totals.keys > 0)) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    if (warm->format < WARM_FORMAT_RUNS) {
        warm->runs->totals.sum = warm->position.state_hash;
    }
    MDB_val row;
    warm->is_inexact = warm_meta_get(txn, warm->meta, WARM_META_INEXACT, &row) == 0;
    warm->next_segment = 1;
    error = warm_meta_numbers_get(txn, warm->meta, WARM_META_NEXT_SEGMENT, &warm->next_segment, 1);
    if (error != 0 && (error != TIERS_NOT_FOUND || rows_count(txn, warm->segments) > 0)) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return 0;
}

/* Adds up the live records and bytes of all cold segments, into `warm->usage`. */
static int cold_usage_load(struct warm *warm, MDB_txn *txn)
{
    struct warm_segment *segments = NULL;
    size_t n = 0;
    const int error = warm_segments_list(warm, txn, &segments, &n);
    for (size_t i = 0; i < n; i++) {
        warm->usage.cold_keys += segments[i].live_records;
        warm->usage.cold_live_bytes += segments[i].live_bytes;
    }
    free(segments);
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
        return warm_error(warm_required(rc));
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

int warm_contents_load(struct warm *warm, const char *directory, char *error_text,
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
