/* Demotes one batch of values, in two halves. *Preparing* collects the next keys, chooses the
 * values to demote, appends them to the cold tier, and syncs. *Pointing* replaces these values by
 * pointers, in one transaction of the index.
 *
 * One batch may be prepared while another is pointed. The preparing thread owns struct demote_hand
 * and the write path of the cold tier. It keeps them until the next batch is prepared or the
 * demotion ends. The mover thread owns all else.
 *
 * The keys of a third batch may be collected ahead, while the disk writes the copies of the
 * previous batch. So disk and processor both have work.
 */
#ifndef TIERS_MOVER_DEMOTE_BATCH_H
#define TIERS_MOVER_DEMOTE_BATCH_H

#include "cold/cold.h"
#include "mover/cold_copies.h"
#include "mover/controller.h"
#include "warm/warm.h"

struct mover;

/* The *hand*: a cursor that cycles through the user keys in key order, like the hand of a clock.
 * Belongs to the preparing thread. */
struct demote_hand {
    unsigned char key[TIERS_LONG_KEY_BYTES_MAX];
    size_t key_len; /* Length of `key`, the last key visited; 0 before the first key */
    struct controller_histogram histogram;
    /* The latest result of controller_decide: the highest rank to demote, and the size limits for a
     * batch. */
    struct controller_decision decision;
};

/* An item with a warm value, which the batch may demote. `key` points into demote_batch.keys, and the
 * value into the batch's snapshot. */
struct demote_candidate {
    const void *key;
    size_t key_len;
    struct warm_item item;
    uint64_t room; /* Bytes of the warm tier that demoting the value would free */
    /* The value's priority for staying in the warm tier. The lowest ranks are demoted first. */
    unsigned rank;
    /* The key has a prefix whose values are configured to stay warm. `rank` is then not set. */
    bool kept;
    bool chosen;
    struct cold_location location;
};

struct demote_batch {
    struct mover *mover;
    struct warm_read *read;
    bool collected; /* The candidates were collected ahead, but the batch is not prepared yet */
    struct demote_hand hand_before;
    uint64_t leaving_bytes; /* Space in the warm tier that earlier batches are about to free */
    struct demote_candidate *candidates;
    size_t n;
    unsigned char *keys; /* Storage for the keys of the candidates */
    size_t keys_used;
    size_t n_visited; /* Keys that were looked at: the candidates, and those with cold values */
    /* The last key that the batch covers, or the hand's key while it covers none. */
    unsigned char end_key[TIERS_LONG_KEY_BYTES_MAX];
    size_t end_key_len;
    uint64_t bytes; /* Total size of the candidates' values */
    uint64_t room;  /* Sum of `room` over the candidates that qualify for demotion */
    uint64_t chosen_keys;
    uint64_t chosen_bytes;
    uint64_t chosen_room;
    uint64_t pinned_bytes; /* Stored size of the movable values that keep_warm holds back */
    uint64_t can_leave;    /* Movable values that stay because of their rank or small size */
    bool last;             /* The hand has reached the last key */
    struct controller_decision decision;
    struct cold_copies copies;
};

/* Allocates a reusable batch. Returns NULL on failure. */
struct demote_batch *demote_batch_open(struct mover *mover);
/* Frees `batch`, which may be NULL. */
void demote_batch_close(struct demote_batch *batch);

/* Prepares the next batch. Collects its items, unless that was done ahead, and advances the hand
 * past them. Copies the lowest-ranked values to the cold tier, and syncs.
 *
 * `leaving_bytes` is the space in the warm tier that earlier batches are about to free. `ahead` is
 * the batch to prepare next, or NULL; its items are collected meanwhile. A failure is stored in
 * batch->copies. The caller must then call demote_hand_return.
 */
void demote_batch_prepare(struct demote_batch *batch, struct demote_batch *ahead,
                          uint64_t leaving_bytes);

/* Discards any items that were collected ahead, for a batch that will not be prepared. `batch` may
 * be NULL. No other thread may be preparing a batch. */
void demote_batch_drop(struct demote_batch *batch);

/* Turns the chosen values into pointers, unless they have changed since. Mover thread. */
[[nodiscard]] int demote_batch_point(const struct demote_batch *batch);

/* demote_hand_return moves the hand back to the start of `batch`, and demote_hand_restart to the
 * first key. Mover thread only, while no batch is being prepared. */
void demote_hand_return(const struct demote_batch *batch);
void demote_hand_restart(struct mover *mover);

#endif
