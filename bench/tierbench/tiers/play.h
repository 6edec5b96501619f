/* Plays a trace through the real engine, on one thread and under a virtual clock. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_PLAY_H
#define TIERKV_BENCH_TIERBENCH_TIERS_PLAY_H

#include "tierbench/tiers/result.h"

/* Writes all keys to a new engine, plays the requests, and fills in the row, which has its name.
 * Removes the data. Returns 0, or -1 after a message on stderr or a signal (base/ending.h). */
int placement_play(const struct placement_options *options, struct source *source,
                   struct placement_row *row);

#endif
