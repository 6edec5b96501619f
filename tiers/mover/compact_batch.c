/* Compaction of one batch: see compact_batch.h.
 *
 * Most records of a segment are dead when its turn comes. So the batch first looks the key up, with
 * the unverified fields of the header. It verifies and decodes only live records.
 *
 * A wrong header has one of two effects. A live record seems dead, and its segment still has live
 * bytes at the end. Or the length is wrong, and no record begins at the next place. In both cases a
 * second scan verifies everything (mover/compact.c).
 */
#include "mover/compact_batch.h"

#include "base/key.h"
#include "cold/gather.h"
#include "cold/header.h"
#include "damage.h"
#include "mover/private.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEY_ARENA_BYTES (2u << 20)

/* A sync costs about three seeks. So a batch of gathered records grows part by part while no other work waits. */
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
    if (batch->read != NULL) {
        warm_read_close(batch->read);
    }
    free(batch->moved);
    free(batch->keys);
    free(batch);
}

/* ---- Preparing ---- */

/* 1: the item's key, or its kept version, pointed to it when the batch began. 0: it is dead. A dead record of a sealed
 * segment never becomes live again. If a live one has died since, its pointer shows that when it is
 * to move. */
static int item_live(const struct compact_batch *batch, const struct cold_item *item)
{
    const int error = copies_owner_find(batch->read, item);
    /* The segment is sound, and stays as long as the index cannot tell. */
    return error == 0                                  ? 1
           : error == TIERS_NOT_FOUND                  ? 0
           : damage_endure(batch->mover->tiers, error) ? TIERS_BUSY
                                                       : error;
}

static int item_append(struct compact_batch *batch, const struct cold_item *item)
{
    struct compact_moved *moved = &batch->moved[batch->n];
    *moved = (struct compact_moved){.key = batch->keys + batch->keys_used,
                                    .key_len = (uint16_t)item->key_len,
                                    .space = (uint8_t)item->space,
                                    .mod_revision = item->meta.mod_revision,
                                    .from = item->location};
    int error =
        cold_append_frame(batch->mover->tiers->cold, item->space, item->key, item->key_len,
                          &item->meta, item->value, item->value_len, &item->frame, &moved->to);
    if (error) {
        return error;
    }
    memcpy(batch->keys + batch->keys_used, item->key, item->key_len);
    batch->keys_used += item->key_len;
    batch->bytes += item->location.bytes;
    batch->n++;
    return 0;
}

static bool batch_full(const struct compact_batch *batch, uint64_t bytes_max)
{
    return batch->n == MOVER_BATCH_ITEMS_MAX || batch->bytes >= bytes_max ||
           batch->keys_used + TIERS_LONG_KEY_BYTES_MAX > KEY_ARENA_BYTES ||
           batch->scanned >= bytes_max;
}

static void damage_text_keep(struct compact_batch *batch)
{
    snprintf(batch->damage, sizeof(batch->damage), "%s",
             cold_error_text(batch->mover->tiers->cold));
}

/* Returns the next record, with its value if it is live. 1: live. 0: dead, damaged, or the scan has
 * ended or failed (see batch->scan_status). Below 0: the look-up has failed. */
