/* Iterates over the keys of a snapshot in order, by merging all its runs. See warm/walk.h. Each
 * call does this:
 *
 * 1. If the caller continues from the last key, advance the sources that are at that key. Otherwise
 *    position one source in each run.
 * 2. Take the lowest key of all sources. Its newest entry decides.
 * 3. If that entry is a deletion, skip it, and repeat step 2.
 *
 * If a source fails, the walk remembers it, so that the caller can skip its damaged block.
 *
 * warm/warm.h defines the terms.
 */
#include "warm/walk.h"

#include "base/prefetch.h"
#include "warm/merge.h"
#include "warm/private.h"

#include <assert.h>
#include <stdlib.h>

/* A walk that skips this many deleted keys in a row requests a merge of their range. */
#define TOMBSTONES_REPORTED_MIN 1024

void warm_walk_free(struct warm_walk *walk)
{
    free(walk->sources);
}

/* Sets up one source for each run, positioned just after the key in walk->name, or at it with
 * walk->includes_after. Adds another source if some keys are still in the format before runs, with
 * one LMDB row for each key. */
static int sources_seek(struct warm_walk *walk, struct warm_view *view)
{
    const struct warm_runs *runs = view->runs;
    const size_t n_rows = runs->totals.rows > 0;
    const MDB_val after = warm_name_key(&walk->name);
    if (walk->to.mv_size > 0 && warm_key_space(&after) == TIERS_SPACE_USER) {
        atomic_fetch_add_explicit(&view->warm->lists, 1, memory_order_relaxed);
    }
    walk->n = n_rows + runs->n;
    assert(walk->n <= 1 + WARM_RUNS_MAX);
    if (walk->n > walk->n_max) {
        free(walk->sources);
        walk->sources = malloc(walk->n * sizeof(*walk->sources));
        walk->n_max = walk->sources != NULL ? walk->n : 0;
    }
    int error = walk->n > walk->n_max ? TIERS_NO_MEMORY : 0;
    for (size_t i = 0; i < walk->n && error == 0; i++) {
        struct warm_source *source = &walk->sources[i];
        warm_source_begin(source, i < n_rows ? WARM_SOURCE_ROWS : runs->runs[i - n_rows].id);
        if (walk->includes_after) {
            error = warm_source_seek(source, view, &after);
        } else {
            error = warm_source_enter(source, view, &after, true);
        }
        walk->failed = error ? source : NULL;
    }
    walk->includes_after = false;
    return error;
}

/* Advances each source whose bit is set in `passed`. */
static int sources_advance(struct warm_walk *walk, struct warm_view *view, uint64_t passed)
{
    int error = 0;
    for (; passed != 0 && error == 0; passed &= passed - 1) {
        struct warm_source *source = &walk->sources[__builtin_ctzll(passed)];
        error = warm_source_next(source, view);
        if (error) {
            walk->failed = source;
        }
    }
    return error;
}

bool warm_walk_skip_damage(struct warm_walk *walk)
{
    const MDB_val after = warm_name_key(&walk->name);
    if (walk->failed == NULL || walk->failed->name.bytes[0] == WARM_SOURCE_ROWS) {
        return false;
    }
    const MDB_val last = warm_key_plain(&walk->failed->block_name);
    if (last.mv_size >= WARM_NAME_BYTES_MAX || warm_val_compare(&last, &after) <= 0) {
        return false;
    }
    warm_name_key_set(&walk->name, &last);
    return true;
}

int warm_walk_next(struct warm_walk *walk, struct warm_view *view, enum tiers_space space,
                   const MDB_val *after, const struct warm_entry **ret_entry)
{
    struct warm_name *name = &walk->name;
    const uint64_t present = walk->present;
    int error;
    walk->present = 0;
    walk->failed = NULL;
    if (present != 0 && name->bytes[1] == space && name->len == 2 + after->mv_size &&
        (after->mv_data == name->bytes + 2 ||
         memcmp(after->mv_data, name->bytes + 2, after->mv_size) == 0)) {
        error = sources_advance(walk, view, present);
    } else {
        warm_name_set(name, space, after->mv_data, after->mv_size);
        error = sources_seek(walk, view);
    }
    const struct warm_entry *entry = NULL;
    uint64_t least = 0;
    size_t deleted = 0;
    bool is_over = false;
    while (error == 0) {
        least = warm_sources_least(walk->sources, walk->n);
        entry = least != 0 ? &walk->sources[63 - __builtin_clzll(least)].entry : NULL;
        if (entry == NULL || warm_key_space(&entry->key) != space || entry->item.mv_size > 0 ||
            entry->is_row) {
            break;
        }
        const MDB_val key = warm_key_plain(&entry->key);
        if (walk->to.mv_size > 0 && warm_val_compare(&key, &walk->to) >= 0) {
            is_over = true;
            break;
        }
        if (walk->passed + ++deleted > walk->passed_max) {
            return TIERS_BUSY;
        }
        error = sources_advance(walk, view, least);
    }
    if (error) {
        return error;
    }
    walk->passed += deleted;
    if (deleted >= TOMBSTONES_REPORTED_MIN) {
        warm_tombstones_report(view->warm, name, entry != NULL ? &entry->key : NULL);
    }
    if (is_over || entry == NULL || warm_key_space(&entry->key) != space) {
        return TIERS_NOT_FOUND;
    }
    warm_name_key_set(name, &entry->key);
    const struct warm_block *block = &walk->sources[63 - __builtin_clzll(least)].block;
    if (!warm_block_is_at_end(block)) {
        /* Prefetch the next item, guessing that it has the same size. */
        prefetch_bytes(warm_block_body_next(block), warm_entry_bytes(entry).mv_size);
    }
    walk->present = least;
    *ret_entry = entry;
    return 0;
}
