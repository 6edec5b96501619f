/* Moves a range of keys from several runs into the oldest of them, the *target*. See
 * warm/merge_range.h.
 *
 * Each run, including the target, has a *source* that reads it and an *appender* that writes it.
 * When a source enters a block, the block is copied to memory and deleted from the tree.
 *
 * 1. In each newer run, enter the first block of the range. Append its entries before the range
 *    back to that run.
 * 2. Take the lowest key of the newer runs. Copy the target's own entries below that key, and then
 *    append the key's newest entry. Drop a deletion if no older entry remains.
 * 3. Repeat step 2 until the range ends, or the byte limit is reached.
 * 4. Append the rest of each entered block back to its run.
 *
 * A damaged block hides the older entries of all keys back to the previous block of its run. So the
 * first entry after the emptied range becomes a *fence*: a block of its own. The next block then
 * spans few keys. A merge whose target is not the index's oldest run passes the fences of its runs
 * on to the target.
 *
 * Items keep their content in either format of blocks, so a damaged item stays damaged. A damaged block fails the merge, and its run is noted in `unreadable_run`. After any
 * failure the caller must abort the transaction.
 *
 * warm/warm.h defines the terms.
 */
#include "warm/merge_range.h"

#include "base/number.h"
#include "base/prefetch.h"
#include "warm/block/item.h"
#include "warm/duplicates.h"
#include "warm/filter.h"
#include "warm/lmdb/spill.h"
#include "warm/private.h"
#include "warm/source.h"

#include <assert.h>
#include <stdlib.h>

/* After copying this many of the target's blocks unchanged, the merge jumps to the block of the
 * next key. Each jump leaves a block partly empty. */
#define UNCHANGED_BLOCKS_MAX 8
/* Keys enter the target's Bloom filter in groups of this size, so that their CPU cache misses
 * overlap. */
#define HASHES_MAX 32

/* The buffers for one run of the merge: the appender that writes to the run, and a copy of the
 * block that is being read from it. */
struct side {
    struct warm_appender appender;
    unsigned char block[WARM_WIDE_BYTES_MAX];
};

/* Indexes of the sources, oldest first. ROWS reads the keys that are still in the format before
 * runs, with one LMDB row for each key. TARGET reads the target, and the sources from NEWER on read
 * the newer runs. */
enum { ROWS, TARGET, NEWER };

struct merge {
    struct warm_write *write;
    struct warm_source *sources;
    struct side *sides;
    size_t n;
    bool is_major;
    /* One bit for each source. `cut`: an entry has moved out of its run. `at_fence`: its current
     * block is a fence. */
    uint64_t cut, at_fence;
    bool wants_fence; /* The target's next entry must become a fence */
    uint64_t bytes;
    uint64_t hashes[HASHES_MAX]; /* Of moved keys that the target's filter does not have yet */
    size_t n_hashes;
};

static void filter_catch_up(struct merge *merge)
{
    for (size_t i = 0; i < merge->n_hashes; i++) {
        warm_filter_add(merge->sides[TARGET].appender.run->filter, merge->hashes[i]);
    }
    merge->n_hashes = 0;
}

/* Queues a key for the target's filter. Only snapshots after the commit need it there. */
static void filter_queue(struct merge *merge, const MDB_val *key)
{
    const struct warm_filter *filter = merge->sides[TARGET].appender.run->filter;
    const uint64_t hash = warm_filter_hash(key);
    if (merge->n_hashes == HASHES_MAX) {
        filter_catch_up(merge);
    }
    prefetch_line(&filter->words[warm_filter_place(filter, hash)]);
    merge->hashes[merge->n_hashes++] = hash;
}

/* Moves source `i` to the block of its run at or after `key` (warm_source_enter), and deletes that
 * block from the tree. The source goes on reading a copy. */
static int source_enter(struct merge *merge, size_t i, const MDB_val *key, bool strictly_after)
{
    assert(i < merge->n);
    assert(i == ROWS || merge->sources[i].copy != NULL);
    struct warm_source *source = &merge->sources[i];
    const int error = warm_source_enter(source, &merge->write->view, key, strictly_after);
    if (error && i != ROWS) {
        merge->write->view.warm->unreadable_run = source->name.bytes[0];
    }
    if (error || source->is_done || i == ROWS) {
        return error;
    }
    const bool is_fence = warm_block_is_at_end(&source->block) &&
                          merge->sides[i].appender.run->entries > 1 &&
                          source->entry.item.mv_size <= WARM_BLOCK_ITEM_BYTES_MAX;
    merge->at_fence = (merge->at_fence & ~(UINT64_C(1) << i)) | (uint64_t)is_fence << i;
    const MDB_val *body = &source->block.body;
    const size_t block_bytes =
        (size_t)((unsigned char *)body->mv_data - source->copy) + body->mv_size;
    merge->bytes += number_max(block_bytes, WARM_BLOCK_BYTES_MAX);
    if (warm_duplicate_is_possible(&source->block_name)) {
        return warm_duplicates_delete(merge->write, &source->block_name);
    }
    return warm_row_delete(merge->write, WARM_TREE_BLOCKS, &source->block_name,
                           source->block.check);
}

