/* The rows of an earlier format: see warm/reindex.h.
 *
 * Only a run can hide keys. So the sound rows are copied, and then merged into the base. Wherever rows are lost, the base
 * gets a gap between two blocks, and a stopgap in it (warm/reindex_runs.c). A damaged row counts as lost, since its key may
 * be wrong. */
#include "base/array.h"
#include "record/record.h"
#include "warm/append.h"
#include "warm/find.h"
#include "warm/item.h"
#include "warm/layout.h"
#include "warm/merge.h"
#include "warm/merge_range.h"
#include "warm/reindex.h"
#include "warm/source.h"

#include <stdlib.h>

/* Lost rows lie between the two names. */
struct loss {
    struct warm_name after, before;
    bool has_long_keys; /* Otherwise short ones */
};

struct rows {
    struct warm_reindex *reindex;
    enum tiers_space space;
    uint64_t n_missing[2]; /* By space */
    bool is_in_leaf;       /* The last loss begins behind a stray of the present leaf */
    uint64_t n_copied;
    struct warm_name base_end; /* The last key of the base */
    struct warm_name last;     /* The highest key so far. At first that one */
    bool is_in_loss, is_mixed; /* The second: the base has keys behind some row */
    struct loss *losses;
    size_t n_losses, losses_capacity;
};

static const char *const trees[] = {WARM_USER_TREE, WARM_SYSTEM_TREE};

static int name_compare(const struct warm_name *a, const struct warm_name *b)
{
    const MDB_val left = warm_name_key(a), right = warm_name_key(b);
    return warm_val_compare(&left, &right);
}

/* ---- Copying ---- */

static bool row_is_sound(const MDB_val *key, size_t len, MDB_val *bytes, struct warm_item *ret_item)
{
    bytes->mv_size = len <= bytes->mv_size ? len : 0;
    return key->mv_size > 0 && warm_item_decode(key, bytes, ret_item) == 0;
}

static int loss_add(struct rows *rows, struct loss loss)
{
    if (rows->n_losses == WARM_REINDEX_PLACES_MAX) {
        return TIERS_CORRUPT;
    }
    if (!array_reserve(&rows->losses, &rows->losses_capacity, rows->n_losses + 1)) {
        return TIERS_NO_MEMORY;
    }
    rows->losses[rows->n_losses++] = loss;
    return 0;
}

/* The name ends the loss, and a new one follows it. */
static int loss_divide(struct rows *rows, size_t i, const struct warm_name *name)
{
    const int error =
        loss_add(rows, (struct loss){*name, rows->losses[i].before, rows->losses[i].has_long_keys});
    rows->losses[i].before = *name;
    return error;
}

static int loss_begin(void *context, const MDB_val *low, const MDB_val *high)
{
    struct rows *rows = context;
    (void)low, (void)high;
    if (rows->is_in_loss) {
        return 0;
    }
    rows->is_in_loss = true;
    return loss_add(
        rows, (struct loss){.after = rows->last,
                            .before = {.len = 2, .bytes = {0, (unsigned char)(rows->space + 1)}}});
}

/* Leaves out a row that a run has replaced, unless the gap of a loss must end at it. */
static int row_copy(void *context, const MDB_val *key, size_t len, MDB_val *bytes)
{
    struct rows *rows = context;
    struct warm_item item;
    struct warm_entry entry;
    struct warm_name name;
    if (!row_is_sound(key, len, bytes, &item)) {
        return TIERS_NOT_FOUND;
    }
    warm_name_set(&name, rows->space, key->mv_data, key->mv_size);
    int error = warm_reindex_begin(rows->reindex);
    error = error ? error : warm_find_entry(&rows->reindex->write->view, &name, &entry);
    if (error == 0 ? !rows->is_in_loss : error != TIERS_NOT_FOUND && error != TIERS_CORRUPT) {
        return error;
    }
    rows->n_copied++;
    return warm_reindex_put(rows->reindex, (enum warm_tree)rows->space, key, bytes, item.digest);
}

