/* A queue of cold values that the fetcher thread has read. The mover thread writes them to the warm
 * tier, without asking the placement policy. */
#ifndef TIERS_FETCHER_LIFTS_H
#define TIERS_FETCHER_LIFTS_H

#include "tiers/tiers.h"

#include <pthread.h>

/* Limits of the queue, in records and in bytes. The fetcher stops reading while either is reached.
 */
#define LIFTS_MAX       8192
#define LIFTS_BYTES_MAX (2u << 20)

struct mover;

struct lifts {
    /* Guards all fields but retry_ms. No other lock is taken while it is held. */
    pthread_mutex_t mutex;
    const struct tiers_record *records[LIFTS_MAX];
    size_t n, bytes;
    /* Number of records at the front that were handed over. The mover writes them, and then removes
     * them. */
    size_t n_ready;
    uint64_t retry_ms; /* Earliest time for a write after a failure. Mover thread only */
};

/* Initializes a queue, which the caller must have zeroed. */
void lifts_open(struct lifts *lifts);
void lifts_close(struct lifts *lifts);

/* Whether `n` more records may be added. Fetcher thread only. */
bool lifts_have_room(struct lifts *lifts, size_t n);
/* Whether the queue is empty: the mover has finished with all records. Fetcher thread only. */
bool lifts_are_done(struct lifts *lifts);
/* Appends a record, and retains it. The mover sees the record only after the next lifts_hand_over.
 * Fetcher thread only. */
void lifts_add(struct lifts *lifts, const struct tiers_record *record);
void lifts_hand_over(struct lifts *lifts);

/* Writes the handed-over values in one transaction, and wakes the fetcher. Skips values that have
 * changed or are already warm. Returns the number of records removed from the queue, including
 * skipped ones. On a failure it reports the error, drops the records and returns 0. Mover thread
 * only. */
size_t lifts_promote(struct lifts *lifts, struct mover *mover);

#endif