/* Subtracts the current entry from the counts of its run, and advances within the block. At the end
 * of the block, the source is done until it enters another block. */
static inline int entry_leave(struct merge *merge, size_t i)
{
    struct warm_source *source = &merge->sources[i];
    struct warm_run *run = merge->sides[i].appender.run;
    assert(i >= TARGET && !source->is_done);
    run->entries--;
    run->weight -= warm_entry_weight(&source->entry);
    source->is_done = warm_block_is_at_end(&source->block);
    if (source->is_done) {
        return 0;
    }
    return warm_block_next(&source->block, &source->name, &source->entry);
}

/* Appends the current block's entries with keys below `below` back to their own run. With NULL,
 * appends all remaining entries. */
static int entries_keep(struct merge *merge, size_t i, const MDB_val *below)
{
    struct warm_source *source = &merge->sources[i];
    while (!source->is_done && (below == NULL || warm_val_compare(&source->entry.key, below) < 0)) {
        int error = warm_append(merge->write, &merge->sides[i].appender, &source->entry);
        if (error) {
            return error;
        }
        error = entry_leave(merge, i);
        if (error) {
            return error;
        }
    }
    return 0;
}

/* Appends an entry to run `i` as a block of its own. */
static int fence_append(struct merge *merge, size_t i, const struct warm_entry *entry)
{
    assert(i >= TARGET && i < merge->n);
    struct warm_appender *appender = &merge->sides[i].appender;
    int error = warm_append_end(merge->write, appender);
    if (error) {
        return error;
    }
    error = warm_append(merge->write, appender, entry);
    if (error) {
        return error;
    }
    return warm_append_end(merge->write, appender);
}

/* Turns the current entry of run `i` into a fence, if entries before it have left the run. */
static int fence_keep(struct merge *merge, size_t i)
{
    if ((merge->cut >> i & 1) == 0 || merge->sources[i].is_done) {
        return 0;
    }
    const int error = fence_append(merge, i, &merge->sources[i].entry);
    if (error) {
        return error;
    }
    return entry_leave(merge, i);
}

/* Deletes the LMDB row at which the source ROWS stands (a key in the format before runs), and
 * advances to the next row. */
static int row_delete_and_advance(struct merge *merge)
{
    const struct warm_entry *entry = &merge->sources[ROWS].entry;
    const MDB_val key = warm_key_plain(&entry->key);
    struct warm_item item;
    int error = warm_item_decode(&key, &entry->item, &item);
    merge->bytes += key.mv_size + entry->item.mv_size;
    merge->write->view.runs->totals.rows--;
    if (error) {
        return error;
    }
    error = warm_row_delete(merge->write, (enum warm_tree)warm_key_space(&entry->key), &key,
                            item.digest);
    if (error) {
        return error;
    }
    return source_enter(merge, ROWS, &entry->key, true);
}

/* Drops the current entry of source `i`, and advances, into the next block if necessary. */
static int source_advance(struct merge *merge, size_t i)
{
    const struct warm_source *source = &merge->sources[i];
    if (i == ROWS) {
        return row_delete_and_advance(merge);
    }
    merge->cut |= UINT64_C(1) << i;
    const int error = entry_leave(merge, i);
    if (error || !source->is_done) {
        return error;
    }
    return source_enter(merge, i, &source->entry.key, true);
}

/* Appends a key that was stored in the format before runs, as an LMDB row of its own, to the
 * target. A large item goes into the tree "values". */
static int row_take(struct merge *merge, struct warm_entry entry)
{
    assert(entry.is_row);
    const MDB_val key = warm_key_plain(&entry.key), stored = entry.item;
    unsigned char buffer[WARM_VALUE_KEY_BYTES];
    struct warm_item item;
    void *place = NULL;
    int error = warm_item_decode(&key, &stored, &item);
    if (error) {
        return error;
    }
    if (stored.mv_size > WARM_BLOCK_ITEM_BYTES_MAX) {
        warm_value_prefetch(&item);
        error = warm_append_value(merge->write, &entry, buffer, &place);
        if (error) {
            return error;
        }
        memcpy(place, stored.mv_data, stored.mv_size);
    }
    warm_live_count(merge->write, &entry, &item, 1);
    return warm_append(merge->write, &merge->sides[TARGET].appender, &entry);
}