static int row_walk(void *context, const MDB_val *key, size_t len, MDB_val *bytes)
{
    struct rows *rows = context;
    struct warm_name name = {0}; /* Of the base */
    const int error = row_copy(rows, key, len, bytes);
    if (error) {
        const int loss_error = error == TIERS_NOT_FOUND ? loss_begin(rows, NULL, NULL) : 0;
        return loss_error ? loss_error : error;
    }
    warm_name_set(&name, rows->space, key->mv_data, key->mv_size);
    rows->n_missing[rows->space]--;
    rows->is_mixed |= name_compare(&name, &rows->last) <= 0;
    if (rows->is_in_loss) {
        rows->losses[rows->n_losses - 1].before = name;
    }
    rows->is_in_loss = false;
    rows->last = name;
    return 0;
}

/* The leaves below a damaged branch are *strays*. Only the digest tells their tree. System values are never compressed. */
static bool stray_is_sound(const MDB_val *key, size_t len, MDB_val *bytes,
                           struct warm_name *ret_name)
{
    struct warm_item item;
    if (!row_is_sound(key, len, bytes, &item)) {
        return false;
    }
    const bool is_system = !item.cold && item.frame == NULL &&
                           record_digest(TIERS_SPACE_SYSTEM, key->mv_data, key->mv_size, item.value,
                                         item.value_len, &item.meta, &item.claims) == item.digest;
    warm_name_set(ret_name, is_system ? TIERS_SPACE_SYSTEM : TIERS_SPACE_USER, key->mv_data,
                  key->mv_size);
    return true;
}

static int stray_count(void *context, const MDB_val *key, size_t len, MDB_val *bytes)
{
    struct rows *rows = context;
    struct warm_name name;
    if (stray_is_sound(key, len, bytes, &name)) {
        rows->n_missing[name.bytes[1]]--;
    }
    return TIERS_NOT_FOUND;
}

static int leaf_end(void *context, const MDB_val *low, const MDB_val *high)
{
    (void)low, (void)high;
    ((struct rows *)context)->is_in_leaf = false;
    return 0;
}

/* Unless its tree is whole, rows may be missing before and behind the leaf. So it divides its loss, while there is room. */
static int stray_copy(void *context, const MDB_val *key, size_t len, MDB_val *bytes)
{
    struct rows *rows = context;
    struct warm_name name = {0};
    if (!stray_is_sound(key, len, bytes, &name)) {
        rows->is_in_leaf = false;
        return TIERS_NOT_FOUND;
    }
    rows->space = (enum tiers_space)name.bytes[1];
    rows->is_in_loss = rows->n_missing[rows->space] != 0;
    for (size_t i = 0; rows->is_in_loss && !rows->is_in_leaf; i++) {
        if (i == rows->n_losses || rows->n_losses >= WARM_REINDEX_PLACES_MAX / 2) {
            return TIERS_NOT_FOUND;
        }
        if (name_compare(&rows->losses[i].after, &name) < 0 &&
            name_compare(&name, &rows->losses[i].before) < 0) {
            const int error = loss_divide(rows, i, &name);
            if (error) {
                return error;
            }
            rows->is_in_leaf = true;
        }
    }
    if (rows->is_in_loss) {
        struct loss *behind = &rows->losses[rows->n_losses - 1];
        if (name_compare(&name, &behind->after) < 0 || name_compare(&name, &behind->before) >= 0) {
            rows->is_in_leaf = false;
            return TIERS_NOT_FOUND;
        }
        behind->after = name;
    }
    return row_copy(rows, key, len, bytes);
}

static int strays_copy(struct rows *rows)
{
    struct warm_remains *remains = rows->reindex->remains;
    int error =
        warm_remains_leaves(remains, &(struct warm_remains_visitor){stray_count, leaf_end, rows});
    size_t n = 0;
    for (size_t i = 0; i < rows->n_losses; i++) {
        if (rows->n_missing[rows->losses[i].after.bytes[1]] != 0) {
            memmove(&rows->losses[n++], &rows->losses[i], sizeof(*rows->losses));
        }
    }
    rows->n_losses = n;
    return error ? error
                 : warm_remains_leaves(remains,
                                       &(struct warm_remains_visitor){stray_copy, leaf_end, rows});
}

