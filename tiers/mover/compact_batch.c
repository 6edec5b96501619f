/* One batch of compaction: copies live cold records, and points the index to the copies (see
 * compact_batch.h).
 *
 * Most records of a segment are dead by the time it is compacted. So the batch first looks the key
 * up, with the unverified fields of the record's header. It verifies and decodes only live records.
 *
 * A damaged header has one of two effects. A live record seems dead, and its segment still has live
 * bytes after the scan. Or the length is wrong, and no record begins at the next offset. In both
 * cases a second scan verifies everything (mover/compact.c).
 */
#include "mover/compact_batch.h"

#include "base/key.h"
#include "base/number.h"
#include "cold/gather.h"
#include "cold/header.h"
#include "mover/private.h"
#include "repair/damage.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEY_ARENA_BYTES (2u << 20)
/* A batch looks up at most this many records, however few bytes their packs take. */
#define SCANNED_MAX (4 * MOVER_BATCH_ITEMS_MAX)

/* Sizes of the batches that compact_batch_gather copies in key order. Each batch ends with a sync,
 * which costs about three disk seeks, so large batches are cheaper. While no other work waits, a
 * batch grows in *parts* of GATHERED_PART_BYTES, up to GATHERED_BYTES_MAX. */
#define GATHERED_PART_BYTES (4u << 20)
#define GATHERED_BYTES_MAX  (64u << 20)

struct compact_batch *compact_batch_open(struct mover *mover)
{
    struct compact_batch *batch = calloc(1, sizeof(*batch));
    if (batch == NULL) {
        return NULL;
    }
    batch->mover = mover;
    batch->moved = malloc(MOVER_BATCH_ITEMS_MAX * sizeof(*batch->moved));
    batch->keys = malloc(KEY_ARENA_BYTES);
    if (batch->moved == NULL || batch->keys == NULL ||
        warm_read_open(mover->tiers->warm, &batch->read) != 0) {
        compact_batch_close(batch);
        return NULL;
    }
    return batch;
}

void compact_batch_close(struct compact_batch *batch)
{
    if (batch == NULL) {
        return;
    }
    warm_read_close(batch->read);
    free(batch->moved);
    free(batch->keys);
    free(batch);
}

/* ---- Preparing: copying the live records ---- */

/* Checks whether a cold record is live: whether its key, or a replaced version that is kept for the
 * history, pointed to it when the batch began. Returns 1 if live, 0 if dead, or a negative error.
 *
 * A dead record of a sealed segment never becomes live again. A live record may die later, so
 * moved_point checks again.
 */
static int item_live(const struct compact_batch *batch, const struct cold_item *item)
{
    const int error = cold_copies_owner_find(batch->read, item);
    if (error == 0) {
        return 1;
    }
    if (error == TIERS_NOT_FOUND) {
        return 0;
    }
    /* If the engine tolerates damage in the index, only postpone the compaction. The segment is
     * intact, and must stay while it is unknown which records are live. */
    if (damage_tolerate(batch->mover->tiers, error)) {
        return TIERS_BUSY;
    }
    return error;
}

static int item_append(struct compact_batch *batch, const struct cold_item *item)
{
    struct compact_moved *moved = &batch->moved[batch->n];
    *moved = (struct compact_moved){.key = batch->keys + batch->keys_used,
                                    .key_len = (uint16_t)item->key_len,
                                    .space = (uint8_t)item->space,
                                    .mod_revision = item->meta.mod_revision,
                                    .from = item->location};
    int error = cold_append_packing(batch->mover->tiers->cold, item, &moved->to);
    if (error) {
        return error;
    }
    memcpy(batch->keys + batch->keys_used, item->key, item->key_len);
    batch->keys_used += item->key_len;
    batch->bytes += cold_share(&item->location, item->value_len);
    batch->n++;
    return 0;
}

static bool batch_full(const struct compact_batch *batch, uint64_t bytes_max)
{
    return batch->n == MOVER_BATCH_ITEMS_MAX || batch->bytes >= bytes_max ||
           batch->keys_used + TIERS_LONG_KEY_BYTES_MAX > KEY_ARENA_BYTES ||
           batch->scanned >= bytes_max || batch->n_scanned == SCANNED_MAX;
}

static void damage_text_keep(struct compact_batch *batch)
{
    snprintf(batch->damage, sizeof(batch->damage), "%s",
             cold_error_text(batch->mover->tiers->cold));
}

/* Reads the next record of the scan, with its value if it is live. Returns 1 for a live record, or
 * a negative error if the lookup fails. Returns 0 if the record is dead or damaged, or the scan has
 * stopped (see batch->scan_status). */