static int record_next(struct compact_batch *batch, struct cold_scan *scan, bool verify,
                       struct cold_item *ret_item)
{
    int status = verify ? cold_scan_next(scan, ret_item) : cold_scan_peek(scan, ret_item);
    int live = status == 0 ? item_live(batch, ret_item) : 0;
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

/* Whether the record belongs to the tail. That begins with a block, so that the rest is a whole segment. */
static bool tail_has(struct compact_tail *tail, const struct cold_location *location, bool is_live)
{
    if (tail->offset == 0 && tail->excess_bytes == 0 && location->offset % COLD_BLOCK_BYTES == 0) {
        tail->offset = location->offset;
    }
    if (is_live) {
        tail->excess_bytes -=
            location->bytes < tail->excess_bytes ? location->bytes : tail->excess_bytes;
    }
    return tail->offset != 0;
}

/* Returns 0, or the failure of batch->copies.step. */
static int batch_fill(struct compact_batch *batch, struct cold_scan *scan, bool verify,
                      struct compact_tail *tail)
{
    uint64_t begin = cold_scan_bytes_read(scan);
    while (batch->scan_status == 0 && !batch_full(batch, MOVER_BATCH_BYTES_MAX)) {
        struct cold_item item = {0};
        int live = record_next(batch, scan, verify, &item);
        batch->scanned = cold_scan_bytes_read(scan) - begin;
        if (live < 0) {
            return live;
        }
        if (tail != NULL && (batch->scan_status != 0 || batch->damages > 0 ||
                             !tail_has(tail, &item.location, live > 0))) {
            continue;
        }
        int error = live > 0 ? item_append(batch, &item) : 0;
        if (error == TIERS_BUSY && batch->n > 0) {
            cold_scan_return(scan);
            return 0;
        }
        if (error) {
            batch->copies.step = COPIES_APPEND;
            return error;
        }
    }
    return 0;
}

/* As batch_fill, for one part. TIERS_PENDING: another one may follow. A record may have died since it was gathered.
 * It must not be copied then: a purge may have passed. */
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
        const int live = status == 0 ? item_live(batch, &item) : 0;
        if (live < 0 || status == TIERS_NOT_FOUND) {
            return live;
        }
        const int error = live > 0 ? item_append(batch, &item) : 0;
        if (error) {
            batch->copies.step = COPIES_APPEND;
            return error == TIERS_BUSY && batch->n > 0 ? 0 : error;
        }
        bytes += item.key_len + item.value_len;
    }
    return TIERS_PENDING;
}

/* Call it between mover_cold_enter and mover_cold_leave. */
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

/* False: there is no snapshot. */
static bool batch_begin(struct compact_batch *batch)
{
    batch->n = 0;
    batch->bytes = 0;
    batch->keys_used = 0;
    batch->scanned = 0;
    batch->damages = 0;
    batch->scan_status = 0;
    batch->copies.step = COPIES_LOOK_UP;
    batch->copies.error = warm_read_begin(batch->read);
    cold_hold(batch->mover->tiers->cold, true);
    return batch->copies.error == 0;
}

static void batch_end(struct compact_batch *batch)
{
    /* A transaction takes its keys in order. A key has one live record, and may have a kept one. */
    qsort(batch->moved, batch->n, sizeof(*batch->moved), moved_compare);
    /* The records found so far are saved, whatever has stopped the scan. */
    copies_sync(&batch->copies, batch->mover->tiers->cold, batch->n > 0);
    cold_hold(batch->mover->tiers->cold, false);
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
        while (status == TIERS_PENDING) {
            status = part_may_follow(batch->mover) ? part_fill(batch, gather) : 0;
        }
        batch->copies.error = status;
        warm_read_end(batch->read);
    }
    batch_end(batch);
    mover_cold_leave(batch->mover);
}

int compact_batch_take(const struct compact_batch *batch)
{
    static const struct copies_texts texts = {
        .look_up = "records could not be looked up",
        .append = "live records could not be rewritten",
        .sync = "compacted records could not be made durable",
    };
    rate_pay(&batch->mover->compaction.rate, batch->scanned + batch->bytes);
    return mover_copies_take(batch->mover, &batch->copies, &texts) ? 0 : batch->copies.error;
}

/* ---- Pointing ---- */

/* Moves one pointer of that space, if it still leads to the old record. */
static int moved_point(struct warm_write *write, enum tiers_space space,
                       struct compact_moved *moved)
{
    struct warm_item now;
    int error = warm_write_get(write, space, moved->key, moved->key_len, &now);
    if (error == TIERS_NOT_FOUND) {
        return 0;
    }
    if (error || !now.cold || now.meta.mod_revision != moved->mod_revision ||
        !copies_same_place(&now.location, &moved->from)) {
        return error;
    }
    now.location = moved->to;
    moved->is_pointed = true;
    return warm_put(write, space, moved->key, moved->key_len, &now);
}

/* The transaction also has the rows of the segments that grew. */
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
    /* Also if the key was replaced after the scan had found the record. */
    for (size_t i = 0; i < batch->n && error == 0 && warm_kept_changed(write)->n_cold > 0; i++) {
        error =
            batch->moved[i].is_pointed ? 0 : moved_point(write, WARM_SPACE_KEPT, &batch->moved[i]);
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
