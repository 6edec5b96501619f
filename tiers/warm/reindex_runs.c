/* The blocks of a new index: see warm/reindex.h.
 *
 * A sound block tells its own size, run and name, so its leaf is not needed. A run is *whole* when its blocks have as
 * many entries as the list of runs says. Otherwise it gets a *stopgap* wherever a block may be missing: a row that fails
 * its check, and so hides the same keys as a damaged block. No look-up then reaches an older version of them. */
#include "base/array.h"
#include "base/bytes.h"
#include "base/number.h"
#include "warm/find.h"
#include "warm/layout.h"
#include "warm/reindex.h"
#include "warm/twins.h"

#include <stdlib.h>

/* Names of blocks, from `low` on and below `high`. An empty one is no bound. */
struct span {
    struct warm_name low, high;
};

struct gathering {
    struct warm_reindex *reindex;
    struct warm_name name;           /* Of the last block */
    uint64_t entries[WARM_TWIN_RUN]; /* By the id of the run */
    struct span *spans;              /* Of damaged pages */
    struct warm_name *failed;        /* Of blocks that fail their check */
    size_t n_spans, spans_capacity, n_failed, failed_capacity;
    bool had_all_twins;
    unsigned char block[WARM_WIDE_BYTES_MAX];
};

static MDB_val whole(const struct warm_name *name)
{
    return warm_val(name->bytes, name->len);
}

static void name_copy(struct warm_name *name, const MDB_val *bytes)
{
    name->len = bytes->mv_size;
    if (name->len > 0) {
        memcpy(name->bytes, bytes->mv_data, name->len);
    }
}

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
    const MDB_val name = whole(&gathering->name);
    if (entries == 0) {
        return TIERS_NOT_FOUND;
    }
    if (gathering->name.bytes[0] < WARM_TWIN_RUN) {
        gathering->entries[gathering->name.bytes[0]] += entries;
    }
    return warm_reindex_put(gathering->reindex, WARM_TREE_BLOCKS, &name, data,
                            little_endian_get(data->mv_data, 8));
}

/* Joins the pieces on the way to a row or a node, from the last to the first. Those links have come before it. */
static bool name_recall(struct gathering *gathering, MDB_val *key, struct warm_name *room)
{
    static const unsigned char root[WARM_LONG_NODE_BYTES] = {0xFF};
    size_t at = sizeof(room->bytes);
    for (MDB_val row_key = *key; row_key.mv_size - WARM_LONG_NODE_BYTES <= at;) {
        const MDB_val node = warm_val(row_key.mv_data, WARM_LONG_NODE_BYTES);
        const size_t n = row_key.mv_size - node.mv_size;
        memcpy(room->bytes + (at -= n), (const char *)node.mv_data + node.mv_size, n);
        if (memcmp(node.mv_data, root, sizeof(root)) == 0) {
            *key = warm_val(room->bytes + at, sizeof(room->bytes) - at);
            return true;
        }
        if (warm_table_get(&gathering->reindex->write->view, WARM_TREE_USER, &node, &row_key) !=
            0) {
            break;
        }
    }
    return false;
}

static int span_add(struct gathering *gathering, const MDB_val *low, const MDB_val *high)
{
    if (gathering->n_spans == WARM_REINDEX_PLACES_MAX) {
        return TIERS_CORRUPT;
    }
    if (!array_reserve(&gathering->spans, &gathering->spans_capacity, gathering->n_spans + 1)) {
        return TIERS_NO_MEMORY;
    }
    name_copy(&gathering->spans[gathering->n_spans].low, low);
    name_copy(&gathering->spans[gathering->n_spans++].high, high);
    return 0;
}

/* The piece of a bound that lies in the node. Otherwise it is empty. */
static MDB_val piece_in(const MDB_val *bound, const MDB_val *node)
{
    return bound->mv_size > node->mv_size &&
                   memcmp(bound->mv_data, node->mv_data, node->mv_size) == 0
               ? warm_val((const char *)bound->mv_data + node->mv_size,
                          number_least(bound->mv_size - node->mv_size, WARM_LONG_PIECE_BYTES))
               : (MDB_val){0};
}

/* Adds the names that the rows of one node may have between the bounds. */
static int node_span_add(struct gathering *gathering, const MDB_val *node, const MDB_val *low,
                         const MDB_val *high)
{
    struct warm_name room, ends[2];
    MDB_val prefix = *node;
    if (!name_recall(gathering, &prefix, &room)) {
        return 0; /* The span of a lost link has them */
    }
    for (int i = 0; i < 2; i++) {
        const MDB_val piece = piece_in(i == 0 ? low : high, node);
        const size_t n = number_least(piece.mv_size, sizeof(room.bytes) - prefix.mv_size);
        memset(ends[i].bytes, UINT8_MAX, sizeof(room.bytes));
        name_copy(&ends[i], &prefix);
        if (n > 0) {
            memcpy(ends[i].bytes + prefix.mv_size, piece.mv_data, n);
        }
        ends[i].len = i == 0 ? prefix.mv_size + n : sizeof(room.bytes);
    }
    const MDB_val first = whole(&ends[0]), last = whole(&ends[1]);
    return span_add(gathering, &first, &last);
}

/* The new index makes its own links. Meanwhile the empty tree "user" has the old ones, by the node that they lead to. */
static int link_note(struct gathering *gathering, const MDB_val *key, const MDB_val *row)
{
    unsigned char node[WARM_LONG_NODE_BYTES];
    uint64_t number = 0;
    if (warm_number_decode(key, row, &number) != 0) {
        const MDB_val parent = warm_val(key->mv_data, WARM_LONG_NODE_BYTES);
        return node_span_add(gathering, &parent, key, key);
    }
    warm_segment_key(number, node);
    const MDB_val child = warm_val(node, sizeof(node)),
                  link = warm_val(key->mv_data, key->mv_size - 1);
    return warm_reindex_put(gathering->reindex, WARM_TREE_USER, &child, &link, 0);
}

