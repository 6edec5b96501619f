/* The chart of `tierbench tiers`: a stacked bar for each measured policy, with each tier's share of
 * the reads. If several SSD sizes were measured, the chart has curves of the cold reads by SSD size
 * instead. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_PLOT_H
#define TIERKV_BENCH_TIERBENCH_TIERS_PLOT_H

#include <jansson.h>

/* Draws the result of placement_json() into `path`. Returns 0, or -1 after a message on stderr. */
int placement_plot(const json_t *results, const char *path);

#endif
