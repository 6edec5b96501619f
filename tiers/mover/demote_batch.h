/* The demotion of one batch of keys, in two halves. Preparing: look up, choose, append to the cold
 * tier, sync. Pointing: turn values into pointers in one warm transaction.
 *
 * The halves of two batches may run at the same time. The preparing thread owns the hand and the
 * write path of the cold tier. It keeps them until the next batch is prepared or the demotion ends.
 * The mover thread owns all else.
 *
 * A third batch may be collected ahead, while the disk writes the copies of the last one. So disk
 * and processor both have work.
 */
#ifndef TIERS_MOVER_DEMOTE_BATCH_H
#define TIERS_MOVER_DEMOTE_BATCH_H

#include "cold/cold.h"
#include "mover/controller.h"
#include "mover/copies.h"
#include "warm/warm.h"

struct mover;

/* Goes round the user keys in key order. Belongs to the preparing thread. */
struct demote_hand {
    unsigned char key[TIERS_LONG_KEY_BYTES_MAX];
    size_t key_len; /* 0: at the first key */
    struct controller_histogram histogram;
    struct controller_decision decision; /* The latest one */
};

/* An item under the hand. Its key lies in the batch, and its value in the batch's snapshot. */
struct demote_candidate {
    const void *key;
    size_t key_len;
    struct warm_item item;
    uint64_t room; /* What an inline item frees if it leaves */
    unsigned rank; /* See placer_rank */
    bool kept;     /* It must stay warm, and has no rank */
    bool chosen;
    struct cold_location location;
};

struct demote_batch {
    struct mover *mover;
    struct warm_read *read;
    bool reading;   /* The snapshot is open */
    bool collected; /* Collected ahead, not yet prepared */
    struct demote_hand hand_before;
    uint64_t leaving_bytes; /* That earlier batches will free when their pointers move */
    struct demote_candidate *candidates;
    size_t n;
    unsigned char *keys; /* Of the candidates */
    size_t keys_used;
    uint64_t bytes; /* Of inline values */
    uint64_t room;  /* Bytes of the file that those of them free which are to leave */
    uint64_t chosen_keys;
    uint64_t chosen_bytes;
    uint64_t chosen_room;
    uint64_t can_leave; /* Items that stay, but could leave */
    bool last;          /* The hand has reached the last key */
    struct controller_decision decision;
    struct copies copies;
};

/* NULL: out of memory. */
struct demote_batch *demote_batch_open(struct mover *mover);
/* NULL is ignored. */
void demote_batch_close(struct demote_batch *batch);

/* Prepares the next batch under the hand. Collects its items, unless that was done ahead, and moves
 * the hand behind them. Makes copies of the cold ones durable in the cold tier.
 *
 * `leaving_bytes`: bytes of the warm tier that earlier batches are about to free. `ahead` (may be
 * NULL): the batch to prepare after this one; its items are collected meanwhile. After a failure,
 * see batch->copies. The caller must then call demote_hand_return. */
void demote_batch_prepare(struct demote_batch *batch, struct demote_batch *ahead,
                          uint64_t leaving_bytes);

/* Forgets items that were collected ahead, if there are any: the batch will not be prepared. Mover
 * thread, while nobody prepares. NULL is ignored. */
void demote_batch_drop(struct demote_batch *batch);

/* Turns the chosen values into pointers, unless they have changed since. Mover thread. */
int demote_batch_point(const struct demote_batch *batch);

/* Mover thread, while nobody prepares. Moves the hand to where the batch began, or to the first
 * key. */
void demote_hand_return(const struct demote_batch *batch);
void demote_hand_restart(struct mover *mover);

#endif
