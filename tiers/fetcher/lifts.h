/* Cold values that the fetcher has read, on their way to the warm tier whatever their heat. */
#ifndef TIERS_FETCHER_LIFTS_H
#define TIERS_FETCHER_LIFTS_H

#include "tiers/tiers.h"

#include <pthread.h>

/* The fetcher reads no more while this much waits. */
#define LIFTS_MAX       8192
#define LIFTS_BYTES_MAX (2u << 20)

struct mover;

struct lifts {
    pthread_mutex_t mutex; /* Guards all but retry_ms. A leaf */
    const struct tiers_record *records[LIFTS_MAX];
    size_t n, bytes;
    size_t
        n_ready; /* The mover may take these first ones, and removes them when it has written them */
    uint64_t retry_ms; /* Mover. It writes nothing before this time */
};

/* `lifts` is all zeros. */
void lifts_open(struct lifts *lifts);
void lifts_close(struct lifts *lifts);

/* Fetcher. Whether `n` more may be added. */
bool lifts_have_room(struct lifts *lifts, size_t n);
/* Fetcher. Whether the mover has finished with all of them. */
bool lifts_are_done(struct lifts *lifts);
/* Fetcher. Takes a reference of its own. The mover gets the record with the next lifts_hand_over. */
void lifts_add(struct lifts *lifts, const struct tiers_record *record);
void lifts_hand_over(struct lifts *lifts);

/* Mover. Writes the values that wait, in one transaction, and wakes the fetcher. Leaves out those that
 * have changed or are warm by now. Returns the number of all. After a failure, which it reports, it drops
 * them and returns 0. */
size_t lifts_promote(struct lifts *lifts, struct mover *mover);

#endif
