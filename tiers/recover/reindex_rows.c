/* Turns the rows of an earlier format, which has one LMDB row for each key, into blocks of the new
 * index. A *run* is a sorted sequence of blocks; a newer run lies *above* an older one, and
 * overrides it. A *stopgap* is a deliberately invalid block, which makes reads of its keys fail.
 *
 * Reads of lost keys must fail, and only a run can mark a range as lost. So the rows move into the
 * *base*, the oldest run:
 *
 * 1. Copy the intact rows, and note each *loss*: a range of keys in which rows are missing. A
 *    damaged row counts as missing, since its key may be wrong.
 * 2. Search the pages that no tree reaches for rows within the losses.
 * 3. Merge the rows outside the losses into the base. Each loss becomes a gap between two blocks.
 * 4. Move the intact rows within losses, of which there may be any number, to a new run right above
 *    the base.
 * 5. Put a stopgap into each gap (recover/reindex_runs.c).
 *
 * The result is TIERS_CORRUPT if there are too many losses, if a loss reaches the end of the system
 * keys, if the existing blocks of the base leave no place for a gap, or if the list of runs is
 * full.
 */
#include "base/array.h"
#include "base/damage_site.h"
#include "record/record.h"
#include "recover/reindex.h"
#include "warm/block/item.h"
#include "warm/filter.h"
#include "warm/find.h"
#include "warm/lmdb/layout.h"
#include "warm/merge.h"
#include "warm/merge_range.h"
#include "warm/source.h"

#include <assert.h>
#include <stdlib.h>

/* A range of keys in which rows are missing: greater than `after`, and less than `before`. */
struct loss {
    struct warm_name after, before;
};

struct rows {
    struct reindex *reindex;
    enum tiers_space space;
    uint64_t n_missing[2]; /* For each key space, the number of rows not yet found */
    uint64_t n_copied;
    struct warm_name base_end; /* The last key of the base */
    struct warm_name last;     /* The highest key so far; starts as `base_end` */
    /* `is_in_loss`: the last loss has no end yet. `overlaps_base`: some row is not above all keys
     * of the base. */
    bool is_in_loss, overlaps_base;
    struct loss *losses;
    size_t n_losses, losses_capacity;
};

static const char *const trees[] = {WARM_USER_TREE, WARM_SYSTEM_TREE};

static int name_compare(const struct warm_name *a, const struct warm_name *b)
{
    const MDB_val left = warm_name_key(a), right = warm_name_key(b);
    return warm_val_compare(&left, &right);
}

/* ---- Copying the intact rows, and noting the losses ---- */

/* Cuts `bytes` to the row's length, and decodes its item. Returns false if the row is damaged. */
static bool row_is_sound(const MDB_val *key, size_t len, MDB_val *bytes, struct warm_item *ret_item)
{
    bytes->mv_size = len <= bytes->mv_size ? len : 0;
    return key->mv_size > 0 && warm_item_decode(key, bytes, ret_item) == 0;
}

static int add_loss(struct rows *rows, struct loss loss)
{
    assert(rows->n_losses <= REINDEX_PLACES_MAX);
    if (rows->n_losses == REINDEX_PLACES_MAX) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    if (!array_reserve(&rows->losses, &rows->losses_capacity, rows->n_losses + 1)) {
        return TIERS_NO_MEMORY;
    }
    rows->losses[rows->n_losses++] = loss;
    return 0;
}

/* Opens a loss after the last intact row, unless one is open. The loss reaches to the end of the
 * key space until an intact row closes it. */
static int open_loss(void *context, const MDB_val *, const MDB_val *)
{
    struct rows *rows = context;
    if (rows->is_in_loss) {
        return 0;
    }
    rows->is_in_loss = true;
    return add_loss(
        rows, (struct loss){.after = rows->last,
                            .before = {.len = 2, .bytes = {0, (unsigned char)(rows->space + 1)}}});
}

