/* Checks the *items* (the keys' index entries) of a checkpoint, and makes new rows for those whose
 * values are damaged.
 *
 * A snapshot cannot be repaired. So this file reads the key as a client would, and waits for the
 * repair. If the read gives the same version, the value is sent inside its row. A lost value
 * becomes a *marker*: a row without the value.
 *
 * A checkpoint may be written several times, and each *writing* must give the same bytes. So the
 * replaced rows are remembered as *patches*, and a later writing fails with TIERS_BUSY before it
 * would differ.
 *
 * The members of a tight pack (checkpoint/tight.h) are sent inside their rows too. They are read
 * where the snapshot has them, so they need no patch.
 */
#include "base/array.h"
#include "checkpoint/audit.h"
#include "checkpoint/private.h"
#include "mover/mover.h"
#include "record/record.h"
#include "repair/damage.h"
#include "warm/block/item.h"
#include "warm/row.h"

#include <stdlib.h>
#include <time.h>

/* The wait for the repair of one value polls with these pauses, for about half a minute in all. */
#define PAUSE_NS   1000000
#define PAUSES_MAX 30000
/* This many pauses at the start are shorter, each twice as long as the last, because most reads
 * wait only for the disk and not for a repair. */
#define PAUSES_SHORT 5u
/* The limit on remembered patches. A later writing fails at the first replaced row beyond it. */
#define PATCHES_MAX 65536

struct checkpoint_patch {
    uint64_t row;
    bool is_marker;
};

static int numbers_compare(const void *a, const void *b)
{
    const uint64_t first = *(const uint64_t *)a, second = *(const uint64_t *)b;
    return (first > second) - (first < second);
}

static bool numbers_have(const uint64_t *numbers, size_t n, uint64_t number)
{
    return n > 0 && bsearch(&number, numbers, n, sizeof(number), numbers_compare) != NULL;
}

/* Lists the lost values, and with `with_waiting` also those that await repair. The caller frees
 * *ret_lost, also after a failure. */
static int lost_list(struct tiers *tiers, bool with_waiting, struct tiers_damaged **ret_lost,
                     size_t *ret_n)
{
    struct tiers_stats stats;
    damage_stats(tiers->damage, &stats);
    size_t n = stats.lost_values;
    if (with_waiting) {
        n += tiers_repair_waiting(tiers, NULL);
    }
    if (!array_resize(ret_lost, n + 1)) {
        return TIERS_NO_MEMORY;
    }
    if (with_waiting) {
        *ret_n = damage_failing(tiers->damage, *ret_lost, n);
    } else {
        *ret_n = tiers_repair_lost(tiers, *ret_lost, n);
    }
    return 0;
}

/* Remembers the digests (hashes) of the values that are lost or await repair. The list of damaged
 * segments is not enough to find these values. A cold record can pass its own checksum and still
 * differ from the digest in the index, and its segment may then be missing from that list. */
static int digests_load(struct tiers *tiers, struct checkpoint_repairs *repairs)
{
    struct tiers_damaged *lost = NULL;
    size_t n = 0;
    int error = lost_list(tiers, true, &lost, &n);
    if (error != 0) {
        goto done;
    }
    if (!array_resize(&repairs->digests, n + 1)) {
        error = TIERS_NO_MEMORY;
        goto done;
    }
    for (size_t i = 0; i < n; i++) {
        repairs->digests[i] = lost[i].digest;
    }
    repairs->n_digests = n;
    qsort(repairs->digests, n, sizeof(uint64_t), numbers_compare);

done:
    free(lost);
    return error;
}

