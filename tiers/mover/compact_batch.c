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
#include "cold/header.h"
#include "damage.h"
#include "mover/private.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEY_ARENA_BYTES (2u << 20)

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
    int error = cold_append(batch->mover->tiers->cold, item->space, item->key, item->key_len,
                            &item->meta, item->value, item->value_len, &moved->to);
    if (error) {
        return error;
    }
    memcpy(batch->keys + batch->keys_used, item->key, item->key_len);
    batch->keys_used += item->key_len;
    batch->bytes += item->location.bytes;
    batch->n++;
    return 0;
}

static bool batch_full(const struct compact_batch *batch, uint64_t scanned)
{
    return batch->n == MOVER_BATCH_ITEMS_MAX || batch->bytes >= MOVER_BATCH_BYTES_MAX ||
           batch->keys_used + TIERS_LONG_KEY_BYTES_MAX > KEY_ARENA_BYTES ||
           scanned >= MOVER_BATCH_BYTES_MAX;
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
    while (batch->scan_status == 0 && !batch_full(batch, batch->scanned)) {
        struct cold_item item;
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

static int moved_compare(const void *a, const void *b)
{
    const struct compact_moved *x = a, *y = b;
    if (x->space != y->space) {
        return x->space - y->space;
    }
    return key_compare(x->key, x->key_len, y->key, y->key_len);
}

void compact_batch_prepare(struct compact_batch *batch, struct cold_scan *scan, bool verify,
                           struct compact_tail *tail)
{
    batch->n = 0;
    batch->bytes = 0;
    batch->keys_used = 0;
    batch->scanned = 0;
    batch->damages = 0;
    batch->scan_status = 0;
    batch->copies.step = COPIES_LOOK_UP;
    batch->copies.error = warm_read_begin(batch->read);
    if (batch->copies.error == 0) {
        batch->copies.error = batch_fill(batch, scan, verify, tail);
        warm_read_end(batch->read);
    }
    /* A transaction takes its keys in order. A key has one live record, and may have a kept one. */
    qsort(batch->moved, batch->n, sizeof(*batch->moved), moved_compare);
    /* The records found so far are saved, whatever has stopped the scan. */
    copies_sync(&batch->copies, batch->mover->tiers->cold, batch->n > 0);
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
int compact_batch_point(const struct compact_batch *batch)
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
