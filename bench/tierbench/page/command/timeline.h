/* Draws the three tiers' shares of the reads, or their sizes, over time as stacked areas. Each
 * series of samples gets its own chart. */
#ifndef TIERKV_BENCH_TIERBENCH_PAGE_COMMAND_TIMELINE_H
#define TIERKV_BENCH_TIERBENCH_PAGE_COMMAND_TIMELINE_H

#include "tierbench/page/html.h"

#include <jansson.h>

enum timeline_kind { TIMELINE_SHARES, TIMELINE_BYTES };

/* Draws a chart for each of the `n` JSON objects in `owners`. Each has the field "series", and may
 * have "policy". A series of only zeros gets no chart. */
void timeline_figure(struct page *page, const json_t *const *owners, size_t n,
                     enum timeline_kind kind);

#endif
