/* See rows.h. Errors of the index are passed on. The caller's thread reads the index, and may wait
 * for its disk. */
#include "reader/rows.h"

#include "base/key.h"
#include "hot/dirty_view.h"

#include <string.h>

/* Reads the row behind `after`. */
static int warm_advance(struct rows *rows, const void *after, size_t after_len)
{
    int error = warm_next(rows->snapshot, rows->space, after, after_len, &rows->warm.key,
                          &rows->warm.key_len, &rows->warm.item);
    rows->is_warm = error == 0;
    return error == TIERS_NOT_FOUND ? 0 : error;
}

int rows_begin(struct rows *rows, struct dirty_view *view, struct warm_read *snapshot,
               enum tiers_space space, const void *from, size_t from_len)
{
    *rows = (struct rows){.view = view, .snapshot = snapshot, .space = space};
    dirty_view_seek(view, space, from, from_len);
    rows->dirty = dirty_view_next(view);
    if (from_len == 0) {
        return warm_advance(rows, NULL, 0);
    }
    int error = warm_get(snapshot, space, from, from_len, &rows->warm.item);
    if (error == TIERS_NOT_FOUND) {
        return warm_advance(rows, from, from_len);
    }
    rows->warm.key = from;
    rows->warm.key_len = from_len;
    rows->is_warm = error == 0;
    return error;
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
        rows->dirty = dirty_view_next(rows->view);
        if (order == 0) {
            error = warm_advance(rows, rows->warm.key, rows->warm.key_len);
        }
        rows->dirty_row.key = tiers_record_key(record);
        rows->dirty_row.key_len = record->key_len;
        if (!record->tombstone && error == 0) {
            rows->dirty_row.record = record;
            *ret_row = &rows->dirty_row;
            return 0;
        }
        if (error == 0 && rows_is_past(&rows->dirty_row, rows->to, rows->to_len)) {
            return TIERS_NOT_FOUND;
        }
    }
    if (error == 0 && !rows->is_warm) {
        error = TIERS_NOT_FOUND;
    }
    if (error == 0) {
        rows->is_warm_used = true;
        *ret_row = &rows->warm;
    }
    return error;
}

bool rows_is_past(const struct row *row, const void *to, size_t to_len)
{
    return to_len > 0 && key_compare(row->key, row->key_len, to, to_len) >= 0;
}

void rows_describe(const struct row *row, struct tiers_row *ret_row)
{
    const struct tiers_record *record = row->record;
    *ret_row = (struct tiers_row){.key = row->key, .key_len = row->key_len};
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
    ret_row->value = tiers_record_value(record);
}