/* Appends the newest entry of one key to the target. `sources` has a bit for each source that is at
 * this key. Advances all of them except the target's own source. */
static int key_move(struct merge *merge, uint64_t sources)
{
    assert((sources & ~(UINT64_C(1) << TARGET)) != 0);
    struct warm_appender *target = &merge->sides[TARGET].appender;
    struct warm_entry *entry = &merge->sources[63 - __builtin_clzll(sources)].entry;
    int error = 0;
    entry->is_first = merge->is_major || merge->sources[__builtin_ctzll(sources)].entry.is_first;
    merge->wants_fence |= !merge->is_major && (sources & merge->at_fence) != 0;
    if (entry->is_row) {
        error = row_take(merge, *entry);
    } else if (entry->item.mv_size > 0 || !entry->is_first) {
        if (merge->wants_fence) {
            error = fence_append(merge, TARGET, entry);
        } else {
            error = warm_append(merge->write, target, entry);
        }
        merge->wants_fence = false;
        if (!merge->is_major) {
            filter_queue(merge, &entry->key);
        }
    }
    sources &= ~(UINT64_C(1) << TARGET);
    for (; sources != 0 && error == 0; sources &= sources - 1) {
        error = source_advance(merge, (size_t)__builtin_ctzll(sources));
    }
    return error;
}

/* Advances the target over its entries below `key`, and keeps these entries. Afterwards its source
 * is at or after the key, or is done. Clears *has_more when the target has no further block. */
static int target_reach(struct merge *merge, const MDB_val *key, bool *has_more)
{
    struct warm_source *source = &merge->sources[TARGET];
    int error = entries_keep(merge, TARGET, key);
    for (unsigned blocks = 0; error == 0 && source->is_done && *has_more; blocks++) {
        if (source->blocks > 0 && blocks < UNCHANGED_BLOCKS_MAX) {
            error = source_enter(merge, TARGET, &source->entry.key, true);
        } else {
            error = warm_append_end(merge->write, &merge->sides[TARGET].appender);
            if (error) {
                return error;
            }
            error = source_enter(merge, TARGET, key, false);
        }
        if (error) {
            return error;
        }
        *has_more = !source->is_done;
        error = entries_keep(merge, TARGET, key);
    }
    return error;
}

/* Returns a bit for each source that is at the lowest key. Ignores the target. */
static uint64_t least_find(struct merge *merge)
{
    struct warm_source *target = &merge->sources[TARGET];
    const bool is_done = target->is_done;
    target->is_done = true;
    const uint64_t least = warm_sources_least(merge->sources, merge->n);
    target->is_done = is_done;
    return least;
}

/* Runs steps 2 and 3 of the list at the top of this file, and stores in `range` where it has
 * stopped. */
static int keys_move(struct merge *merge, struct warm_range *range)
{
    const struct warm_source *target = &merge->sources[TARGET];
    bool target_has_more = true;
    for (;;) {
        const uint64_t least = least_find(merge);
        const MDB_val *key = least != 0 ? &merge->sources[__builtin_ctzll(least)].entry.key : NULL;
        range->is_done =
            key == NULL || (range->last != NULL && warm_val_compare(key, range->last) > 0);
        if (range->is_done) {
            warm_name_set(range->progress, TIERS_SPACE_USER, NULL, 0);
            break;
        }
        if (merge->bytes >= range->bytes ||
            (range->pause != NULL && warm_val_compare(key, range->pause) > 0)) {
            warm_name_key_set(range->progress, key);
            break;
        }
        int error = target_reach(merge, key, &target_has_more);
        if (error) {
            return error;
        }
        const bool replaces = !target->is_done && warm_val_compare(&target->entry.key, key) == 0;
        error = key_move(merge, least | (uint64_t)replaces << TARGET);
        if (error) {
            return error;
        }
        if (replaces) {
            error = entry_leave(merge, TARGET);
            if (error) {
                return error;
            }
        }
        /* To bound memory, *spill*: write the transaction's changed pages to the file early, and
         * free them. Do so only once the source ROWS is done. Its current row may lie in such a
         * page, whereas the other sources read copies of their blocks. */
        if (range->bytes > 2 * (uint64_t)WARM_SPILL_BYTES && merge->sources[ROWS].is_done) {
            error = warm_spill_if_due(merge->write);
            if (error) {
                return error;
            }
        }
    }
    return 0;
}

