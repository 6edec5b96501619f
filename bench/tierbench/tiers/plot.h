/* The chart of `tierbench tiers`: a bar for each row, divided by the tiers that answered its reads.
 * With several sizes of the SSD, it has curves of the cold reads over that size. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_PLOT_H
#define TIERKV_BENCH_TIERBENCH_TIERS_PLOT_H

#include <jansson.h>

/* Draws the result of placement_json() into `path`. Returns 0, or -1 after a message on stderr. */
int placement_plot(const json_t *results, const char *path);

#endif
