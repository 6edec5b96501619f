/* Background work for compression: training dictionaries, and the sweep that compresses the values
 * already stored in the warm tier (warm/sweep.h). Mover thread only. */
#ifndef TIERS_MOVER_COMPRESS_H
#define TIERS_MOVER_COMPRESS_H

#include <stdint.h>

struct mover;

struct mover_compression {
    uint64_t retry_ms; /* After a failure, the time when the sweep resumes */
};

void mover_compress_open(struct mover *mover);

/* Trains a dictionary for the warm or the cold tier, if there are enough samples. Returns true if
 * it made an attempt, even an unsuccessful one. */
bool mover_dictionary_train(struct mover *mover);

/* Does one step of the sweep, if a step is due. Returns true if a step has succeeded. */
bool mover_sweep_step(struct mover *mover);

#endif