int checkpoint_losses_refuse(struct tiers_checkpoint *checkpoint)
{
    struct tiers_damaged *lost = NULL;
    size_t n = 0;
    bool has_lost = false;
    int error = lost_list(checkpoint->tiers, false, &lost, &n);
    for (size_t i = 0; i < n && error == 0; i++) {
        struct warm_item item;
        if (warm_get(warm_copy_read(checkpoint->copy), lost[i].space, lost[i].key, lost[i].key_len,
                     &item) == 0 &&
            item.digest == lost[i].digest) {
            has_lost = true;
            if (checkpoint->lost != NULL) {
                error = checkpoint->lost(checkpoint->lost_context, &lost[i]);
            }
        }
    }
    free(lost);
    return error == 0 && has_lost ? TIERS_CORRUPT : error;
}

int checkpoint_repairs_open(struct tiers *tiers, struct checkpoint_repairs *repairs)
{
    int error = damaged_segments_kept(tiers->mover, repairs->segments, &repairs->n_segments);
    qsort(repairs->segments, repairs->n_segments, sizeof(uint64_t), numbers_compare);
    if (error != 0) {
        return error;
    }
    pthread_mutex_lock(&tiers->export_mutex);
    error = checkpoint_tight_copy(&tiers->tight_packs, tiers->cold, &repairs->tight_packs);
    pthread_mutex_unlock(&tiers->export_mutex);
    if (error != 0) {
        return error;
    }
    return digests_load(tiers, repairs);
}

void checkpoint_repairs_close(struct checkpoint_repairs *repairs)
{
    if (repairs->reader != NULL) {
        tiers_reader_close(repairs->reader);
    }
    if (repairs->piece != NULL) {
        cold_piece_close(repairs->piece);
    }
    checkpoint_tight_free(&repairs->tight_packs);
    free(repairs->digests);
    free(repairs->patches);
    free(repairs->row);
}

bool checkpoint_leaves_out(const struct tiers_checkpoint *checkpoint, uint64_t segment)
{
    return numbers_have(checkpoint->repairs.segments, checkpoint->repairs.n_segments, segment);
}

bool checkpoint_replaces(const struct tiers_checkpoint *checkpoint, const struct warm_item *item)
{
    return checkpoint_leaves_out(checkpoint, item->location.segment) ||
           numbers_have(checkpoint->repairs.digests, checkpoint->repairs.n_digests, item->digest);
}

/* ---- Getting a repaired copy of a value ---- */

struct awaited {
    struct tiers_read read;
    int status;
    const struct tiers_record *record;
};

static void read_done(struct tiers_read *read, int status, const struct tiers_record *record)
{
    struct awaited *awaited = read->owner;
    awaited->status = status;
    awaited->record = record;
}

/* Reads the current version of the row's key from the engine, and polls until the read ends.
 * Returns TIERS_BUSY after the timeout, or if the open checkpoint is about to fill the disk. */
static int read_current_version(struct tiers_checkpoint *checkpoint, enum tiers_space space,
                                const struct warm_copy_row *row,
                                const struct tiers_record **ret_record)
{
    struct tiers_reader *reader = checkpoint->repairs.reader;
    struct awaited awaited = {.read = {.done = read_done, .owner = &awaited}, .status = TIERS_BUSY};
    for (unsigned i = 0; i < PAUSES_MAX; i++) {
        if (awaited.status == TIERS_BUSY) {
            awaited.status = tiers_reader_peek(reader, space, row->key, row->key_len, &awaited.read,
                                               &awaited.record);
        } else {
            tiers_reader_complete(reader);
        }
        if (awaited.status != TIERS_PENDING && awaited.status != TIERS_BUSY) {
            *ret_record = awaited.record;
            return awaited.status;
        }
        if (checkpoint_lacks_room(checkpoint)) {
            break;
        }
        const unsigned halvings = i < PAUSES_SHORT ? PAUSES_SHORT - i : 0;
        nanosleep(&(struct timespec){.tv_nsec = PAUSE_NS >> halvings}, NULL);
    }
    if (awaited.status == TIERS_PENDING) {
        tiers_reader_cancel(reader, &awaited.read);
    }
    return TIERS_BUSY;
}

