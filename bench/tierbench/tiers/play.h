/* Plays a trace through the real engine, on one thread and under a virtual clock. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_PLAY_H
#define TIERKV_BENCH_TIERBENCH_TIERS_PLAY_H

#include "tierbench/tiers/result.h"

/* Writes all keys to a new engine in the empty folder `dir`, and replays the requests. `of` has the
 * trace and the tier sizes, and `row` the policies. *steps shows the progress: keys written plus
 * requests replayed. No other engine may work in the process. Returns 0, or -1 after a message on
 * stderr. */
int placement_play(const struct placement_case *of, const struct placement_row *row,
                   const char *dir, _Atomic uint64_t *steps, struct placement_figures *ret_figures);

#endif
