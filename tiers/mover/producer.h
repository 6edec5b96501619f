/* A thread that makes numbered batches ahead of the thread that takes them. It makes them in order,
 * as far as the taking thread allows. So neither waits for the other if both are equally fast on
 * average. The thread starts when the first batch is allowed.
 *
 * All functions belong to the taking thread; `make` runs on the other. The taking thread sees the
 * results of a batch after producer_await, and everything after producer_stop.
 */
#ifndef TIERS_MOVER_PRODUCER_H
#define TIERS_MOVER_PRODUCER_H

#include "base/thread.h"

#include <stdbool.h>

/* Makes batch `n`. False: there are no more. */
typedef bool (*producer_make)(void *context, unsigned n);

struct producer {
    producer_make make;
    void *context;
    struct thread thread; /* Its lock guards the rest */
    unsigned n_allowed;
    unsigned n_made;
    bool ended;
};

/* The batches below `n_made` exist already. */
void producer_init(struct producer *producer, producer_make make, void *context, unsigned n_made);
/* Allows the batches below `n`. If the thread cannot start, none are made. */
void producer_allow(struct producer *producer, unsigned n);
/* Waits until batch `n` is made. False: it will not be made, unless more batches are allowed. */
bool producer_await(struct producer *producer, unsigned n);
/* Waits for the current batch, and ends the thread. Returns the number of batches made. */
unsigned producer_stop(struct producer *producer);

#endif