int checkpoint_copy_get(struct tiers_checkpoint *checkpoint, enum tiers_space space,
                        const struct warm_copy_row *row, const struct tiers_record **ret_record)
{
    struct checkpoint_repairs *repairs = &checkpoint->repairs;
    const struct tiers_record *record = NULL;
    if (repairs->reader == NULL) {
        const int error = engine_reader_open_quiet(checkpoint->tiers, &repairs->reader);
        if (error != 0) {
            return error;
        }
    }
    tiers_reader_await_repairs(repairs->reader);
    /* Report the damage here, because the read below may be served from memory and not notice it.
     * Do not report a value of a damaged segment that the stream omits: most values there may be
     * intact. */
    if (!row->item.cold || !checkpoint_leaves_out(checkpoint, row->item.location.segment)) {
        damage_note(checkpoint->tiers, space, row->key, row->key_len, &row->item);
    }
    const int error = read_current_version(checkpoint, space, row, &record);
    if (error == 0 && tiers_record_digest(record) != row->item.digest) {
        tiers_record_release(record);
        return TIERS_BUSY;
    }
    *ret_record = error == 0 ? record : NULL;
    if (error != TIERS_IO && error != TIERS_CORRUPT) {
        return error == TIERS_NOT_FOUND ? TIERS_BUSY : error;
    }
    return checkpoint->is_repeatable && !damage_is_lost(checkpoint->tiers->damage, row->item.digest)
               ? TIERS_BUSY
               : TIERS_CORRUPT;
}

/* ---- Replacing the rows of damaged values ---- */

/* Encodes `item`, and points `row->bytes` to the result, which is valid until the next call. */
static int row_encode(struct checkpoint_repairs *repairs, struct warm_copy_row *row,
                      const struct warm_item *item)
{
    const MDB_val key = warm_val(row->key, row->key_len);
    row->len = warm_item_size(item);
    if (!array_reserve(&repairs->row, &repairs->row_capacity, row->len)) {
        return TIERS_NO_MEMORY;
    }
    warm_item_encode(item, &key, repairs->row);
    row->bytes = repairs->row;
    return 0;
}

/* Re-encodes the row with `value` inside it, or as a marker if `value` is NULL. */
static int row_replace(struct checkpoint_repairs *repairs, struct warm_copy_row *row,
                       const void *value)
{
    struct warm_item item = row->item;
    warm_item_lose(&item);
    if (value != NULL) {
        item.frame = NULL;
        item.value = value;
    }
    return row_encode(repairs, row, &item);
}

static int patch_add(struct checkpoint_repairs *repairs, uint64_t row, bool is_marker)
{
    if (repairs->n_patches == PATCHES_MAX) {
        return 0;
    }
    if (!array_reserve(&repairs->patches, &repairs->patches_capacity, repairs->n_patches + 1)) {
        return TIERS_NO_MEMORY;
    }
    repairs->patches[repairs->n_patches++] = (struct checkpoint_patch){row, is_marker};
    repairs->next_patch = repairs->n_patches;
    return 0;
}

/* Replaces the row of a damaged value by a good copy or a marker. `earlier` says which of the two
 * an earlier writing has sent; it is NULL if no writing has reached this row. */
static int row_patch(struct tiers_checkpoint *checkpoint, enum tiers_space space,
                     struct warm_copy_row *row, const struct checkpoint_patch *earlier)
{
    struct checkpoint_repairs *repairs = &checkpoint->repairs;
    const struct tiers_record *copy = NULL;
    int error = TIERS_CORRUPT; /* A row that was sent as a marker stays a marker */
    if (earlier == NULL || !earlier->is_marker) {
        error = checkpoint_copy_get(checkpoint, space, row, &copy);
    }
    if (error == TIERS_CORRUPT && earlier != NULL && !earlier->is_marker) {
        return TIERS_BUSY;
    }
    if (error == TIERS_CORRUPT) {
        repairs->n_lost++;
        error = checkpoint_report(checkpoint->lost, checkpoint->lost_context, space, row->key,
                                  row->key_len, &row->item);
    }
    if (error != 0) {
        goto done;
    }
    error = row_replace(repairs, row, copy != NULL ? tiers_record_value(copy) : NULL);
    if (error != 0) {
        goto done;
    }
    if (earlier == NULL) {
        error = patch_add(repairs, checkpoint->rows, copy == NULL);
    }

done:
    if (copy != NULL) {
        tiers_record_release(copy);
    }
    return error;
}

