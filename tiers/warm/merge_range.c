/* See warm/merge_range.h.
 *
 * Each run is read block by block. A block is copied and deleted when it is entered. Its entries before and
 * behind the range go back into its own run. So all runs, the target too, have a source and an appender.
 *
 * A damaged block hides all older keys back to the block before it. So the first entry behind the range becomes a
 * *fence*: a block of its own. The next one then spans few keys.
 * A minor merge passes the fences of its runs on to the target.
 *
 * Items are copied as they are, and only those of rows are decoded. A damaged one stays damaged. */
#include "warm/merge_range.h"

#include "base/number.h"
#include "warm/filter.h"
#include "warm/item.h"
#include "warm/private.h"
#include "warm/source.h"
#include "warm/spill.h"
#include "warm/twins.h"

#include <stdlib.h>

/* After this many blocks without a change the target skips to the next one. That leaves a block partly empty. */
#define UNCHANGED_BLOCKS_MAX 8

struct side {
    struct warm_appender appender;
    unsigned char block[WARM_WIDE_BYTES_MAX];
};

/* The sources, oldest first. The newer runs follow. */
enum { ROWS, TARGET, NEWER };

struct merge {
    struct warm_write *write;
    struct warm_source *sources;
    struct side *sides;
    size_t n;
    bool is_major;
    uint64_t cut, at_fence; /* A bit for each source: an entry has left its run; it is at a fence */
    bool wants_fence;       /* For the target's next entry */
    uint64_t bytes;
};

static int source_enter(struct merge *merge, size_t i, const MDB_val *key, bool behind)
{
    struct warm_source *source = &merge->sources[i];
    const int error = warm_source_enter(source, &merge->write->view, key, behind);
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
    merge->bytes += number_most((uint64_t)(source->block.end - source->copy), WARM_BLOCK_BYTES_MAX);
    return warm_twin_is_possible(&source->block_name)
               ? warm_twins_delete(merge->write, &source->block_name)
               : warm_row_delete(merge->write, WARM_TREE_BLOCKS, &source->block_name,
                                 source->block.check);
}

/* Takes the present entry out of its run. At the end of a block the source is done for now. */
static inline int entry_leave(struct merge *merge, size_t i)
{
    struct warm_source *source = &merge->sources[i];
    struct warm_run *run = merge->sides[i].appender.run;
    run->entries--;
    run->weight -= warm_entry_weight(&source->entry);
    source->is_done = warm_block_is_at_end(&source->block);
    return source->is_done ? 0 : warm_block_next(&source->block, &source->name, &source->entry);
}

/* Gives the entries of the present block back to its run: all, or those below a key. */
static int entries_keep(struct merge *merge, size_t i, const MDB_val *below)
{
    struct warm_source *source = &merge->sources[i];
    int error = 0;
    while (error == 0 && !source->is_done &&
           (below == NULL || warm_val_compare(&source->entry.key, below) < 0)) {
        error = warm_append(merge->write, &merge->sides[i].appender, &source->entry);
        error = error ? error : entry_leave(merge, i);
    }
    return error;
}

static int fence_append(struct merge *merge, size_t i, const struct warm_entry *entry)
{
    struct warm_appender *appender = &merge->sides[i].appender;
    int error = warm_append_end(merge->write, appender);
    error = error ? error : warm_append(merge->write, appender, entry);
    return error ? error : warm_append_end(merge->write, appender);
}

static int fence_keep(struct merge *merge, size_t i)
{
    if ((merge->cut >> i & 1) == 0 || merge->sources[i].is_done) {
        return 0;
    }
    const int error = fence_append(merge, i, &merge->sources[i].entry);
    return error ? error : entry_leave(merge, i);
}

static int row_pass(struct merge *merge)
{
    const struct warm_entry *entry = &merge->sources[ROWS].entry;
    const MDB_val key = warm_key_plain(&entry->key);
    struct warm_item item;
    int error = warm_item_decode(&key, &entry->item, &item);
    merge->bytes += key.mv_size + entry->item.mv_size;
    merge->write->view.runs->totals.rows--;
    error = error ? error
                  : warm_row_delete(merge->write, (enum warm_tree)warm_key_space(&entry->key), &key,
                                    item.digest);
    return error ? error : source_enter(merge, ROWS, &entry->key, true);
}

static int source_pass(struct merge *merge, size_t i)
{
    const struct warm_source *source = &merge->sources[i];
    if (i == ROWS) {
        return row_pass(merge);
    }
    merge->cut |= UINT64_C(1) << i;
    const int error = entry_leave(merge, i);
    return error || !source->is_done ? error : source_enter(merge, i, &source->entry.key, true);
}

static int row_take(struct merge *merge, struct warm_entry entry)
{
    const MDB_val key = warm_key_plain(&entry.key), stored = entry.item;
    unsigned char room[WARM_VALUE_KEY_BYTES];
    struct warm_item item;
    void *place = NULL;
    int error = warm_item_decode(&key, &stored, &item);
    if (error == 0 && stored.mv_size > WARM_BLOCK_ITEM_BYTES_MAX) {
        warm_value_prefetch(&item);
        if ((error = warm_append_value(merge->write, &entry, room, &place)) == 0) {
            memcpy(place, stored.mv_data, stored.mv_size);
        }
    }
    if (error) {
        return error;
    }
    warm_live_count(merge->write, &entry, &item, 1);
    return warm_append(merge->write, &merge->sides[TARGET].appender, &entry);
}