/* Prepares the source and the appender of run `i`. */
static void side_begin(struct merge *merge, size_t i, struct warm_run *run)
{
    warm_appender_begin(&merge->sides[i].appender, run);
    warm_source_begin(&merge->sources[i], run->id);
    merge->sources[i].copy = merge->sides[i].block;
}

/* Rewrites the target's item blocks after range->progress, and passes its column blocks. */
static int target_convert(struct merge *merge, struct warm_range *range)
{
    struct warm_run *run = &merge->write->view.runs->runs[range->target];
    struct warm_source *ahead = &merge->sources[ROWS]; /* Looks at a block without deleting it */
    side_begin(merge, TARGET, run);
    warm_source_begin(ahead, run->id);
    while (merge->bytes < range->bytes) {
        const MDB_val after = warm_name_key(range->progress);
        int error = warm_source_enter(ahead, &merge->write->view, &after, true);
        if (error) {
            return error;
        }
        range->is_done = ahead->is_done;
        if (range->is_done) {
            break;
        }
        const MDB_val last = warm_key_plain(&ahead->block_name);
        warm_name_key_set(range->progress, &last);
        if (ahead->block.has_columns) {
            merge->bytes += WARM_BLOCK_BYTES_MAX;
            error = warm_append_end(merge->write, &merge->sides[TARGET].appender);
        } else if ((error = source_enter(merge, TARGET, &ahead->entry.key, false)) == 0) {
            error = entries_keep(merge, TARGET, NULL);
        }
        if (error) {
            return error;
        }
    }
    return warm_append_end(merge->write, &merge->sides[TARGET].appender);
}

/* Runs steps 1 to 4 of the list at the top of this file. */
static int sources_merge(struct merge *merge, struct warm_range *range)
{
    assert(merge->n > TARGET);
    struct warm_runs *runs = merge->write->view.runs;
    const MDB_val first = warm_name_key(range->progress);
    warm_source_begin(&merge->sources[ROWS], WARM_SOURCE_ROWS);
    int error;
    if (range->takes_rows && runs->totals.rows > 0) {
        error = source_enter(merge, ROWS, &first, false);
        if (error) {
            return error;
        }
    }
    for (size_t i = TARGET; i < merge->n; i++) {
        side_begin(merge, i, &runs->runs[range->target + i - TARGET]);
        if (i >= NEWER) {
            error = source_enter(merge, i, &first, false);
            if (error) {
                return error;
            }
            error = entries_keep(merge, i, &first);
            if (error) {
                return error;
            }
        }
    }
    /* The blocks entered so far do not count towards the byte limit, so that even the smallest
     * limit allows progress. */
    merge->bytes = 0;
    error = keys_move(merge, range);
    if (error) {
        return error;
    }
    filter_catch_up(merge);
    for (size_t i = TARGET; i < merge->n; i++) {
        error = fence_keep(merge, i);
        if (error) {
            return error;
        }
        error = entries_keep(merge, i, NULL);
        if (error) {
            return error;
        }
        assert(merge->sources[i].is_done);
        error = warm_append_end(merge->write, &merge->sides[i].appender);
        if (error) {
            return error;
        }
    }
    return 0;
}

/* Runs `work` with the buffers of a merge. */
static int range_run(struct warm_write *write, struct warm_range *range,
                     int (*work)(struct merge *merge, struct warm_range *range))
{
    assert(range->target < range->end && range->end <= WARM_RUNS_MAX);
    assert(write->view.checked_pages == NULL);
    struct merge merge = {
        .write = write, .n = TARGET + range->end - range->target, .is_major = range->target == 0};
    write->view.warm->unreadable_run = 0;
    merge.sources = malloc(merge.n * sizeof(*merge.sources));
    merge.sides = malloc(merge.n * sizeof(*merge.sides));
    write->view.checked_pages = calloc(WARM_CHECKED_PAGES, write->view.warm->page_bytes);
    int error = TIERS_NO_MEMORY;
    if (merge.sources != NULL && merge.sides != NULL) {
        error = work(&merge, range);
    }
    free(write->view.checked_pages);
    write->view.checked_pages = NULL;
    free(merge.sources);
    free(merge.sides);
    return error;
}

int warm_merge_range(struct warm_write *write, struct warm_range *range)
{
    return range_run(write, range, sources_merge);
}

int warm_merge_range_convert(struct warm_write *write, struct warm_range *range)
{
    assert(range->end == range->target + 1);
    return range_run(write, range, target_convert);
}
