/* Measures the sizes and counts of the warm index, and reports them. The writing thread measures
 * them when it opens the index and when it commits. Any thread may ask for the last figures.
 *
 * warm.h defines a *run*.
 */
#include "base/number.h"
#include "warm/filter.h"
#include "warm/private.h"

#include <assert.h>
#include <sys/stat.h>

static int tree_bytes_add(const struct warm_view *view, MDB_dbi tree, uint64_t *bytes)
{
    MDB_stat stat = {0};
    const int rc = mdb_stat(view->txn, tree, &stat);
    *bytes += (stat.ms_branch_pages + stat.ms_leaf_pages + stat.ms_overflow_pages) *
              view->warm->page_bytes;
    return warm_error(rc);
}

int warm_usage_measure(const struct warm_view *view, struct warm_usage *usage)
{
    const struct warm *warm = view->warm;
    const struct warm_runs *runs = view->runs;
    const struct warm_totals *totals = &runs->totals;
    const MDB_dbi trees[] = {
        warm->main, warm->trees[WARM_TREE_USER],  warm->trees[WARM_TREE_SYSTEM], warm->segments,
        warm->meta, warm->trees[WARM_TREE_VALUES]};
    const size_t n_trees = sizeof(trees) / sizeof(*trees) - (runs->n == 0);
    usage->block_bytes = 0;
    int error = 0;
    if (runs->n > 0) {
        error = tree_bytes_add(view, warm->trees[WARM_TREE_BLOCKS], &usage->block_bytes);
    }
    usage->used_bytes = usage->block_bytes;
    for (size_t i = 0; i < n_trees && error == 0; i++) {
        error = tree_bytes_add(view, trees[i], &usage->used_bytes);
    }
    uint64_t newer = 0;
    usage->filter_bytes = 0;
    for (size_t i = 1; i < runs->n; i++) {
        newer += runs->runs[i].weight;
        usage->filter_bytes += runs->runs[i].filter->n_words * sizeof(uint64_t);
    }
    const uint64_t weight = runs->runs[0].weight + newer;
    const double bytes_per_weight = weight > 0 ? (double)usage->block_bytes / (double)weight : 0;
    usage->newer_bytes = (uint64_t)((double)newer * bytes_per_weight);
    /* `live_weight`, the estimated size of the current entries, may exceed `weight`, that of all
     * entries. The reason is that an unreadable item is not subtracted when it is overwritten
     * (warm_is_inexact). */
    usage->garbage_bytes =
        (uint64_t)((double)(weight - number_min(totals->live_weight, weight)) * bytes_per_weight);
    const uint64_t live = usage->used_bytes - usage->garbage_bytes;
    const uint64_t movable = totals->rows > 0 ? usage->sums.stored_bytes : totals->movable_bytes;
    usage->index_bytes = live > movable ? live - movable : 0;
    usage->keys = totals->keys;
    usage->system_keys = totals->system_keys;
    usage->rows = totals->rows;
    usage->runs = runs->n;
    usage->map_bytes = warm->map_bytes;
    return error;
}

static uint64_t file_bytes(struct warm *warm)
{
    MDB_envinfo info;
    int rc = mdb_env_info(warm->env, &info);
    assert(rc == 0); /* mdb_env_info fails only for NULL arguments */
    return ((uint64_t)info.me_last_pgno + 1) * warm->page_bytes;
}

void warm_usage(struct warm *warm, struct warm_usage *ret_usage)
{
    pthread_mutex_lock(&warm->mutex);
    *ret_usage = warm->usage;
    ret_usage->cold_keys -= warm->kept.n_cold;
    pthread_mutex_unlock(&warm->mutex);
    ret_usage->file_bytes = file_bytes(warm);
}

/* Returns the file's allocated bytes that no tree uses. Asks the file system for the allocated
 * size, because LMDB's last page number may overstate it: a page that one transaction takes and
 * frees is never written. */
uint64_t warm_usage_free_bytes(struct warm *warm)
{
    struct warm_usage usage;
    warm_usage(warm, &usage);
    struct stat status;
    if (fstat(warm->fd, &status) != 0) {
        return 0;
    }
    uint64_t taken = (uint64_t)status.st_blocks * 512;
    return taken > usage.used_bytes ? taken - usage.used_bytes : 0;
}