/* Reads the row's member from its pack. Returns 0 or an error of cold/piece.h. */
static int member_read(struct tiers_checkpoint *checkpoint, enum tiers_space space,
                       const struct warm_copy_row *row, struct cold_item *ret_member)
{
    struct checkpoint_repairs *repairs = &checkpoint->repairs;
    const struct cold_location *place = &row->item.location;
    if (repairs->piece != NULL && !cold_piece_has(repairs->piece, place)) {
        cold_piece_close(repairs->piece);
        repairs->piece = NULL;
    }
    if (repairs->piece == NULL) {
        const int error = cold_piece_read_to(checkpoint->tiers->cold, place->segment, place->offset,
                                             place->offset + place->bytes, &repairs->piece);
        if (error != 0) {
            return error;
        }
    }
    return cold_piece_get(repairs->piece, place, record_key_hash(space, row->key, row->key_len),
                          ret_member);
}

/* Moves the value of a tight pack's member into its row. Returns TIERS_CORRUPT if the value cannot
 * be read, or is damaged. */
static int member_move(struct tiers_checkpoint *checkpoint, enum tiers_space space,
                       struct warm_copy_row *row)
{
    const struct warm_item *item = &row->item;
    struct cold_item member;
    const int error = member_read(checkpoint, space, row, &member);
    if (error != 0) {
        return error == TIERS_NO_MEMORY ? error : TIERS_CORRUPT;
    }
    if (member.value_len != item->value_len ||
        !record_digest_fits(item->digest, space, row->key, row->key_len, member.value,
                            member.value_len, &item->meta, &item->claims)) {
        return TIERS_CORRUPT;
    }
    return row_replace(&checkpoint->repairs, row, member.value);
}

int checkpoint_row_repair(struct tiers_checkpoint *checkpoint, enum tiers_space space,
                          struct warm_copy_row *row)
{
    struct checkpoint_repairs *repairs = &checkpoint->repairs;
    const void *value = NULL;
    if (repairs->next_patch < repairs->n_patches &&
        repairs->patches[repairs->next_patch].row == checkpoint->rows) {
        return row_patch(checkpoint, space, row, &repairs->patches[repairs->next_patch++]);
    }
    int error = 0;
    if (!row->item.cold) {
        error = warm_value_checked(warm_copy_read(checkpoint->copy), space, row->key, row->key_len,
                                   &row->item, &value);
    } else if (checkpoint_replaces(checkpoint, &row->item)) {
        error = TIERS_CORRUPT;
    } else if (checkpoint_tight_has(&repairs->tight_packs, &row->item.location)) {
        error = member_move(checkpoint, space, row);
    }
    if (error == TIERS_CORRUPT && row->item.value_len == 0) {
        return checkpoint_index_result(checkpoint, error);
    }
    if (error == TIERS_CORRUPT && checkpoint->rows < repairs->rows_reached) {
        damage_note(checkpoint->tiers, space, row->key, row->key_len, &row->item);
        return TIERS_BUSY;
    }
    if (error == TIERS_CORRUPT) {
        error = row_patch(checkpoint, space, row, NULL);
    }
    if (error == 0 && checkpoint->rows >= repairs->rows_reached) {
        repairs->rows_reached = checkpoint->rows + 1;
    }
    return error;
}
