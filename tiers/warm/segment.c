/* Updates the index rows that describe the cold tier's segment files: their sizes and *live* bytes,
 * the records that keys point to. Runs inside the write transaction, on the background thread that
 * writes the index.
 *
 * Changes to live records are gathered for a few segments. They go into the rows with the commit,
 * or when somebody asks for a row. So a batch of a thousand items needs one look-up of a row, not a
 * thousand.
 */
#include "warm/private.h"

#include "base/array.h"
#include "base/damage_site.h"
#include "base/number.h"

#include <assert.h>
#include <string.h>

static int segment_row_get(struct warm_write *write, uint64_t id, struct warm_segment_row *ret_row)
{
    unsigned char key_bytes[WARM_SEGMENT_KEY_BYTES];
    MDB_val key = warm_segment_key(id, key_bytes);
    MDB_val data;
    int rc = mdb_get(write->view.txn, write->view.warm->segments, &key, &data);
    if (rc != 0) {
        return warm_error(rc);
    }
    return warm_segment_row_decode(&key, &data, ret_row);
}

static int segment_row_put(struct warm_write *write, uint64_t id,
                           const struct warm_segment_row *row)
{
    unsigned char key_bytes[WARM_SEGMENT_KEY_BYTES];
    warm_segment_key(id, key_bytes);
    unsigned char row_bytes[WARM_SEGMENT_ROW_BYTES];
    warm_segment_row_encode(row, key_bytes, row_bytes);
    MDB_val key = warm_val(key_bytes, sizeof(key_bytes));
    MDB_val data = warm_val(row_bytes, sizeof(row_bytes));
    return warm_write_error(write,
                            mdb_put(write->view.txn, write->view.warm->segments, &key, &data, 0));
}

/* Adds a change to the segment's row. Makes the row if it is missing. */
static int change_put(struct warm_write *write, const struct warm_segment_change *change)
{
    struct warm_segment_row row = {0};
    int error = segment_row_get(write, change->id, &row);
    if (error && error != TIERS_NOT_FOUND) {
        return error;
    }
    /* The signed arithmetic cannot overflow, because the counts are far below 2^63. */
    int64_t bytes = (int64_t)row.live_bytes + change->bytes;
    int64_t records = (int64_t)row.live_records + change->records;
    if (bytes < 0 || records < 0) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    row.live_bytes = (uint64_t)bytes;
    row.live_records = (uint64_t)records;
    return segment_row_put(write, change->id, &row);
}

static bool change_is_none(const struct warm_segment_change *change)
{
    return change->bytes == 0 && change->records == 0;
}

int warm_segment_changes_put(struct warm_write *write)
{
    assert(write->n_changes <= WARM_SEGMENT_CHANGES_MAX);
    int error = 0;
    while (write->n_changes > 0 && error == 0) {
        const struct warm_segment_change *change = &write->changes[--write->n_changes];
        if (!change_is_none(change)) {
            error = change_put(write, change);
        }
    }
    return error;
}

/* Finds or adds the segment's pending change, and moves it to the front. If the list is full, first
 * writes the least recently used change into its row. */
static int change_find(struct warm_write *write, uint64_t id,
                       struct warm_segment_change **ret_change)
{
    struct warm_segment_change found = {.id = id};
    size_t i = 0;
    while (i < write->n_changes && write->changes[i].id != id) {
        i++;
    }
    if (i < write->n_changes) {
        found = write->changes[i];
    } else if (i == WARM_SEGMENT_CHANGES_MAX) {
        int error = change_put(write, &write->changes[--i]);
        if (error) {
            return error;
        }
    } else {
        write->n_changes++;
    }
    memmove(write->changes + 1, write->changes, i * sizeof(write->changes[0]));
    write->changes[0] = found;
    *ret_change = &write->changes[0];
    return 0;
}

int warm_segment_live_count(struct warm_write *write, const struct warm_item *item, int sign)
{
    const int64_t bytes = sign * (int64_t)cold_share(&item->location, item->value_len);
    struct warm_segment_change *change = NULL;
    const int error = change_find(write, item->location.segment, &change);
    if (error == 0) {
        change->bytes += bytes;
        change->records += sign;
        write->usage.cold_live_bytes += (uint64_t)bytes;
        write->usage.cold_keys += (uint64_t)sign;
    }
    return error;
}

/* Writes all pending changes, and then reads the segment's row. */
static int segment_row_current(struct warm_write *write, uint64_t id,
                               struct warm_segment_row *ret_row)
{
    int error = warm_segment_changes_put(write);
    if (error) {
        return error;
    }
    return segment_row_get(write, id, ret_row);
}

int warm_segment_get(struct warm_write *write, uint64_t id, struct warm_segment *ret_segment)
{
    struct warm_segment_row row = {0};
    int error = segment_row_current(write, id, &row);
    if (error == 0) {
        *ret_segment = (struct warm_segment){.id = id,
                                             .bytes = row.bytes,
                                             .live_bytes = row.live_bytes,
                                             .live_records = row.live_records};
    }
    return error;
}

int warm_segment_put(struct warm_write *write, uint64_t id, uint64_t bytes)
{
    struct warm_segment_row row = {0};
    int error = segment_row_current(write, id, &row);
    if (error && error != TIERS_NOT_FOUND) {
        return error;
    }
    row.bytes = bytes;
    error = segment_row_put(write, id, &row);
    if (error || id < write->next_segment) {
        return error;
    }
    write->next_segment = id + 1;
    return warm_write_error(write,
                            warm_meta_numbers_put(write->view.txn, write->view.warm->meta,
                                                  WARM_META_NEXT_SEGMENT, &write->next_segment, 1));
}

int warm_segment_delete(struct warm_write *write, uint64_t id)
{
    struct warm_segment_row row = {0};
    int error = segment_row_current(write, id, &row);
    if (error) {
        return error;
    }
    if (row.live_records != 0) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    unsigned char key_bytes[WARM_SEGMENT_KEY_BYTES];
    MDB_val key = warm_segment_key(id, key_bytes);
    return warm_write_error(write,
                            mdb_del(write->view.txn, write->view.warm->segments, &key, NULL));
}

static bool is_below(const void *tally, const void *id)
{
    return ((const struct warm_segment_tally *)tally)->id < *(const uint64_t *)id;
}

struct warm_segment_tally *warm_segment_tally_of(struct warm_segment_tallies *tallies, uint64_t id)
{
    const size_t at = array_count_before(tallies->items, tallies->n, is_below, &id);
    if (at == tallies->n || tallies->items[at].id != id) {
        if (!array_reserve(&tallies->items, &tallies->capacity, tallies->n + 1)) {
            return NULL;
        }
        memmove(&tallies->items[at + 1], &tallies->items[at],
                (tallies->n++ - at) * sizeof(*tallies->items));
        tallies->items[at] = (struct warm_segment_tally){.id = id};
    }
    return &tallies->items[at];
}

int warm_segment_tallies_add(struct warm_segment_tallies *tallies, const struct warm_item *item)
{
    const struct cold_location *place = &item->location;
    struct warm_segment_tally *tally = warm_segment_tally_of(tallies, place->segment);
    if (tally == NULL) {
        return TIERS_NO_MEMORY;
    }
    tally->counted.bytes = number_max(tally->counted.bytes, place->offset + place->bytes);
    tally->counted.live_bytes += cold_share(place, item->value_len);
    tally->counted.live_records++;
    return 0;
}