static int failure_note(struct gathering *gathering, MDB_val key, size_t len, const MDB_val *bytes)
{
    struct warm_name room;
    if (warm_long_is_row(&key)) {
        struct warm_long_leaf leaf;
        const MDB_val row = warm_val(bytes->mv_data, len <= bytes->mv_size ? len : 0);
        if (warm_long_is_link(key.mv_size)) {
            return link_note(gathering, &key, &row);
        }
        if (warm_long_decode(&key, &row, &leaf) == 0) {
            key = leaf.key;
        } else if (!name_recall(gathering, &key, &room) || !warm_key_is_long(key.mv_size)) {
            return TIERS_NOT_FOUND; /* The span of a lost link has it */
        }
    }
    if (gathering->n_failed == WARM_REINDEX_PLACES_MAX) {
        return TIERS_CORRUPT;
    }
    if (!array_reserve(&gathering->failed, &gathering->failed_capacity, gathering->n_failed + 1)) {
        return TIERS_NO_MEMORY;
    }
    name_copy(&gathering->failed[gathering->n_failed++], &key);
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
    unsigned char number[WARM_LONG_NODE_BYTES] = {0xFF};
    MDB_val node = warm_val(number, sizeof(number)), link;
    int error = span_add(gathering, low, high);
    while (error == 0 && gathering->reindex->warm->runs->totals.long_keys > 0 &&
           (high->mv_size == 0 || warm_val_compare(&node, high) < 0)) {
        const MDB_val first = warm_val(low->mv_data, number_least(low->mv_size, sizeof(number)));
        error =
            warm_val_compare(&node, &first) >= 0 ? node_span_add(gathering, &node, low, high) : 0;
        if (warm_table_seek(&gathering->reindex->write->view, WARM_TREE_USER, true, &node, &link) !=
            0) {
            break;
        }
        node.mv_data = memcpy(number, node.mv_data, sizeof(number));
    }
    return error;
}

/* Makes each missing block of the run anew from its twin. */
static int twins_use(struct gathering *gathering, uint8_t run)
{
    struct warm_name twin = {.len = 1, .bytes = {run ^ WARM_TWIN_RUN}};
    for (;;) {
        MDB_val name = whole(&twin), data;
        int error = warm_find_block(&gathering->reindex->write->view, true, &name, &data);
        if (error) {
            return error == TIERS_NOT_FOUND ? 0 : error;
        }
        name_copy(&twin, &name);
        gathering->name = twin;
        gathering->name.bytes[0] = run;
        name = whole(&gathering->name);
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
    const MDB_val key = whole(name), row = warm_val("", 1);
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
    const MDB_val first = whole(after), end = whole(before);
    for (const struct span *at = gathering->spans; at < gathering->spans + gathering->n_spans;
         at++) {
        const MDB_val low = whole(&at->low), high = whole(&at->high);
        if (warm_val_compare(&low, &end) < 0 &&
            (high.mv_size == 0 || warm_val_compare(&first, &high) < 0)) {
            return true;
        }
    }
    return false;
}

/* Whether the run has all its system keys by now, since it has lost no twin. In the base their number tells later. */
static bool has_system_keys(const struct gathering *gathering, uint8_t run)
{
    const struct warm_name first = {.len = 1, .bytes = {run + WARM_TWIN_RUN}},
                           end = {.len = 1, .bytes = {run + WARM_TWIN_RUN + 1}};
    bool has_all = gathering->had_all_twins && !is_in_span(gathering, &first, &end);
    for (size_t i = 0; i < gathering->n_failed; i++) {
        has_all &= gathering->failed[i].bytes[0] != first.bytes[0];
    }
    return has_all || run == 0;
}

static bool name_is_below(const struct warm_name *a, const struct warm_name *b)
{
    const MDB_val left = whole(a), right = whole(b);
    return warm_val_compare(&left, &right) < 0;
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
    } else if ((name = *before).bytes[before->len - 1] == 0) {
        name.len--;
    } else {
        name.bytes[name.len - 1]--;
        memset(name.bytes + name.len, UINT8_MAX, sizeof(name.bytes) - name.len);
        name.len = sizeof(name.bytes);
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
        MDB_val name = whole(&after), data;
        struct warm_block block;
        struct warm_entry entry;
        int error = warm_find_block(&gathering->reindex->write->view, true, &name, &data);
        is_last = error == TIERS_NOT_FOUND;
        warm_name_set(&before, (enum tiers_space)(WARM_SPACE_KEPT + 1), NULL, 0);
        next = before;
        if (error == 0) {
            name_copy(&next, &name);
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
    int error = warm_twins_doubt(reindex->write, &gathering->had_all_twins);
    error = error ? error : warm_remains_walk(reindex->remains, WARM_BLOCKS_TREE, &visitor);
    error = error ? error
                  : warm_error(mdb_drop(reindex->write->view.txn,
                                        reindex->warm->trees[WARM_TREE_USER], 0));
    if (error == 0 && !runs_are_whole(gathering)) {
        error = warm_remains_strays(reindex->remains, &visitor);
    }
    for (size_t i = 0; i < reindex->warm->runs->n && error == 0; i++) {
        error = run_complete(gathering, i);
    }
    for (size_t id = 0; id < WARM_TWIN_RUN && error == 0; id++) {
        error = gathering->entries[id] == 0 ? 0 : TIERS_CORRUPT; /* Of a run that is gone */
    }
    free(gathering->spans);
    free(gathering->failed);
    free(gathering);
    return error ? error : warm_reindex_commit(reindex);
}
