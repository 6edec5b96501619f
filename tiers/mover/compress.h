/* The mover's work for the compression of the warm tier: see warm/sweep.h. Mover thread. */
#ifndef TIERS_MOVER_COMPRESS_H
#define TIERS_MOVER_COMPRESS_H

#include <stdbool.h>
#include <stdint.h>

struct mover;

struct mover_compression {
    uint64_t retry_ms; /* The sweep rests until then */
};

void mover_compress_open(struct mover *mover);

/* Trains a dictionary for the warm or the cold tier, if there are enough samples. True: it has
 * tried. */
bool mover_dictionary_train(struct mover *mover);

/* One step of the sweep, if it is due. True: it has made one. */
bool mover_sweep_step(struct mover *mover);

#endif
