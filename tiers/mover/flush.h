/* Flushing: makes dirty generations durable in the warm tier. Mover thread. */
#ifndef TIERS_MOVER_FLUSH_H
#define TIERS_MOVER_FLUSH_H

#include <stdbool.h>
#include <stdint.h>

struct mover;

struct mover_flushes {
    uint64_t last_ms;  /* Time of the last one */
    uint64_t retry_ms; /* None before this time, unless a caller asks */
};

void mover_flush_open(struct mover *mover);
bool mover_flush_due(struct mover *mover);
/* `force`: flushes everything, even after a recent failure. */
int mover_flush_run(struct mover *mover, bool force);

#endif
