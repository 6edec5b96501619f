/* Flushing: makes dirty records durable in the warm tier, one *generation* at a time. A generation
 * holds the records of consecutive log entries. Mover thread only. */
#ifndef TIERS_MOVER_FLUSH_H
#define TIERS_MOVER_FLUSH_H

#include <stdint.h>

struct mover;

struct mover_flushes {
    uint64_t last_ms;  /* Time of the last successful flush */
    uint64_t retry_ms; /* After a failure, the earliest time for an automatic flush */
};

void mover_flush_open(struct mover *mover);
bool mover_flush_due(struct mover *mover);
/* Flushes the oldest generation, or with `force` all changes applied so far. Ignores the pause
 * after a failure. Returns 0 or the error. */
[[nodiscard]] int mover_flush_run(struct mover *mover, bool force);

#endif
