/* Iterates over keys in order, by merging the dirty (unflushed) records with the warm index
 * (rows.h). If both have a key, the dirty record wins, and a tombstone hides the key.
 *
 * Errors of the index are passed on. The caller's thread reads the index, and may wait for the SSD.
 */
#include "reader/rows.h"

#include "base/key.h"
#include "hot/dirty_view.h"
#include "tiers/repair.h"

#include <string.h>

/* A quick iterator skips at most this many deleted keys of the view, and as many of the index. */
#define QUICK_DELETES_MAX 128

/* Reads the index's first row after the key `after` into rows->warm. At the end of the index,
 * clears rows->is_warm and returns 0. */
static int warm_advance(struct rows *rows, const void *after, size_t after_len)
{
    int error = (rows->passes_damage ? warm_next_readable : warm_next)(
        rows->snapshot, rows->space, after, after_len, &rows->warm.key, &rows->warm.key_len,
        &rows->warm.item);
    rows->is_warm = error == 0;
    return error == TIERS_NOT_FOUND ? 0 : error;
}

int rows_begin(struct rows *rows, struct tiers_key from)
{
    rows->is_warm_used = false;
    warm_next_limit(rows->snapshot, rows->to.bytes, rows->to.len);
    if (rows->is_quick) {
        warm_next_skip_at_most(rows->snapshot, QUICK_DELETES_MAX);
    }
    dirty_view_seek(rows->view, rows->space, from.bytes, from.len);
    rows->dirty = dirty_view_next(rows->view);
    warm_next_include(rows->snapshot);
    return warm_advance(rows, from.len > 0 ? from.bytes : NULL, from.len);
}

static bool is_past(const struct rows *rows, const struct row *row)
{
    return rows->to.len > 0 &&
           key_compare(row->key, row->key_len, rows->to.bytes, rows->to.len) >= 0;
}

int rows_next(struct rows *rows, const struct row **ret_row)
{
    int error = 0;
    if (rows->is_warm_used) {
        rows->is_warm_used = false;
        error = warm_advance(rows, rows->warm.key, rows->warm.key_len);
    }
    while (rows->dirty != NULL && error == 0) {
        const struct tiers_record *record = rows->dirty;
        int order = rows->is_warm
                        ? dirty_compare(record, rows->space, rows->warm.key, rows->warm.key_len)
                        : -1;
        if (order > 0) {
            break;
        }
        rows->dirty_row.key = tiers_record_key(record);
        rows->dirty_row.key_len = record->key_len;
        if (is_past(rows, &rows->dirty_row)) {
            return TIERS_NOT_FOUND;
        }
        rows->dirty = dirty_view_next(rows->view);
        if (order == 0) {
            error = warm_advance(rows, rows->warm.key, rows->warm.key_len);
        }
        if (!record->tombstone && error == 0) {
            rows->dirty_row.record = record;
            *ret_row = &rows->dirty_row;
            return 0;
        }
        if (++rows->passed > QUICK_DELETES_MAX && rows->is_quick) {
            return TIERS_BUSY;
        }
        if (tiers_record_is_hidden(record) && !rows->passes_damage) {
            return TIERS_CORRUPT;
        }
    }
    if (error) {
        return error;
    }
    if (!rows->is_warm || is_past(rows, &rows->warm)) {
        return TIERS_NOT_FOUND;
    }
    rows->is_warm_used = true;
    *ret_row = &rows->warm;
    return 0;
}

int rows_begin_first(struct rows *rows, struct tiers *tiers, bool is_applier, struct tiers_key from,
                     const struct vacancy_start *start, const struct row **ret_row)
{
    int error = rows_begin(rows, start->key);
    if (error) {
        return error;
    }
    error = rows_next(rows, ret_row);
    const struct tiers_key first =
        error == 0 ? (struct tiers_key){(*ret_row)->key, (*ret_row)->key_len} : rows->to;
    if ((error == 0 || error == TIERS_NOT_FOUND) && first.len > 0 && !rows->passes_damage &&
        rows->passed + warm_next_skipped(rows->snapshot) >= VACANCY_DELETES_MIN) {
        if (rows->is_quick) {
            return TIERS_BUSY;
        }
        if (!is_applier) {
            pthread_mutex_lock(&tiers->apply_mutex);
        }
        vacancies_note(&tiers->vacancies, rows->space, from, rows->to, start, first);
        if (!is_applier) {
            pthread_mutex_unlock(&tiers->apply_mutex);
        }
    }
    return error;
}

void rows_describe(const struct row *row, struct tiers_row *ret_row)
{
    const struct tiers_record *record = row->record;
    /* Set the fields one by one. A struct initializer would compile to a slow `rep stos`
     * instruction. */
    ret_row->key = row->key;
    ret_row->key_len = row->key_len;
    ret_row->match_at = ret_row->tier = ret_row->heat = 0;
    ret_row->matches = false;
    if (record == NULL) {
        ret_row->meta = row->item.meta;
        ret_row->claims = row->item.claims;
        ret_row->value_len = row->item.value_len;
        ret_row->value = row->item.cold ? NULL : row->item.value;
        return;
    }
    const struct tiers_claims *claims = tiers_record_claims(record);
    ret_row->meta = *tiers_record_meta(record);
    ret_row->claims = claims != NULL ? *claims : (struct tiers_claims){0};
    ret_row->value_len = record->value_len;
    ret_row->value = record->is_packed ? NULL : tiers_record_value(record);
}
