/* Iterates over the entries of one run, block by block. See warm/source.h. Entering a block takes
 * these steps:
 *
 * 1. Find the next block of the run, and prefetch later ones.
 * 2. If the block is damaged and has a duplicate (warm/duplicates.h), take the duplicate.
 * 3. Verify the block's checksum, and that damage hides no block before it (warm/lmdb/gaps.h).
 *
 * Damage ends the iteration with TIERS_CORRUPT. Only a view with `skips_damage` goes on with the
 * next block.
 *
 * The kernel's own read-ahead is off, because look-ups need single pages, and the blocks of a run
 * may lie anywhere in the file. So a source prefetches its next blocks itself. The more blocks it
 * has read, the more it prefetches.
 *
 * warm/warm.h defines the terms.
 */
#include "warm/source.h"

#include "base/damage_site.h"
#include "base/prefetch.h"
#include "warm/duplicates.h"
#include "warm/lmdb/gaps.h"
#include "warm/lmdb/page_cache.h"
#include "warm/private.h"

#include <assert.h>

#define FETCH_AFTER_BLOCKS 3
#define FETCHED_MAX        128

void warm_source_begin(struct warm_source *source, uint8_t run)
{
    source->is_done = true;
    source->block = (struct warm_block){0};
    source->copy = NULL;
    source->blocks = 0;
    source->blocks_fetched = FETCH_AFTER_BLOCKS;
    source->name.bytes[0] = run;
}

static void pages_fetch(uintptr_t from, uintptr_t to)
{
    if (from < to) {
        page_cache_fetch((void *)from, to - from);
    }
}

/* Prefetches the next blocks of the run, with one call for each range of adjacent pages. The tree's
 * cursor must be at the source's block. */
static void blocks_fetch(struct warm_source *source, struct warm_view *view)
{
    const unsigned n = source->blocks < FETCHED_MAX / 4 ? 4 * source->blocks : FETCHED_MAX;
    const uintptr_t page_bytes = view->warm->page_bytes;
    uintptr_t from = 0, to = 0;
    MDB_val name, data;
    for (unsigned i = 0; i < n && warm_table_step(view, WARM_TREE_BLOCKS, &name, &data) == 0 &&
                         *(const unsigned char *)name.mv_data == source->name.bytes[0];
         i++) {
        const uintptr_t page = (uintptr_t)data.mv_data & ~(page_bytes - 1);
        if (page != to) {
            pages_fetch(from, to);
            from = page;
        }
        to = ((uintptr_t)data.mv_data + data.mv_size + page_bytes - 1) & ~(page_bytes - 1);
    }
    pages_fetch(from, to);
    source->blocks_fetched = source->blocks + n;
}

/* Enters the block for the key in source->name, by the steps at the top of this file. Returns
 * TIERS_NOT_FOUND at the end of the run. */
static int block_enter(struct warm_source *source, struct warm_view *view, bool strictly_after)
{
    assert(source->name.bytes[0] != WARM_SOURCE_ROWS);
    const MDB_val from = warm_val(source->name.bytes, source->name.len);
    const MDB_val key = warm_name_key(&source->name);
    MDB_val data;
    source->block_name = from;
    int error = warm_find_block(view, strictly_after, &source->block_name, &data);
    if (error == TIERS_NOT_FOUND) {
        const int gap_error = warm_gap_check(view, &from, strictly_after, &(MDB_val){0});
        if (gap_error) {
            return gap_error;
        }
    }
    if (error) {
        return error;
    }
    if (++source->blocks >= source->blocks_fetched && !atomic_load(&view->warm->is_cached)) {
        blocks_fetch(source, view);
    }
    MDB_val chosen = source->block_name;
    if (warm_duplicate_is_possible(&chosen)) {
        warm_duplicate_choose(view,
                              warm_key_space(&key) == TIERS_SPACE_SYSTEM || source->copy != NULL ||
                                  view->skips_damage,
                              &chosen, &data);
    }
    if (source->copy != NULL && data.mv_size <= WARM_WIDE_BYTES_MAX) {
        data.mv_data = memcpy(source->copy, data.mv_data, data.mv_size);
    }
    if (source->blocks > 1) { /* Prefetch the directory and the first items */
        prefetch_bytes(data.mv_data, data.mv_size / 4);
    }
    error = warm_block_open(&chosen, &data, &source->block);
    if (error) {
        return error;
    }
    if (!warm_block_spans(&source->block, &source->block_name, &key)) {
        error = warm_gap_check(view, &from, strictly_after, &source->block_name);
        if (error) {
            return error;
        }
    }
    if (!strictly_after) {
        return warm_block_next(&source->block, &source->name, &source->entry);
    }
    error = warm_block_seek(&source->block, &key, &source->name, &source->entry);
    /* The block's name, which has its last key, is above `key`. So the block is damaged if it has
     * no entry above `key`. */
    if (error == TIERS_NOT_FOUND) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return error;
}

