/* Copies the blocks of a damaged index into the new index, and marks the places where blocks are
 * lost.
 *
 * A block is stored under its *name*: the id of its run, and its last key with the key space. An
 * intact block tells its own size and name, so the LMDB leaf that points to it is not needed. A run
 * is *whole* when its blocks have as many entries as the list of runs says.
 *
 * 1. Walk the tree "blocks", and copy each intact block. Note the name of each damaged block, and
 *    the *span* of each damaged page: the range of names that it held.
 * 2. If a run is not whole, search the pages that no tree reaches for more blocks.
 * 3. Restore missing blocks from the second copies that a single node keeps of
 *    system keys (warm/duplicates.h).
 * 4. If a run is still not whole, add a *stopgap* wherever a block may be missing. A stopgap is a
 *    row that fails its check, so reads of its keys fail as with a damaged block. Without it, a
 *    look-up would return an outdated version from an older run.
 *
 * Example: the list says that run 3 has 9 entries. Each of its blocks hangs on another leaf, and
 * the middle leaf is damaged.
 *
 *   keys of the block   a b c     d e f     g h i
 *   name of the block   3/c       3/f       3/i
 *   its LMDB leaf       intact    damaged   intact
 *
 * Step 1 copies 3/c and 3/i, counts 6 entries, and notes the span from 3/f to 3/i. If step 2 finds
 * 3/f on a page of its own, the run is whole and nothing is lost. Otherwise step 4 looks at the
 * three gaps: before a, between c and g, and after i. Only the middle gap overlaps the span, and
 * gets a stopgap named 3/c plus a zero byte. A read of e then fails, instead of returning an old
 * value from run 0. Reads of b and h work as before.
 *
 * The result is TIERS_CORRUPT if
 * - a run has too many entries, or a block belongs to no listed run;
 * - a run lacks entries, and no damaged block or page tells where;
 * - a missing block may have held system keys;
 * - there are more than REINDEX_PLACES_MAX damaged places.
 *
 * warm/warm.h defines the terms.
 */
#include "base/array.h"
#include "base/bytes.h"
#include "base/damage_site.h"
#include "base/number.h"
#include "recover/reindex.h"
#include "warm/duplicates.h"
#include "warm/find.h"
#include "warm/lmdb/layout.h"

#include <assert.h>
#include <stdlib.h>

struct copy {
    struct reindex *reindex;
    struct warm_name name; /* The name of the block that was identified last */
    /* The number of entries copied, indexed by the id of the run. */
    uint64_t entries[WARM_DUPLICATE_RUN];
    struct reindex_spans spans;      /* The ranges of names that damaged pages held */
    struct warm_name *damaged_names; /* The names of the blocks that fail their check */
    size_t n_damaged, damaged_capacity;
    bool had_all_second_copies;
    unsigned char block[WARM_WIDE_BYTES_MAX];
};

static bool block_exists(struct reindex *reindex, const MDB_val *name)
{
    assert(reindex->write != NULL);
    MDB_val data;
    return warm_table_get(&reindex->write->view, WARM_TREE_BLOCKS, name, &data) == 0;
}

/* ---- Copying the intact blocks, and noting the damaged ones ---- */

/* Copies the block at the start of `data`, counts its entries, and cuts `data` to its size. Returns
 * TIERS_NOT_FOUND if no intact block starts there. */
static int copy_block(struct copy *copy, MDB_val *data)
{
    const uint64_t entries = warm_block_identify(data, &copy->name);
    const MDB_val name = reindex_name_whole(&copy->name);
    if (entries == 0) {
        return TIERS_NOT_FOUND;
    }
    if (copy->name.bytes[0] < WARM_DUPLICATE_RUN) {
        copy->entries[copy->name.bytes[0]] += entries;
    }
    return reindex_put(copy->reindex, WARM_TREE_BLOCKS, &name, data,
                       bytes_little_endian_get(data->mv_data, 8));
}

/* Handles a row of "blocks" that is no intact block. A link in the trie of long names
 * (warm/long_keys.h) is remembered, or becomes a span if it is damaged. Any other row is a damaged
 * block: its name is noted, and the result is TIERS_NOT_FOUND. */
