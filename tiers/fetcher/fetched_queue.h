/* A queue of cold values that the fetcher thread has read. The mover, the engine's thread for
 * background writes, stores them in the warm tier, without asking the placement policy. */
#ifndef TIERS_FETCHER_FETCHED_QUEUE_H
#define TIERS_FETCHER_FETCHED_QUEUE_H

#include "tiers/tiers.h"

#include <pthread.h>

/* Limits of the queue, in records and in bytes. The fetcher stops reading while either is reached.
 */
#define FETCHED_QUEUE_MAX       8192
#define FETCHED_QUEUE_BYTES_MAX (2u << 20)

struct mover;

struct fetched_queue {
    /* Guards all fields but retry_ms. No other lock is taken while it is held. */
    pthread_mutex_t mutex;
    const struct tiers_record *records[FETCHED_QUEUE_MAX];
    size_t n, bytes;
    /* Number of records at the front that fetched_queue_hand_over has made visible to the mover.
     * The mover writes these records, and then removes them. */
    size_t n_ready;
    uint64_t retry_ms; /* Earliest time for a write after a failure. Mover thread only */
};

/* Initializes a queue, which the caller must have zeroed. */
void fetched_queue_open(struct fetched_queue *queue);
void fetched_queue_close(struct fetched_queue *queue);

/* Whether `n` more records may be added. Fetcher thread only. */
bool fetched_queue_have_room(struct fetched_queue *queue, size_t n);
/* Whether the queue is empty: the mover has finished with all records. Fetcher thread only. */
bool fetched_queue_are_done(struct fetched_queue *queue);
/* Appends a record, and retains it. The mover sees the record only after the next
 * fetched_queue_hand_over. Fetcher thread only. */
void fetched_queue_add(struct fetched_queue *queue, const struct tiers_record *record);
void fetched_queue_hand_over(struct fetched_queue *queue);

/* Writes the handed-over values in one transaction, and wakes the fetcher. Skips values that have
 * changed or are already warm. Returns the number of records removed from the queue, including
 * skipped ones. On a failure it reports the error, drops the records and returns 0. Mover thread
 * only. */
size_t fetched_queue_promote(struct fetched_queue *queue, struct mover *mover);

#endif