static int rows_copy(struct rows *rows)
{
    int error = warm_reindex_begin(rows->reindex);
    warm_name_set(&rows->last, TIERS_SPACE_USER, NULL, 0);
    while (error == 0) {
        MDB_val name = warm_val(rows->last.bytes, rows->last.len), data;
        if ((error = warm_find_block(&rows->reindex->write->view, true, &name, &data)) == 0) {
            const MDB_val key = warm_key_plain(&name);
            warm_name_key_set(&rows->last, &key);
        }
    }
    error = error == TIERS_NOT_FOUND ? 0 : error;
    rows->base_end = rows->last;
    for (rows->space = 0; rows->space <= TIERS_SPACE_SYSTEM && error == 0; rows->space++) {
        if (rows->last.bytes[1] < rows->space) {
            warm_name_set(&rows->last, rows->space, NULL, 0);
        }
        rows->is_in_loss = false;
        rows->n_missing[rows->space] =
            warm_remains_entries(rows->reindex->remains, trees[rows->space]);
        error = warm_remains_walk(rows->reindex->remains, trees[rows->space],
                                  &(struct warm_remains_visitor){row_walk, loss_begin, rows});
    }
    return error == 0 && rows->n_losses > 0 ? strays_copy(rows) : error;
}

/* ---- Losses ---- */

/* Its bounds lie just outside the span, and need not be keys. */
static int span_lose(struct rows *rows, const struct warm_names *span)
{
    struct loss loss = {span->low, span->high, true};
    if (loss.after.len > 2) {
        warm_reindex_name_lower(&loss.after);
    }
    while (++loss.before.bytes[loss.before.len - 1] == 0) {
        loss.before.len--;
    }
    if (name_compare(&loss.after, &rows->base_end) < 0) {
        loss.after = rows->base_end;
    }
    return name_compare(&loss.after, &loss.before) < 0 ? loss_add(rows, loss) : TIERS_CORRUPT;
}

static int loss_compare(const void *a, const void *b)
{
    return name_compare(&((const struct loss *)a)->after, &((const struct loss *)b)->after);
}

/* Goes to the first row behind the name. */
static int row_next(struct rows *rows, const struct warm_name *name, struct warm_source *ret_row)
{
    const MDB_val key = warm_name_key(name);
    warm_source_begin(ret_row, WARM_SOURCE_ROWS);
    const int error = warm_source_enter(ret_row, &rows->reindex->write->view, &key, true);
    ret_row->name.bytes[0] = 0;
    return error;
}

/* Short keys may lie in a loss of long ones, and long keys in one of short ones. They divide it, while there is room. */
static int losses_divide(struct rows *rows)
{
    const size_t short_len = 2 + TIERS_KEY_BYTES_MAX;
    struct warm_source row;
    int error = 0;
    for (size_t i = 0;
         i < rows->n_losses && rows->n_losses < WARM_REINDEX_PLACES_MAX / 2 && error == 0; i++) {
        error = row_next(rows, &rows->losses[i].after, &row);
        if (error || row.is_done || name_compare(&row.name, &rows->losses[i].before) >= 0 ||
            (error = loss_divide(rows, i, &row.name)) != 0) {
            continue;
        }
        struct loss *behind = &rows->losses[rows->n_losses - 1];
        if (!behind->has_long_keys && row.name.len > short_len) {
            /* No short key lies among those that begin like this one. */
            memset(behind->after.bytes + short_len, UINT8_MAX, sizeof(row.name.bytes) - short_len);
            behind->after.len = sizeof(row.name.bytes);
        }
    }
    return error;
}