static int note_other_row(struct copy *copy, MDB_val key, size_t len, const MDB_val *bytes)
{
    assert(copy->n_damaged <= REINDEX_PLACES_MAX);
    struct warm_name buffer;
    if (warm_long_is_row(&key)) {
        struct warm_long_leaf leaf;
        const MDB_val row = warm_val(bytes->mv_data, len <= bytes->mv_size ? len : 0);
        if (warm_long_is_link(key.mv_size)) {
            const int error = reindex_spans_link_note(&copy->spans, &key, &row);
            if (error != TIERS_NOT_FOUND) {
                return error;
            }
            return reindex_spans_node_add(&copy->spans, warm_long_node(&key), &key, &key);
        }
        if (warm_long_decode(&key, &row, &leaf) == 0) {
            key = leaf.key;
        } else if (!reindex_spans_resolve_name(&copy->spans, &key, &buffer) ||
                   !warm_key_is_long(key.mv_size)) {
            /* The block's name cannot be reconstructed, because a link on its path through the trie
             * of long names is lost. The span that was noted for that link already covers the name.
             */
            return TIERS_NOT_FOUND;
        }
    }
    if (copy->n_damaged == REINDEX_PLACES_MAX) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    if (!array_reserve(&copy->damaged_names, &copy->damaged_capacity, copy->n_damaged + 1)) {
        return TIERS_NO_MEMORY;
    }
    reindex_name_copy(&copy->damaged_names[copy->n_damaged++], &key);
    return TIERS_NOT_FOUND;
}

/* Copies the block in a row, or notes that the row is damaged. If the block has a long name, the
 * row begins with that name, and the block follows. */
static int visit_row(void *context, const MDB_val *key, size_t len, MDB_val *bytes)
{
    const unsigned char *in = bytes->mv_data;
    const uint64_t name_len = bytes->mv_size > 8 ? bytes_little_endian_get(in, 8) : 0;
    const size_t head = warm_key_is_long(name_len) && name_len <= WARM_NAME_BYTES_MAX
                            ? WARM_NUMBER_ROW_BYTES + name_len
                            : 0;
    MDB_val block =
        head < bytes->mv_size ? warm_val(in + head, bytes->mv_size - head) : (MDB_val){0};
    const int error = copy_block(context, &block);
    if (error == 0) {
        bytes->mv_size = head + block.mv_size;
    }
    if (error == TIERS_NOT_FOUND && key->mv_size > 1) {
        return note_other_row(context, *key, len, bytes);
    }
    return error;
}

/* Notes the span of a damaged page, and the spans of the long names that the page may have held. */
static int on_damaged_page(void *context, const MDB_val *low, const MDB_val *high)
{
    struct copy *copy = context;
    const int error = reindex_spans_add(&copy->spans, low, high);
    if (error != 0 || copy->reindex->warm->runs->totals.long_keys == 0) {
        return error;
    }
    return reindex_spans_nodes_add(&copy->spans, low, high, true);
}

/* Restores each missing block of the run that has a second copy. */
static int restore_from_second_copies(struct copy *copy, uint8_t run)
{
    struct warm_name second_copy = {.len = 1, .bytes = {run ^ WARM_DUPLICATE_RUN}};
    for (;;) {
        MDB_val name = reindex_name_whole(&second_copy), data;
        int error = warm_find_block(&copy->reindex->write->view, true, &name, &data);
        if (error) {
            return error == TIERS_NOT_FOUND ? 0 : error;
        }
        reindex_name_copy(&second_copy, &name);
        copy->name = second_copy;
        copy->name.bytes[0] = run;
        name = reindex_name_whole(&copy->name);
        data.mv_data = memcpy(copy->block, data.mv_data, data.mv_size);
        (void)warm_block_check_set(&name, &data);
        if (!block_exists(copy->reindex, &name) && (error = copy_block(copy, &data)) != 0) {
            return error;
        }
    }
}

/* ---- Adding stopgaps where blocks are missing ---- */

/* Adds a stopgap with this name, unless a row has the name already. */
static int put_stopgap(struct reindex *reindex, const struct warm_name *name)
{
    assert(reindex->lacks_blocks);
    const MDB_val key = reindex_name_whole(name), row = warm_val("", 1);
    if (block_exists(reindex, &key)) {
        return 0;
    }
    if (++reindex->n_stopgaps > REINDEX_PLACES_MAX) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return reindex_put(reindex, WARM_TREE_BLOCKS, &key, &row, 0);
}

/* Whether the range between the two names overlaps the span of a damaged page. */
static bool is_in_span(const struct copy *copy, const struct warm_name *after,
                       const struct warm_name *before)
{
    const MDB_val first = reindex_name_whole(after), end = reindex_name_whole(before);
    for (size_t i = 0; i < copy->spans.n; i++) {
        const struct reindex_name_span *at = &copy->spans.all[i];
        const MDB_val low = reindex_name_whole(&at->low), high = reindex_name_whole(&at->high);
        if (warm_val_compare(&low, &end) < 0 &&
            (high.mv_size == 0 || warm_val_compare(&first, &high) < 0)) {
            return true;
        }
    }
    return false;
}