static int record_next(struct compact_batch *batch, struct cold_scan *scan, bool verify,
                       struct cold_item *ret_item)
{
    int status;
    if (verify) {
        status = cold_scan_next(scan, ret_item);
    } else {
        status = cold_scan_peek(scan, ret_item);
    }
    int live = 0;
    if (status == 0) {
        live = item_live(batch, ret_item);
    }
    if (live > 0 && !verify) {
        status = cold_scan_read(scan, ret_item);
    }
    if (status == TIERS_CORRUPT && (!verify || batch->damages++ == 0)) {
        damage_text_keep(batch);
    }
    if (status == TIERS_CORRUPT && verify) {
        status = 0;
    }
    batch->scan_status = status;
    return status == 0 ? live : 0;
}

/* If the disk lacks room for all live records of a segment, only the *tail* of the file is copied
 * and then cut off. Returns whether this record belongs to that tail. Call it for each record in
 * order. The tail begins once enough live bytes were skipped, and at a block boundary, so that the
 * truncated file is a valid segment. It never begins within a pack. */
static bool tail_has(struct compact_tail *tail, const struct cold_item *item, bool is_live)
{
    const uint64_t offset = item->location.offset;
    if (tail->offset == 0 && tail->excess_bytes == 0 && offset % COLD_BLOCK_BYTES == 0 &&
        offset != tail->last_offset) {
        tail->offset = offset;
    }
    tail->last_offset = offset;
    if (is_live) {
        tail->excess_bytes -=
            number_min(cold_share(&item->location, item->value_len), tail->excess_bytes);
    }
    return tail->offset != 0;
}

/* Copies live records from the scan until the batch is full or the scan stops. Returns 0 or an
 * error; batch->copies.step then says which step has failed. */
static int batch_fill(struct compact_batch *batch, struct cold_scan *scan, bool verify,
                      struct compact_tail *tail)
{
    uint64_t begin = cold_scan_bytes_read(scan);
    while (batch->scan_status == 0 && !batch_full(batch, MOVER_BATCH_BYTES_MAX)) {
        struct cold_item item = {0};
        int live = record_next(batch, scan, verify, &item);
        batch->scanned = cold_scan_bytes_read(scan) - begin;
        batch->n_scanned++;
        if (live < 0) {
            return live;
        }
        if (tail != NULL &&
            (batch->scan_status != 0 || batch->damages > 0 || !tail_has(tail, &item, live > 0))) {
            continue;
        }
        if (live == 0) {
            continue;
        }
        int error = item_append(batch, &item);
        if (error == TIERS_BUSY && batch->n > 0) {
            cold_scan_return(scan);
            return 0;
        }
        if (error) {
            batch->copies.step = COLD_COPIES_APPEND;
            return error;
        }
    }
    return 0;
}

/* Copies about GATHERED_PART_BYTES of records from `gather`. Returns TIERS_PENDING if another part
 * may follow, 0 if the batch ends here, or an error.
 *
 * Looks each record up again, because it may have died since it was read. Copying it then could
 * bring back an old value that was erased on request (a purge).
 */
static int part_fill(struct compact_batch *batch, struct cold_gather *gather)
{
    for (uint64_t bytes = 0; bytes < GATHERED_PART_BYTES; cold_gather_advance(gather)) {
        struct cold_item item = {0};
        if (batch->scan_status != 0 || batch_full(batch, GATHERED_BYTES_MAX)) {
            return 0;
        }
        const int status = cold_gather_get(gather, &item);
        batch->scan_status = status == TIERS_STALE ? 0 : status;
        batch->failed_segment = item.location.segment;
        if (status == TIERS_NOT_FOUND) {
            return 0;
        }
        int live = 0;
        if (status == 0) {
            live = item_live(batch, &item);
        }
        if (live < 0) {
            return live;
        }
        if (live > 0) {
            const int error = item_append(batch, &item);
            if (error) {
                batch->copies.step = COLD_COPIES_APPEND;
                return error == TIERS_BUSY && batch->n > 0 ? 0 : error;
            }
        }
        bytes += item.key_len + item.value_len;
    }
    return TIERS_PENDING;
}

/* Whether the batch may grow by another part: no rate limit applies, and no other work waits. Call
 * it between mover_cold_enter and mover_cold_leave. */
static bool part_may_follow(struct mover *mover)
{
    mover_cold_leave(mover);
    const bool may = mover_compact_is_unlimited(mover) && !mover_is_called(mover) &&
                     !mover_flush_due(mover) && !mover_demote_allowed(mover);
    mover_cold_enter(mover);
    return may;
}

static int moved_compare(const void *a, const void *b)
{
    const struct compact_moved *x = a, *y = b;
    if (x->space != y->space) {
        return x->space - y->space;
    }
    return key_compare(x->key, x->key_len, y->key, y->key_len);
}

