/* The blocks of a new index: see recover/reindex.h.
 *
 * A sound block tells its own size, run and name, so its leaf is not needed. A run is *whole* when its blocks have as
 * many entries as the list of runs says. Otherwise it gets a *stopgap* wherever a block may be missing: a row that fails
 * its check, and so hides the same keys as a damaged block. No look-up then reaches an older version of them. */
#include "base/array.h"
#include "base/bytes.h"
#include "base/number.h"
#include "recover/reindex.h"
#include "warm/find.h"
#include "warm/layout.h"
#include "warm/twins.h"

#include <stdlib.h>

struct gathering {
    struct warm_reindex *reindex;
    struct warm_name name;           /* Of the last block */
    uint64_t entries[WARM_TWIN_RUN]; /* By the id of the run */
    struct warm_spans spans;         /* Of damaged pages */
    struct warm_name *failed;        /* Of blocks that fail their check */
    size_t n_failed, failed_capacity;
    bool had_all_twins;
    unsigned char block[WARM_WIDE_BYTES_MAX];
};

static bool block_exists(struct warm_reindex *reindex, const MDB_val *name)
{
    MDB_val data;
    return warm_table_get(&reindex->write->view, WARM_TREE_BLOCKS, name, &data) == 0;
}

/* ---- Blocks that are there ---- */

/* TIERS_NOT_FOUND: the bytes begin with none. */
static int block_take(struct gathering *gathering, MDB_val *data)
{
    const uint64_t entries = warm_block_identify(data, &gathering->name);
    const MDB_val name = warm_name_whole(&gathering->name);
    if (entries == 0) {
        return TIERS_NOT_FOUND;
    }
    if (gathering->name.bytes[0] < WARM_TWIN_RUN) {
        gathering->entries[gathering->name.bytes[0]] += entries;
    }
    return warm_reindex_put(gathering->reindex, WARM_TREE_BLOCKS, &name, data,
                            little_endian_get(data->mv_data, 8));
}

static int failure_note(struct gathering *gathering, MDB_val key, size_t len, const MDB_val *bytes)
{
    struct warm_name room;
    if (warm_long_is_row(&key)) {
        struct warm_long_leaf leaf;
        const MDB_val row = warm_val(bytes->mv_data, len <= bytes->mv_size ? len : 0);
        if (warm_long_is_link(key.mv_size)) {
            const int error = warm_spans_link_note(&gathering->spans, &key, &row);
            return error == TIERS_NOT_FOUND
                       ? warm_spans_node_add(&gathering->spans, warm_long_node(&key), &key, &key)
                       : error;
        }
        if (warm_long_decode(&key, &row, &leaf) == 0) {
            key = leaf.key;
        } else if (!warm_spans_name_recall(&gathering->spans, &key, &room) ||
                   !warm_key_is_long(key.mv_size)) {
            return TIERS_NOT_FOUND; /* The span of a lost link has it */
        }
    }
    if (gathering->n_failed == WARM_REINDEX_PLACES_MAX) {
        return TIERS_CORRUPT;
    }
    if (!array_reserve(&gathering->failed, &gathering->failed_capacity, gathering->n_failed + 1)) {
        return TIERS_NO_MEMORY;
    }
    warm_name_copy(&gathering->failed[gathering->n_failed++], &key);
    return TIERS_NOT_FOUND;
}

/* A long name lies before its block. */
static int row_take(void *context, const MDB_val *key, size_t len, MDB_val *bytes)
{
    const unsigned char *in = bytes->mv_data;
    const uint64_t name_len = bytes->mv_size > 8 ? little_endian_get(in, 8) : 0;
    const size_t head = warm_key_is_long(name_len) && name_len <= WARM_NAME_BYTES_MAX
                            ? WARM_NUMBER_ROW_BYTES + name_len
                            : 0;
    MDB_val block =
        head < bytes->mv_size ? warm_val(in + head, bytes->mv_size - head) : (MDB_val){0};
    const int error = block_take(context, &block);
    bytes->mv_size = error == 0 ? head + block.mv_size : bytes->mv_size;
    return error == TIERS_NOT_FOUND && key->mv_size > 1 ? failure_note(context, *key, len, bytes)
                                                        : error;
}

static int span_note(void *context, const MDB_val *low, const MDB_val *high)
{
    struct gathering *gathering = context;
    const int error = warm_spans_add(&gathering->spans, low, high);
    return error || gathering->reindex->warm->runs->totals.long_keys == 0
               ? error
               : warm_spans_nodes_add(&gathering->spans, low, high, true);
}