/* Whether the run cannot have lost system keys unnoticed. That holds if all its blocks of system
 * keys had second copies, and none of these is lost. It also holds for run 0, since reindex.c later
 * checks the count of system keys, unless they may be long: the count omits long keys. */
static bool system_keys_are_safe(const struct copy *copy, uint8_t run)
{
    const struct warm_name first = {.len = 1, .bytes = {run + WARM_DUPLICATE_RUN}},
                           end = {.len = 1, .bytes = {run + WARM_DUPLICATE_RUN + 1}};
    bool has_all = copy->had_all_second_copies && !is_in_span(copy, &first, &end);
    for (size_t i = 0; i < copy->n_damaged; i++) {
        has_all &= copy->damaged_names[i].bytes[0] != first.bytes[0];
    }
    return has_all || (run == 0 && !copy->reindex->may_have_long_system_keys);
}

static bool name_is_below(const struct warm_name *a, const struct warm_name *b)
{
    const MDB_val left = reindex_name_whole(a), right = reindex_name_whole(b);
    return warm_val_compare(&left, &right) < 0;
}

void reindex_previous_name(struct warm_name *name)
{
    if (name->bytes[name->len - 1]-- == 0) {
        name->len--;
        return;
    }
    memset(name->bytes + name->len, UINT8_MAX, sizeof(name->bytes) - name->len);
    name->len = sizeof(name->bytes);
}

/* Chooses the name of the stopgap for a gap, and adds the stopgap:
 *
 * - If the gap reaches beyond the user keys, the name is the empty system key. It sorts after all
 *   user keys, and hides no system key.
 * - Among short names, the name is `after` plus a zero byte. Such a stopgap also hides all keys up
 *   to the next short name (warm/lmdb/gaps.h).
 * - Among long names (above LMDB's key limit), such a stopgap would hide too many keys. So the name
 *   is the highest one below `before`.
 */
int reindex_cover_gap(struct reindex *reindex, const struct warm_name *after,
                      const struct warm_name *before)
{
    struct warm_name name = *after;
    if (before->bytes[1] != after->bytes[1]) {
        warm_name_set(&name, TIERS_SPACE_SYSTEM, NULL, 0);
        if (!name_is_below(after, &name)) {
            return DAMAGE_FOUND(TIERS_CORRUPT);
        }
        return put_stopgap(reindex, &name);
    }
    if (!warm_key_is_long(after->len + 1) && !reindex->warm->has_long_keys[WARM_TREE_BLOCKS]) {
        name.bytes[name.len++] = 0;
    } else {
        name = *before;
        reindex_previous_name(&name);
    }
    if (!name_is_below(after, &name) || !name_is_below(&name, before)) {
        return 0; /* No key fits into the gap */
    }
    return put_stopgap(reindex, &name);
}

/* Handles a gap in which a block may be missing. Lost user keys get a stopgap. If the gap reaches
 * beyond the user keys, the old versions of keys (WARM_SPACE_KEPT) are marked as lost. Returns
 * TIERS_CORRUPT if system keys may be lost. */
static int cover_gap(struct copy *copy, const struct warm_name *after,
                     const struct warm_name *before)
{
    assert(copy->reindex->lacks_blocks);
    struct reindex *reindex = copy->reindex;
    if (before->bytes[1] != TIERS_SPACE_USER) {
        if (!system_keys_are_safe(copy, after->bytes[0])) {
            return DAMAGE_FOUND(TIERS_CORRUPT);
        }
        reindex->may_lack_system_keys = true;
        warm_kept_lose(reindex->write, reindex->write->kept.until_max);
    }
    if (after->bytes[1] != TIERS_SPACE_USER) {
        return 0;
    }
    return reindex_cover_gap(reindex, after, before);
}

/* Visits the gaps before, between and after the blocks of the run, and calls cover_gap for each
 * that overlaps a span. Sets `*ret_has_any` if there is such a gap. */
