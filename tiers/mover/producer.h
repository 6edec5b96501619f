/* A producer thread that makes numbered batches ahead of a consumer thread. It makes them in order,
 * as far as the consumer allows. So neither waits for the other if both are equally fast on
 * average. The producer starts when the first batch is allowed.
 *
 * Only the consumer calls these functions; `make` runs on the producer. The consumer sees the
 * results of a batch after producer_await, and everything after producer_stop.
 */
#ifndef TIERS_MOVER_PRODUCER_H
#define TIERS_MOVER_PRODUCER_H

#include "base/thread.h"

/* Callback that makes batch `n`. Returns false if no further batch can follow. */
typedef bool (*producer_make)(void *context, unsigned n);

struct producer {
    producer_make make;
    void *context;
    struct thread thread; /* The thread's mutex guards the fields below */
    unsigned n_allowed;
    unsigned n_made;
    bool ended;
};

/* Initializes the producer, without starting its thread. The caller has already made the first
 * `n_made` batches. */
void producer_init(struct producer *producer, producer_make make, void *context, unsigned n_made);
/* Lets the producer make the batches numbered below `n`. If the thread cannot start, none are made.
 */
void producer_allow(struct producer *producer, unsigned n);
/* Waits until batch `n` is made. Returns false if that batch was not allowed, or the producer has
 * ended before it. */
bool producer_await(struct producer *producer, unsigned n);
/* Waits for the current batch, and ends the thread. Returns the number of batches made. */
unsigned producer_stop(struct producer *producer);

#endif