/* Makes each missing block of the run anew from its twin. */
static int twins_use(struct gathering *gathering, uint8_t run)
{
    struct warm_name twin = {.len = 1, .bytes = {run ^ WARM_TWIN_RUN}};
    for (;;) {
        MDB_val name = warm_name_whole(&twin), data;
        int error = warm_find_block(&gathering->reindex->write->view, true, &name, &data);
        if (error) {
            return error == TIERS_NOT_FOUND ? 0 : error;
        }
        warm_name_copy(&twin, &name);
        gathering->name = twin;
        gathering->name.bytes[0] = run;
        name = warm_name_whole(&gathering->name);
        data.mv_data = memcpy(gathering->block, data.mv_data, data.mv_size);
        (void)warm_block_name(&name, &data);
        if (!block_exists(gathering->reindex, &name) &&
            (error = block_take(gathering, &data)) != 0) {
            return error;
        }
    }
}

/* ---- Blocks that are missing ---- */

static int stopgap_put(struct warm_reindex *reindex, const struct warm_name *name)
{
    const MDB_val key = warm_name_whole(name), row = warm_val("", 1);
    if (block_exists(reindex, &key)) {
        return 0;
    }
    return ++reindex->n_stopgaps <= WARM_REINDEX_PLACES_MAX
               ? warm_reindex_put(reindex, WARM_TREE_BLOCKS, &key, &row, 0)
               : TIERS_CORRUPT;
}

static bool is_in_span(const struct gathering *gathering, const struct warm_name *after,
                       const struct warm_name *before)
{
    const MDB_val first = warm_name_whole(after), end = warm_name_whole(before);
    for (size_t i = 0; i < gathering->spans.n; i++) {
        const struct warm_names *at = &gathering->spans.all[i];
        const MDB_val low = warm_name_whole(&at->low), high = warm_name_whole(&at->high);
        if (warm_val_compare(&low, &end) < 0 &&
            (high.mv_size == 0 || warm_val_compare(&first, &high) < 0)) {
            return true;
        }
    }
    return false;
}

/* Whether the run has all its system keys by now, since it has lost no twin. In the base their number tells later,
 * but it leaves out the long ones. */
static bool has_system_keys(const struct gathering *gathering, uint8_t run)
{
    const struct warm_name first = {.len = 1, .bytes = {run + WARM_TWIN_RUN}},
                           end = {.len = 1, .bytes = {run + WARM_TWIN_RUN + 1}};
    bool has_all = gathering->had_all_twins && !is_in_span(gathering, &first, &end);
    for (size_t i = 0; i < gathering->n_failed; i++) {
        has_all &= gathering->failed[i].bytes[0] != first.bytes[0];
    }
    return has_all || (run == 0 && !gathering->reindex->may_have_long_system_keys);
}

static bool name_is_below(const struct warm_name *a, const struct warm_name *b)
{
    const MDB_val left = warm_name_whole(a), right = warm_name_whole(b);
    return warm_val_compare(&left, &right) < 0;
}

void warm_reindex_name_lower(struct warm_name *name)
{
    if (name->bytes[name->len - 1]-- == 0) {
        name->len--;
        return;
    }
    memset(name->bytes + name->len, UINT8_MAX, sizeof(name->bytes) - name->len);
    name->len = sizeof(name->bytes);
}

/* A short name that ends with a zero hides all up to the next short name, too (warm/gaps.h). So among long names the
 * stopgap has the highest name that fits. The empty system key lies behind all user keys, and hides no other. */
int warm_reindex_gap_stop(struct warm_reindex *reindex, const struct warm_name *after,
                          const struct warm_name *before)
{
    struct warm_name name = *after;
    if (before->bytes[1] != after->bytes[1]) {
        warm_name_set(&name, TIERS_SPACE_SYSTEM, NULL, 0);
        return name_is_below(after, &name) ? stopgap_put(reindex, &name) : TIERS_CORRUPT;
    }
    if (!warm_key_is_long(after->len + 1) && !reindex->warm->has_long_keys[WARM_TREE_BLOCKS]) {
        name.bytes[name.len++] = 0;
    } else {
        name = *before;
        warm_reindex_name_lower(&name);
    }
    return name_is_below(after, &name) && name_is_below(&name, before) ? stopgap_put(reindex, &name)
                                                                       : 0;
}

