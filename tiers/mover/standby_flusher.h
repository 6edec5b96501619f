/* The standby: a thread that flushes while the mover waits for a cold disk that hangs. */
#ifndef TIERS_MOVER_STANDBY_FLUSHER_H
#define TIERS_MOVER_STANDBY_FLUSHER_H

#include "base/thread.h"

#include <stdint.h>

struct cold_scan;
struct mover;
struct producer;

struct mover_standby {
    /* Only the holder of this mutex may flush or write to the warm tier. The mover thread always
     * holds it, except during calls that may block on the cold disk. */
    pthread_mutex_t turn;
    bool takes_turns; /* The mover thread runs, and uses `turn`. Only the mover reads this */

    struct thread thread;
};

/* mover_cold_enter releases the mutex `turn`, and mover_cold_leave takes it again. The mover thread
 * calls them around everything that may block on the cold disk. In between, the standby may flush
 * and so change the warm tier. So the mover must not use the unflushed records or a write
 * transaction then. */
void mover_cold_enter(struct mover *mover);
void mover_cold_leave(struct mover *mover);

/* Wrappers that call the matching function of cold.h or producer.h between mover_cold_enter and
 * mover_cold_leave. */
[[nodiscard]] int mover_scan_open(struct mover *mover, uint64_t id, struct cold_scan **ret_scan);
void mover_scan_close(struct mover *mover, struct cold_scan *scan);
bool mover_producer_await(struct mover *mover, struct producer *producer, unsigned n);
unsigned mover_producer_stop(struct mover *mover, struct producer *producer);

#endif
