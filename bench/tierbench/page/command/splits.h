/* Draws cost against read latency in the HTML report of `tierbench run`. Each point is a "split":
 * one choice of sizes for memory, SSD and disk. */
#ifndef TIERKV_BENCH_TIERBENCH_PAGE_COMMAND_SPLITS_H
#define TIERKV_BENCH_TIERBENCH_PAGE_COMMAND_SPLITS_H

#include "tierbench/page/html.h"

#include <jansson.h>

/* Draws a chart for each of the `n` policies that has the JSON field "splits". For the other
 * policies, writes why the splits are unknown. */
void splits_figure(struct page *page, const json_t *const *policies, size_t n);

#endif