/* Only user keys and kept versions may be missing. */
static int gap_stop(struct gathering *gathering, const struct warm_name *after,
                    const struct warm_name *before)
{
    struct warm_reindex *reindex = gathering->reindex;
    if (before->bytes[1] != TIERS_SPACE_USER) {
        if (!has_system_keys(gathering, after->bytes[0])) {
            return TIERS_CORRUPT;
        }
        reindex->may_lack_system_keys = true;
        warm_kept_lose(reindex->write, reindex->write->kept.until_max);
    }
    return after->bytes[1] == TIERS_SPACE_USER ? warm_reindex_gap_stop(reindex, after, before) : 0;
}

/* Goes through the gaps before, between and behind the blocks of the run. */
static int gaps_stop(struct gathering *gathering, uint8_t run, bool *ret_has_any)
{
    struct warm_name after = {.bytes = {run}}, before = after, next;
    warm_name_set(&after, TIERS_SPACE_USER, NULL, 0);
    for (bool is_last = false; !is_last; after = next) {
        MDB_val name = warm_name_whole(&after), data;
        struct warm_block block;
        struct warm_entry entry;
        int error = warm_find_block(&gathering->reindex->write->view, true, &name, &data);
        is_last = error == TIERS_NOT_FOUND;
        warm_name_set(&before, (enum tiers_space)(WARM_SPACE_KEPT + 1), NULL, 0);
        next = before;
        if (error == 0) {
            warm_name_copy(&next, &name);
            /* A stopgap hides the gap before it by itself. */
            error = warm_block_open(&name, &data, &block) == 0
                        ? warm_block_next(&block, &before, &entry)
                        : TIERS_NOT_FOUND;
        }
        if ((error == 0 || is_last) && is_in_span(gathering, &after, &before)) {
            *ret_has_any = true;
            error = gap_stop(gathering, &after, &before);
        }
        if (error != 0 && error != TIERS_NOT_FOUND) {
            return error;
        }
    }
    return 0;
}

static int run_complete(struct gathering *gathering, size_t place)
{
    const struct warm_run run = gathering->reindex->warm->runs->runs[place];
    const size_t n_stopgaps = gathering->reindex->n_stopgaps;
    bool has_gaps = false;
    int error = twins_use(gathering, run.id);
    const uint64_t entries = gathering->entries[run.id];
    gathering->entries[run.id] = 0;
    if (error || entries == run.entries) {
        return error;
    }
    gathering->reindex->lacks_blocks = true;
    error = entries > run.entries ? TIERS_CORRUPT : 0;
    for (size_t i = 0; i < gathering->n_failed && error == 0; i++) {
        error = gathering->failed[i].bytes[0] == run.id
                    ? stopgap_put(gathering->reindex, &gathering->failed[i])
                    : 0;
    }
    error = error ? error : gaps_stop(gathering, run.id, &has_gaps);
    if (error == 0 && gathering->reindex->n_stopgaps == n_stopgaps) {
        gathering->reindex->write->view.runs->runs[place].entries = entries;
        return has_gaps && has_system_keys(gathering, run.id) ? 0 : TIERS_CORRUPT;
    }
    return error;
}

static bool runs_are_whole(const struct gathering *gathering)
{
    const struct warm_runs *runs = gathering->reindex->warm->runs;
    size_t i = 0;
    while (i < runs->n && gathering->entries[runs->runs[i].id] == runs->runs[i].entries) {
        i++;
    }
    return i == runs->n;
}

int warm_reindex_runs(struct warm_reindex *reindex)
{
    struct gathering *gathering = calloc(1, sizeof(*gathering));
    if (gathering == NULL) {
        return TIERS_NO_MEMORY;
    }
    const struct warm_remains_visitor visitor = {row_take, span_note, gathering};
    gathering->reindex = reindex;
    int error = warm_spans_begin(&gathering->spans, reindex, false);
    error = error ? error : warm_twins_doubt(reindex->write, &gathering->had_all_twins);
    error = error ? error : warm_remains_walk(reindex->remains, WARM_BLOCKS_TREE, &visitor);
    error = error ? error : warm_spans_links_drop(&gathering->spans);
    if (error == 0 && !runs_are_whole(gathering)) {
        error = warm_remains_strays(reindex->remains, &visitor);
    }
    for (size_t i = 0; i < reindex->warm->runs->n && error == 0; i++) {
        error = run_complete(gathering, i);
    }
    for (size_t id = 0; id < WARM_TWIN_RUN && error == 0; id++) {
        error = gathering->entries[id] == 0 ? 0 : TIERS_CORRUPT; /* Of a run that is gone */
    }
    free(gathering->spans.all);
    free(gathering->failed);
    free(gathering);
    return error ? error : warm_reindex_commit(reindex);
}