/* Sorts them, and joins those that overlap. */
static void losses_order(struct rows *rows)
{
    size_t n = 1;
    qsort(rows->losses, rows->n_losses, sizeof(*rows->losses), loss_compare);
    for (size_t i = 1; i < rows->n_losses; i++) {
        if (name_compare(&rows->losses[i].after, &rows->losses[n - 1].before) >= 0) {
            memmove(&rows->losses[n++], &rows->losses[i], sizeof(*rows->losses));
        } else if (name_compare(&rows->losses[i].before, &rows->losses[n - 1].before) > 0) {
            rows->losses[n - 1].before = rows->losses[i].before;
        }
    }
    rows->n_losses = n;
}

static int losses_settle(struct rows *rows)
{
    struct warm_source first;
    int error = row_next(rows, &(struct warm_name){.len = 2}, &first);
    if (error == 0 &&
        (rows->is_mixed || (!first.is_done && name_compare(&first.name, &rows->base_end) <= 0))) {
        return TIERS_CORRUPT;
    }
    error = error ? error : losses_divide(rows);
    losses_order(rows);
    return error;
}

/* ---- Merging ---- */

/* Ends the last block. */
static int rows_merge(struct rows *rows, struct warm_name hand, const struct warm_name *last)
{
    const MDB_val key = last != NULL ? warm_name_key(last) : (MDB_val){0};
    struct warm_range range = {
        .end = 1, .bytes = WARM_MERGE_BYTES, .last = last != NULL ? &key : NULL, .hand = &hand};
    int error = 0;
    while (error == 0 && !range.is_done && (error = warm_reindex_begin(rows->reindex)) == 0) {
        error = warm_merge_range(rows->reindex->write, &range);
    }
    return error;
}

/* Those that lie within a loss. Nothing would find them. */
static int rows_drop(struct rows *rows)
{
    struct warm_source row;
    int error;
    while ((error = warm_reindex_begin(rows->reindex)) == 0 &&
           (error = row_next(rows, &(struct warm_name){.len = 2}, &row)) == 0 && !row.is_done) {
        const MDB_val key = warm_key_plain(&row.entry.key);
        struct warm_item item;
        if ((error = warm_item_decode(&key, &row.entry.item, &item)) != 0 ||
            (error = warm_row_delete(rows->reindex->write, (enum warm_tree)row.name.bytes[1], &key,
                                     item.digest)) != 0) {
            break;
        }
    }
    return error;
}

int warm_reindex_rows(struct warm_reindex *reindex)
{
    struct rows rows = {.reindex = reindex};
    struct warm_spans spans;
    struct warm_name hand;
    int error = warm_reindex_long_rows(reindex, &spans);
    error = error ? error : rows_copy(&rows);
    for (size_t i = 0; i < spans.n && error == 0; i++) {
        error = span_lose(&rows, &spans.all[i]);
    }
    free(spans.all);
    error = error || rows.n_losses == 0 ? error : losses_settle(&rows);
    if (error == 0) {
        reindex->write->view.runs->totals.rows = rows.n_copied + reindex->n_long_rows;
    }
    warm_name_set(&hand, TIERS_SPACE_USER, NULL, 0);
    for (size_t i = 0; i < rows.n_losses && error == 0; hand = rows.losses[i++].before) {
        error = rows_merge(&rows, hand, &rows.losses[i].after);
    }
    error = error ? error : rows_merge(&rows, hand, NULL);
    error = error ? error : rows_drop(&rows);
    for (size_t i = 0; i < rows.n_losses && error == 0; i++) {
        reindex->lacks_blocks = true;
        error = warm_reindex_gap_stop(reindex, &rows.losses[i].after, &rows.losses[i].before);
    }
    if (error == 0) {
        reindex->write->view.runs->totals.rows = 0;
        /* Or else the base would seem whole, and the next reindexing would drop its stopgaps. */
        reindex->write->view.runs->runs[0].entries += rows.n_losses;
    }
    free(rows.losses);
    return error ? error : warm_reindex_commit(reindex);
}
