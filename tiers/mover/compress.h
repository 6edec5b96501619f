/* Background work for compression: training dictionaries, and the sweep that compresses the values
 * already stored in the warm tier (warm/sweep.h). Mover thread only. */
#ifndef TIERS_MOVER_COMPRESS_H
#define TIERS_MOVER_COMPRESS_H

#include <stdint.h>

struct mover;

struct mover_compression {
    uint64_t retry_ms; /* After a failure, the time when the sweep resumes */
    uint64_t purged;   /* The serial of the last purge that has dropped the samples */
};

void mover_compress_open(struct mover *mover);

/* Trains a dictionary for the warm or the cold tier if there are enough samples, or adds the shared
 * one. Returns true if it has done some work. */
bool mover_dictionary_step(struct mover *mover);

/* Does one step of the sweep, if a step is due. Returns true if a step has succeeded. */
bool mover_sweep_step(struct mover *mover);

#endif
