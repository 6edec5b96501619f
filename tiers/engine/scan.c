/* Scans a range in key order for the applier, the one thread that changes keys: see tiers_scan in
 * tiers/range.h.
 *
 * The scan takes a view of the unflushed records, then a snapshot of the index, and merges the two.
 * The applier changes nothing meanwhile, so the result includes its last change. The background
 * thread may flush and move values during the scan.
 *
 * An error of the index or a damaged value ends the scan, which returns the error. Like any look-up
 * of the applier, a scan may have to load pages of the index from disk.
 */
#include "engine/engine.h"

#include "hot/dirty_view.h"
#include "reader/rows.h"
#include "repair/damage.h"

enum scan { SCAN_VALUES, SCAN_KEYS, SCAN_READABLE_KEYS };

/* Calls `visit` for each row, starting at `from`. If `values` is true, it verifies each warm value,
 * and lists a damaged one for repair. */
static int rows_visit(struct tiers *tiers, struct rows *rows, struct tiers_key from,
                      const struct vacancy_start *start, bool values,
                      int (*visit)(void *context, const struct tiers_row *row), void *context)
{
    unsigned char unpacked[TIERS_FRAME_VALUE_BYTES_MAX];
    const struct row *row = NULL;
    int error = rows_begin_first(rows, tiers, tiers->apply_group, from, start, &row);
    for (; error == 0; error = rows_next(rows, &row)) {
        struct tiers_row found;
        rows_describe(row, &found);
        if (!values) {
            found.value = NULL;
        } else if (row->record == NULL && !row->item.cold) {
            error = warm_value_checked(rows->snapshot, rows->space, row->key, row->key_len,
                                       &row->item, &found.value);
        } else if (row->record != NULL && row->record->is_packed) {
            error = tiers_record_copy_value(row->record, unpacked);
            found.value = unpacked;
        }
        if (error == TIERS_CORRUPT && row->record == NULL) {
            damage_note(tiers, rows->space, row->key, row->key_len, &row->item);
        }
        if (error) {
            return error;
        }
        int stopped = visit(context, &found);
        if (stopped != 0) {
            return stopped;
        }
    }
    return error == TIERS_NOT_FOUND ? 0 : error;
}

/* Implements all variants of tiers_scan; `scan` selects the variant. */
static int keys_scan(struct tiers *tiers, enum tiers_space space, const void *from, size_t from_len,
                     const void *to, size_t to_len, enum scan scan,
                     int (*visit)(void *context, const struct tiers_row *row), void *context)
{
    struct dirty_view *view = NULL;
    struct warm_read *snapshot = NULL;
    struct vacancy_start start;
    const struct tiers_key first = {from, from_len};
    if ((space != TIERS_SPACE_USER && space != TIERS_SPACE_SYSTEM) || !engine_key_fits(from_len) ||
        !engine_key_fits(to_len)) {
        return TIERS_INVALID;
    }
    /* Hold apply_mutex while opening the view, because the background thread may otherwise take the
     * newest records for a flush. Between tiers_apply_begin and tiers_apply_end, the applier
     * already holds the mutex. */
    bool is_outside = !tiers->apply_group;
    if (is_outside) {
        pthread_mutex_lock(&tiers->apply_mutex);
    }
    vacancies_pass(&tiers->vacancies, space, first, &start);
    int error = dirty_view_open(tiers->dirty, &view);
    if (is_outside) {
        pthread_mutex_unlock(&tiers->apply_mutex);
    }
    if (error) {
        return error;
    }
    error = warm_snapshot_open(tiers->warm, &snapshot);
    if (error != 0) {
        goto done;
    }
    struct rows rows = {.view = view,
                        .snapshot = snapshot,
                        .space = space,
                        .to = {to, to_len},
                        .passes_damage = scan == SCAN_READABLE_KEYS};
    if (rows.passes_damage) {
        warm_read_skip_damage(snapshot);
    }
    error = rows_visit(tiers, &rows, first, &start, scan == SCAN_VALUES, visit, context);

done:
    warm_read_close(snapshot);
    dirty_view_close(view);
    return error;
}

int tiers_scan(struct tiers *tiers, enum tiers_space space, const void *from, size_t from_len,
               const void *to, size_t to_len,
               int (*visit)(void *context, const struct tiers_row *row), void *context)
{
    return keys_scan(tiers, space, from, from_len, to, to_len, SCAN_VALUES, visit, context);
}

int tiers_scan_keys(struct tiers *tiers, enum tiers_space space, const void *from, size_t from_len,
                    const void *to, size_t to_len,
                    int (*visit)(void *context, const struct tiers_row *row), void *context)
{
    return keys_scan(tiers, space, from, from_len, to, to_len, SCAN_KEYS, visit, context);
}

int tiers_scan_readable(struct tiers *tiers, const void *from, size_t from_len, const void *to,
                        size_t to_len, int (*visit)(void *context, const struct tiers_row *row),
                        void *context)
{
    return keys_scan(tiers, TIERS_SPACE_USER, from, from_len, to, to_len, SCAN_READABLE_KEYS, visit,
                     context);
}
