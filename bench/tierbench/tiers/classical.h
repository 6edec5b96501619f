/* Plays a case with an eviction policy in charge of the SSD, and without the engine. Memory and SSD have
 * the engine's room (room.h). They see what the engine sees: a write of each key, then the requests. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_CLASSICAL_H
#define TIERKV_BENCH_TIERBENCH_TIERS_CLASSICAL_H

#include "tierbench/tiers/result.h"

/* Returns 0 or -ENOMEM. Only reads of existing keys count. */
int placement_classical(const struct placement_case *of, const struct placement_row *row,
                        struct placement_figures *ret_figures);

#endif
