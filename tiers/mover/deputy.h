/* The deputy: a thread that flushes while the mover waits for a cold disk that hangs. */
#ifndef TIERS_MOVER_DEPUTY_H
#define TIERS_MOVER_DEPUTY_H

#include "base/thread.h"

#include <stdbool.h>
#include <stdint.h>

struct cold_scan;
struct mover;
struct producer;

struct mover_deputy {
    /* Whoever holds it may flush and write to the warm tier. The mover's thread holds it all the time,
     * except while it may wait for the cold disk. */
    pthread_mutex_t turn;
    bool takes_turns; /* The mover's thread runs. Only for the mover */

    struct thread thread;
};

/* The mover calls these around everything that may wait for the cold disk. In between it must not use
 * the dirty records or a write transaction, and the warm tier may change. */
void mover_cold_enter(struct mover *mover);
void mover_cold_leave(struct mover *mover);

/* The functions of cold.h and producer.h, between the two. */
int mover_scan_open(struct mover *mover, uint64_t id, struct cold_scan **ret_scan);
void mover_scan_close(struct mover *mover, struct cold_scan *scan);
bool mover_producer_await(struct mover *mover, struct producer *producer, unsigned n);
unsigned mover_producer_stop(struct mover *mover, struct producer *producer);

#endif