static int cover_gaps(struct copy *copy, uint8_t run, bool *ret_has_any)
{
    struct warm_name after = {.bytes = {run}}, before = after, next;
    warm_name_set(&after, TIERS_SPACE_USER, NULL, 0);
    for (bool is_last = false; !is_last; after = next) {
        MDB_val name = reindex_name_whole(&after), data;
        struct warm_block block;
        struct warm_entry entry;
        int error = warm_find_block(&copy->reindex->write->view, true, &name, &data);
        is_last = error == TIERS_NOT_FOUND;
        warm_name_set(&before, (enum tiers_space)(WARM_SPACE_KEPT + 1), NULL, 0);
        next = before;
        if (error == 0) {
            reindex_name_copy(&next, &name);
            /* The gap ends at the block's first key. A row that does not open is a stopgap, which
             * already hides the gap before it. */
            if (warm_block_open(&name, &data, &block) != 0) {
                continue;
            }
            error = warm_block_next(&block, &before, &entry);
        }
        if ((error == 0 || is_last) && is_in_span(copy, &after, &before)) {
            *ret_has_any = true;
            error = cover_gap(copy, &after, &before);
        }
        if (error != 0 && error != TIERS_NOT_FOUND) {
            return error;
        }
    }
    return 0;
}

/* Runs steps 3 and 4 for the run with the index `run_index`, and resets its count in `entries`. If
 * the missing entries need no stopgap, the list of runs gets the lower count. */
static int complete_run(struct copy *copy, size_t run_index)
{
    assert(run_index < copy->reindex->warm->runs->n);
    const struct warm_run run = copy->reindex->warm->runs->runs[run_index];
    const size_t n_stopgaps = copy->reindex->n_stopgaps;
    bool has_gaps = false;
    int error = restore_from_second_copies(copy, run.id);
    const uint64_t entries = copy->entries[run.id];
    copy->entries[run.id] = 0;
    if (error || entries == run.entries) {
        return error;
    }
    copy->reindex->lacks_blocks = true;
    if (entries > run.entries) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    for (size_t i = 0; i < copy->n_damaged; i++) {
        if (copy->damaged_names[i].bytes[0] == run.id) {
            error = put_stopgap(copy->reindex, &copy->damaged_names[i]);
            if (error != 0) {
                return error;
            }
        }
    }
    error = cover_gaps(copy, run.id, &has_gaps);
    if (error != 0) {
        return error;
    }
    if (copy->reindex->n_stopgaps != n_stopgaps) {
        return 0;
    }
    copy->reindex->write->view.runs->runs[run_index].entries = entries;
    if (!has_gaps) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    if (!system_keys_are_safe(copy, run.id)) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return 0;
}

static bool runs_are_whole(const struct copy *copy)
{
    const struct warm_runs *runs = copy->reindex->warm->runs;
    size_t i = 0;
    while (i < runs->n && copy->entries[runs->runs[i].id] == runs->runs[i].entries) {
        i++;
    }
    return i == runs->n;
}

/* Runs the four steps in the head of this file. */
static int copy_runs(struct copy *copy)
{
    struct reindex *reindex = copy->reindex;
    const struct raw_reader_visitor visitor = {visit_row, on_damaged_page, copy};
    int error = reindex_spans_begin(&copy->spans, reindex, false);
    if (error != 0) {
        return error;
    }
    error = warm_duplicates_mark_incomplete(reindex->write, &copy->had_all_second_copies);
    if (error != 0) {
        return error;
    }
    error = raw_reader_walk(reindex->reader, WARM_BLOCKS_TREE, &visitor);
    if (error != 0) {
        return error;
    }
    error = reindex_spans_links_drop(&copy->spans);
    if (error != 0) {
        return error;
    }
    if (!runs_are_whole(copy)) {
        error = raw_reader_visit_strays(reindex->reader, &visitor);
        if (error != 0) {
            return error;
        }
    }
    for (size_t i = 0; i < reindex->warm->runs->n; i++) {
        error = complete_run(copy, i);
        if (error != 0) {
            return error;
        }
    }
    /* complete_run has reset the count of each listed run. So a nonzero count means blocks of a run
     * that is not in the list. */
    for (size_t id = 0; id < WARM_DUPLICATE_RUN; id++) {
        if (copy->entries[id] != 0) {
            return DAMAGE_FOUND(TIERS_CORRUPT);
        }
    }
    return 0;
}

int reindex_runs(struct reindex *reindex)
{
    assert(reindex->n_stopgaps == 0 && !reindex->lacks_blocks);
    struct copy *copy = calloc(1, sizeof(*copy));
    if (copy == NULL) {
        return TIERS_NO_MEMORY;
    }
    copy->reindex = reindex;
    const int error = copy_runs(copy);
    free(copy->spans.all);
    free(copy->damaged_names);
    free(copy);
    if (error != 0) {
        return error;
    }
    return reindex_commit(reindex);
}