/* Empties the batch, and opens a snapshot of the index. Returns false if opening fails. Call
 * batch_end in either case. */
static bool batch_begin(struct compact_batch *batch)
{
    batch->n = 0;
    batch->bytes = 0;
    batch->keys_used = 0;
    batch->scanned = 0;
    batch->n_scanned = 0;
    batch->damages = 0;
    batch->scan_status = 0;
    batch->copies.step = COLD_COPIES_LOOK_UP;
    batch->copies.error = warm_read_begin(batch->read);
    cold_hold(batch->mover->tiers->cold, true);
    return batch->copies.error == 0;
}

static void batch_end(struct compact_batch *batch)
{
    /* Sync the copies made so far, even if an error of the scan has ended the batch. */
    cold_copies_sync(&batch->copies, batch->mover->tiers->cold, batch->n > 0);
    cold_hold(batch->mover->tiers->cold, false);
    /* Sort only now that all locations are set. A write transaction needs its keys in ascending
     * order. A key may occur twice: with its current version, and with a kept one. */
    qsort(batch->moved, batch->n, sizeof(*batch->moved), moved_compare);
}

void compact_batch_prepare(struct compact_batch *batch, struct cold_scan *scan, bool verify,
                           struct compact_tail *tail)
{
    if (batch_begin(batch)) {
        batch->copies.error = batch_fill(batch, scan, verify, tail);
        warm_read_end(batch->read);
    }
    batch_end(batch);
}

void compact_batch_gather(struct compact_batch *batch, struct cold_gather *gather)
{
    mover_cold_enter(batch->mover);
    if (batch_begin(batch)) {
        int status = part_fill(batch, gather);
        while (status == TIERS_PENDING && part_may_follow(batch->mover)) {
            status = part_fill(batch, gather);
        }
        batch->copies.error = status == TIERS_PENDING ? 0 : status;
        warm_read_end(batch->read);
    }
    batch_end(batch);
    mover_cold_leave(batch->mover);
}

int compact_batch_take(const struct compact_batch *batch)
{
    static const struct cold_copies_texts texts = {
        .look_up = "records could not be looked up",
        .append = "live records could not be rewritten",
        .sync = "compacted records could not be made durable",
    };
    rate_pay(&batch->mover->compaction.rate, batch->scanned + batch->bytes);
    return mover_copies_take(batch->mover, &batch->copies, &texts) ? 0 : batch->copies.error;
}

/* ---- Pointing the index to the copies ---- */

/* Points the key's item in `space` to the copy, if the item still points to the old record. */
static int moved_point(struct warm_write *write, enum tiers_space space,
                       struct compact_moved *moved)
{
    struct warm_item now;
    int error = warm_write_get(write, space, moved->key, moved->key_len, &now);
    if (error == TIERS_NOT_FOUND) {
        return 0;
    }
    if (error || !now.cold || now.meta.mod_revision != moved->mod_revision ||
        !cold_copies_same_place(&now.location, &moved->from)) {
        return error;
    }
    now.location = moved->to;
    moved->is_pointed = true;
    return warm_put(write, space, moved->key, moved->key_len, &now);
}

/* Points the index to all copies of the batch, in one transaction. That transaction also stores the
 * new sizes of the segments that grew. */
static int pointers_move(const struct compact_batch *batch)
{
    struct mover *mover = batch->mover;
    struct warm_write *write = NULL;
    if (batch->n == 0) {
        return 0;
    }
    int error = warm_write_begin(mover->tiers->warm, &write);
    if (error) {
        return error;
    }
    warm_write_cause_set(write, WARM_CAUSE_COMPACTION);
    for (size_t i = 0; i < batch->n && error == 0; i++) {
        error = moved_point(write, batch->moved[i].space, &batch->moved[i]);
    }
    /* A record that no current key points to may belong to a version that is kept for the history.
     * That includes keys that were overwritten after the scan had found the record. */
    for (size_t i = 0; i < batch->n && error == 0 && warm_kept_changed(write)->n_cold > 0; i++) {
        if (!batch->moved[i].is_pointed) {
            error = moved_point(write, WARM_SPACE_KEPT, &batch->moved[i]);
        }
    }
    mover_merge_follow(mover, batch->moved[batch->n - 1].key, batch->moved[batch->n - 1].key_len);
    return mover_copies_commit(mover, write, error);
}

int compact_batch_point(const struct compact_batch *batch)
{
    const int error = pointers_move(batch);
    if (mover_copies_pointed(batch->mover, error, "compacted records could not be indexed")) {
        engine_count(&batch->mover->tiers->counters.compacted_bytes, batch->bytes);
    }
    return error;
}