/* Positions a source that reads the format before runs, which has one LMDB row for each key. Moves
 * to the first row at or, with `strictly_after`, after the key in source->name. The system keys
 * follow the user keys. */
static int row_enter(struct warm_source *source, struct warm_view *view, bool strictly_after)
{
    const MDB_val from = warm_name_key(&source->name);
    enum tiers_space space = warm_key_space(&from);
    MDB_val key = warm_key_plain(&from), item;
    if (space >= WARM_SPACE_KEPT) {
        return TIERS_NOT_FOUND;
    }
    int rc = warm_table_seek(view, (enum warm_tree)space, strictly_after, &key, &item);
    if (rc == MDB_NOTFOUND && space == TIERS_SPACE_USER) {
        space = TIERS_SPACE_SYSTEM;
        key.mv_size = 0;
        rc = warm_table_seek(view, WARM_TREE_SYSTEM, false, &key, &item);
    }
    if (rc != 0) {
        return warm_error(rc);
    }
    if (key.mv_size > TIERS_LONG_KEY_BYTES_MAX) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    warm_name_set(&source->name, space, key.mv_data, key.mv_size);
    source->entry =
        (struct warm_entry){.key = warm_name_key(&source->name), .item = item, .is_row = true};
    return 0;
}

int warm_source_enter(struct warm_source *source, struct warm_view *view, const MDB_val *key,
                      bool strictly_after)
{
    warm_name_key_set(&source->name, key);
    const bool has_rows = source->name.bytes[0] == WARM_SOURCE_ROWS;
    int error;
    if (has_rows) {
        error = row_enter(source, view, strictly_after);
    } else {
        error = block_enter(source, view, strictly_after);
    }
    while (error == TIERS_CORRUPT && view->skips_damage && !has_rows) {
        const MDB_val from = warm_name_key(&source->name),
                      last = warm_key_plain(&source->block_name);
        if (last.mv_size >= WARM_NAME_BYTES_MAX || warm_val_compare(&last, &from) <= 0) {
            break;
        }
        source->has_passed = true;
        warm_name_key_set(&source->name, &last);
        error = block_enter(source, view, true);
    }
    source->is_done = error != 0;
    return error == TIERS_NOT_FOUND ? 0 : error;
}

int warm_source_seek(struct warm_source *source, struct warm_view *view, const MDB_val *key)
{
    int error = warm_source_enter(source, view, key, false);
    if (error == TIERS_CORRUPT && view->skips_damage) {
        /* The damaged block may end with the key. */
        return warm_source_enter(source, view, key, true);
    }
    if (source->is_done || source->entry.is_row || warm_val_compare(&source->entry.key, key) >= 0) {
        return error;
    }
    error = warm_block_skip(&source->block, key, &source->name, &source->entry);
    source->is_done = error != 0;
    return error;
}

uint64_t warm_sources_least(const struct warm_source *sources, size_t n)
{
    const MDB_val *least = NULL;
    uint64_t found = 0;
    for (size_t i = 0; i < n; i++) {
        if (sources[i].is_done) {
            continue;
        }
        const int order = least != NULL ? warm_val_compare(&sources[i].entry.key, least) : -1;
        if (order <= 0) {
            found = (order == 0 ? found : 0) | UINT64_C(1) << i;
            least = &sources[i].entry.key;
        }
    }
    return found;
}