/* Copies an intact row, or returns TIERS_NOT_FOUND. Skips a row whose key has a newer entry in a
 * run, unless the row is needed as the end of a loss. */
static int copy_row(void *context, const MDB_val *key, size_t len, MDB_val *bytes)
{
    struct rows *rows = context;
    struct warm_item item;
    struct warm_entry entry;
    struct warm_name name;
    if (!row_is_sound(key, len, bytes, &item)) {
        return TIERS_NOT_FOUND;
    }
    warm_name_set(&name, rows->space, key->mv_data, key->mv_size);
    int error = reindex_begin(rows->reindex);
    if (error == 0) {
        error = warm_find_entry(&rows->reindex->write->view, &name, &entry);
    }
    if (error == 0 && !rows->is_in_loss) {
        return 0;
    }
    if (error != 0 && error != TIERS_NOT_FOUND && error != TIERS_CORRUPT) {
        return error;
    }
    rows->n_copied++;
    return reindex_put(rows->reindex, (enum warm_tree)rows->space, key, bytes, item.digest);
}

/* Handles the next row of a tree in key order. A damaged row opens a loss, and an intact one closes
 * it. */
static int visit_row(void *context, const MDB_val *key, size_t len, MDB_val *bytes)
{
    struct rows *rows = context;
    struct warm_name name = {0}; /* The run id 0 is that of the base */
    const int error = copy_row(rows, key, len, bytes);
    if (error == TIERS_NOT_FOUND) {
        const int loss_error = open_loss(rows, NULL, NULL);
        return loss_error != 0 ? loss_error : TIERS_NOT_FOUND;
    }
    if (error != 0) {
        return error;
    }
    warm_name_set(&name, rows->space, key->mv_data, key->mv_size);
    rows->n_missing[rows->space]--;
    rows->overlaps_base |= name_compare(&name, &rows->last) <= 0;
    if (rows->is_in_loss) {
        assert(rows->n_losses > 0);
        rows->losses[rows->n_losses - 1].before = name;
    }
    rows->is_in_loss = false;
    rows->last = name;
    return 0;
}

/* Whether a row from a page that no tree reaches belongs to `space`. Only its digest tells. A cold
 * or compressed value is a user's, because system values are neither. */
static bool stray_belongs_to(enum tiers_space space, const MDB_val *key,
                             const struct warm_item *item)
{
    return item->cold || item->frame != NULL
               ? space == TIERS_SPACE_USER
               : record_digest_fits(item->digest, space, key->mv_data, key->mv_size, item->value,
                                    item->value_len, &item->meta, &item->claims);
}

/* Copies a row from a page that no tree reaches, if the row is intact and lies within a loss. */
static int copy_stray(void *context, const MDB_val *key, size_t len, MDB_val *bytes)
{
    struct rows *rows = context;
    struct warm_item item;
    struct warm_name name;
    if (!row_is_sound(key, len, bytes, &item)) {
        return TIERS_NOT_FOUND;
    }
    rows->space =
        stray_belongs_to(TIERS_SPACE_USER, key, &item) ? TIERS_SPACE_USER : TIERS_SPACE_SYSTEM;
    warm_name_set(&name, rows->space, key->mv_data, key->mv_size);
    for (size_t i = 0; i < rows->n_losses; i++) {
        if (name_compare(&rows->losses[i].after, &name) < 0 &&
            name_compare(&name, &rows->losses[i].before) < 0 &&
            stray_belongs_to(rows->space, key, &item)) {
            rows->n_missing[rows->space]--;
            return copy_row(rows, key, len, bytes);
        }
    }
    return TIERS_NOT_FOUND;
}

/* Searches the pages that no tree reaches for lost rows. Then drops the losses of each key space
 * that has all its rows again. */