/* Moves the key that these sources are at, a bit for each. The target's own source stays. */
static int key_move(struct merge *merge, uint64_t sources)
{
    struct warm_appender *target = &merge->sides[TARGET].appender;
    struct warm_entry entry = merge->sources[63 - __builtin_clzll(sources)].entry;
    int error = 0;
    entry.is_first = merge->is_major || merge->sources[__builtin_ctzll(sources)].entry.is_first;
    merge->wants_fence |= !merge->is_major && (sources & merge->at_fence) != 0;
    if (entry.is_row) {
        error = row_take(merge, entry);
    } else if (entry.item.mv_size > 0 || !entry.is_first) {
        error = merge->wants_fence ? fence_append(merge, TARGET, &entry)
                                   : warm_append(merge->write, target, &entry);
        merge->wants_fence = false;
        if (!merge->is_major) {
            warm_filter_add(target->run->filter, warm_filter_hash(&entry.key));
        }
    }
    sources &= ~(UINT64_C(1) << TARGET);
    for (; sources != 0 && error == 0; sources &= sources - 1) {
        error = source_pass(merge, (size_t)__builtin_ctzll(sources));
    }
    return error;
}

/* Passes the target's entries below the key. Afterwards its source is at the key, behind it, or done. */
static int target_reach(struct merge *merge, const MDB_val *key, bool *has_more)
{
    struct warm_source *source = &merge->sources[TARGET];
    int error = entries_keep(merge, TARGET, key);
    for (unsigned blocks = 0; error == 0 && source->is_done && *has_more; blocks++) {
        if (source->blocks > 0 && blocks < UNCHANGED_BLOCKS_MAX) {
            error = source_enter(merge, TARGET, &source->entry.key, true);
        } else {
            error = warm_append_end(merge->write, &merge->sides[TARGET].appender);
            error = error ? error : source_enter(merge, TARGET, key, false);
        }
        *has_more = !source->is_done;
        error = error ? error : entries_keep(merge, TARGET, key);
    }
    return error;
}

/* The sources with the least key, the target aside. */
static uint64_t least_find(struct merge *merge)
{
    struct warm_source *target = &merge->sources[TARGET];
    const bool is_done = target->is_done;
    target->is_done = true;
    const uint64_t least = warm_sources_least(merge->sources, merge->n);
    target->is_done = is_done;
    return least;
}

static int keys_move(struct merge *merge, struct warm_range *range)
{
    const struct warm_source *target = &merge->sources[TARGET];
    bool target_has_more = true;
    int error = 0;
    while (error == 0) {
        const uint64_t least = least_find(merge);
        const MDB_val *key = least != 0 ? &merge->sources[__builtin_ctzll(least)].entry.key : NULL;
        range->is_done =
            key == NULL || (range->last != NULL && warm_val_compare(key, range->last) > 0);
        if (range->is_done) {
            warm_name_set(range->hand, TIERS_SPACE_USER, NULL, 0);
            break;
        }
        if (merge->bytes >= range->bytes ||
            (range->pause != NULL && warm_val_compare(key, range->pause) > 0)) {
            warm_name_key_set(range->hand, key);
            break;
        }
        error = target_reach(merge, key, &target_has_more);
        const bool replaces = !target->is_done && warm_val_compare(&target->entry.key, key) == 0;
        error = error ? error : key_move(merge, least | (uint64_t)replaces << TARGET);
        error = error || !replaces ? error : entry_leave(merge, TARGET);
        /* Blocks are copies, but a row may lie in a page that a spill frees. */
        if (error == 0 && range->bytes > 2 * (uint64_t)WARM_SPILL_BYTES &&
            merge->sources[ROWS].is_done) {
            error = warm_spill_if_due(merge->write);
        }
    }
    return error;
}

static int sources_merge(struct merge *merge, struct warm_range *range)
{
    struct warm_runs *runs = merge->write->view.runs;
    const MDB_val first = warm_name_key(range->hand);
    warm_source_begin(&merge->sources[ROWS], WARM_SOURCE_ROWS);
    int error =
        range->takes_rows && runs->totals.rows > 0 ? source_enter(merge, ROWS, &first, false) : 0;
    for (size_t i = TARGET; i < merge->n && error == 0; i++) {
        struct warm_run *run = &runs->runs[range->target + i - TARGET];
        warm_appender_begin(&merge->sides[i].appender, run);
        warm_source_begin(&merge->sources[i], run->id);
        merge->sources[i].copy = merge->sides[i].block;
        if (i >= NEWER && (error = source_enter(merge, i, &first, false)) == 0) {
            error = entries_keep(merge, i, &first);
        }
    }
    merge->bytes = 0; /* So that the smallest step gets ahead */
    error = error ? error : keys_move(merge, range);
    for (size_t i = TARGET; i < merge->n && error == 0; i++) {
        error = fence_keep(merge, i);
        error = error ? error : entries_keep(merge, i, NULL);
        error = error ? error : warm_append_end(merge->write, &merge->sides[i].appender);
    }
    return error;
}

int warm_merge_range(struct warm_write *write, struct warm_range *range)
{
    struct merge merge = {
        .write = write, .n = TARGET + range->end - range->target, .is_major = range->target == 0};
    write->view.warm->unreadable_run = 0;
    merge.sources = malloc(merge.n * sizeof(*merge.sources));
    merge.sides = malloc(merge.n * sizeof(*merge.sides));
    write->view.checked_pages = calloc(WARM_CHECKED_PAGES, write->view.warm->page_bytes);
    const int error = merge.sources != NULL && merge.sides != NULL ? sources_merge(&merge, range)
                                                                   : TIERS_NO_MEMORY;
    free(write->view.checked_pages);
    write->view.checked_pages = NULL;
    free(merge.sources);
    free(merge.sides);
    return error;
}