static int copy_strays(struct rows *rows)
{
    assert(rows->n_losses > 0);
    const struct raw_reader_visitor visitor = {copy_stray, raw_reader_ignore_span, rows};
    rows->is_in_loss = false;
    const int error = raw_reader_visit_stray_leaves(rows->reindex->reader, &visitor);
    size_t n = 0;
    for (size_t i = 0; i < rows->n_losses; i++) {
        if (rows->n_missing[rows->losses[i].after.bytes[1]] != 0) {
            memmove(&rows->losses[n++], &rows->losses[i], sizeof(*rows->losses));
        }
    }
    rows->n_losses = n;
    return error;
}

/* Finds the last key of the base, and then copies the rows of user and system keys: steps 1 and 2
 * in the head of this file. */
static int copy_rows(struct rows *rows)
{
    int error = reindex_begin(rows->reindex);
    warm_name_set(&rows->last, TIERS_SPACE_USER, NULL, 0);
    while (error == 0) {
        MDB_val name = warm_val(rows->last.bytes, rows->last.len), data;
        if ((error = warm_find_block(&rows->reindex->write->view, true, &name, &data)) == 0) {
            const MDB_val key = warm_key_plain(&name);
            warm_name_key_set(&rows->last, &key);
        }
    }
    if (error != TIERS_NOT_FOUND) {
        return error;
    }
    rows->base_end = rows->last;
    for (rows->space = 0; rows->space <= TIERS_SPACE_SYSTEM; rows->space++) {
        if (rows->last.bytes[1] < rows->space) {
            warm_name_set(&rows->last, rows->space, NULL, 0);
        }
        rows->is_in_loss = false;
        rows->n_missing[rows->space] =
            raw_reader_row_count(rows->reindex->reader, trees[rows->space]);
        error = raw_reader_walk(rows->reindex->reader, trees[rows->space],
                                &(struct raw_reader_visitor){visit_row, open_loss, rows});
        if (error != 0) {
            return error;
        }
    }
    if (rows->n_losses == 0) {
        return 0;
    }
    return copy_strays(rows);
}

/* ---- Adding the losses of long keys, and sorting and checking all losses ---- */

/* Adds a loss for a span of lost long keys. The bounds of the loss lie just outside the span, and
 * need not be existing keys. */
static int add_loss_for_span(struct rows *rows, const struct reindex_name_span *span)
{
    struct loss loss = {span->low, span->high};
    if (loss.after.len > 2) {
        reindex_previous_name(&loss.after);
    }
    while (++loss.before.bytes[loss.before.len - 1] == 0) {
        loss.before.len--;
    }
    if (name_compare(&loss.after, &rows->base_end) < 0) {
        loss.after = rows->base_end;
    }
    if (name_compare(&loss.after, &loss.before) >= 0) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return add_loss(rows, loss);
}

static int loss_compare(const void *a, const void *b)
{
    return name_compare(&((const struct loss *)a)->after, &((const struct loss *)b)->after);
}

/* Sorts the losses, and joins those that overlap. */
static void sort_and_join_losses(struct rows *rows)
{
    assert(rows->n_losses > 0);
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

/* Sorts the losses, and checks that all rows lie above the base's last key. Otherwise returns
 * TIERS_CORRUPT, because a gap can be left only after the existing blocks. */
static int check_losses(struct rows *rows)
{
    static const unsigned char space = TIERS_SPACE_USER;
    const MDB_val start = warm_val(&space, 1);
    struct warm_source first;
    sort_and_join_losses(rows);
    warm_source_begin(&first, WARM_SOURCE_ROWS);
    const int error = warm_source_enter(&first, &rows->reindex->write->view, &start, true);
    rows->overlaps_base |= !first.is_done && name_compare(&first.name, &rows->base_end) <= 0;
    if (error == 0 && rows->overlaps_base) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return error;
}

/* ---- Moving the copied rows into runs ---- */

/* Moves the rows from `from` up to `last` (NULL: to the end) into the run with the index
 * `run_index`, and finishes its last block. */
static int move_rows_to_run(struct reindex *reindex, size_t run_index, struct warm_name from,
                            const struct warm_name *last)
{
    assert(run_index <= 1);
    const MDB_val key = last != NULL ? warm_name_key(last) : (MDB_val){0};
    struct warm_range range = {.target = run_index,
                               .end = run_index + 1,
                               .takes_rows = true,
                               .bytes = WARM_MERGE_BYTES,
                               .last = last != NULL ? &key : NULL,
                               .progress = &from};
    int error = 0;
    while (error == 0 && !range.is_done && (error = reindex_begin(reindex)) == 0) {
        error = warm_merge_range(reindex->write, &range);
    }
    return error;
}

/* Moves the remaining rows, which lie within losses, into a new run right above the base. A look-up
 * then finds them before it meets the base's stopgap. */
static int move_rest_to_new_run(struct reindex *reindex)
{
    const int error = reindex_begin(reindex);
    if (error || reindex->write->view.runs->totals.rows == 0) {
        return error;
    }
    struct warm_runs *runs = reindex->write->view.runs;
    if (runs->n == WARM_RUNS_MAX) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    const struct warm_run run = {.id = warm_runs_id_free(runs),
                                 .filter = warm_filter_new(runs->totals.rows)};
    if (run.filter == NULL) {
        return TIERS_NO_MEMORY;
    }
    warm_runs_insert(runs, 1, &run);
    return move_rows_to_run(reindex, 1, (struct warm_name){.len = 2}, NULL);
}

/* Copies the intact rows of long and of short keys, and collects the losses of both. */
static int collect_rows(struct rows *rows)
{
    struct reindex_spans spans;
    int error = reindex_long_rows(rows->reindex, &spans);
    if (error != 0) {
        goto done;
    }
    error = copy_rows(rows);
    for (size_t i = 0; i < spans.n && error == 0; i++) {
        error = add_loss_for_span(rows, &spans.all[i]);
    }

done:
    free(spans.all);
    return error;
}

/* Moves the copied rows into runs, and adds the stopgaps: steps 3 to 5 in the head of this file. */
static int convert_rows(const struct rows *rows)
{
    assert(rows->n_losses == 0 || !rows->overlaps_base);
    struct reindex *reindex = rows->reindex;
    struct warm_name from;
    reindex->write->view.runs->totals.rows = rows->n_copied + reindex->n_long_rows;
    warm_name_set(&from, TIERS_SPACE_USER, NULL, 0);
    for (size_t i = 0; i < rows->n_losses; i++) {
        const int error = move_rows_to_run(reindex, 0, from, &rows->losses[i].after);
        if (error != 0) {
            return error;
        }
        from = rows->losses[i].before;
    }
    int error = move_rows_to_run(reindex, 0, from, NULL);
    if (error != 0) {
        return error;
    }
    error = move_rest_to_new_run(reindex);
    if (error != 0) {
        return error;
    }
    for (size_t i = 0; i < rows->n_losses; i++) {
        reindex->lacks_blocks = true;
        error = reindex_cover_gap(reindex, &rows->losses[i].after, &rows->losses[i].before);
        if (error != 0) {
            return error;
        }
    }
    /* Count one missing entry for each loss. Otherwise the base would seem complete, and the next
     * reindex would drop its stopgaps. */
    reindex->write->view.runs->runs[0].entries += rows->n_losses;
    return 0;
}

int reindex_rows(struct reindex *reindex)
{
    assert(reindex->write == NULL);
    struct rows rows = {.reindex = reindex};
    int error = collect_rows(&rows);
    if (error != 0) {
        goto done;
    }
    if (rows.n_losses > 0) {
        error = check_losses(&rows);
        if (error != 0) {
            goto done;
        }
    }
    error = convert_rows(&rows);

done:
    free(rows.losses);
    if (error != 0) {
        return error;
    }
    return reindex_commit(reindex);
}
