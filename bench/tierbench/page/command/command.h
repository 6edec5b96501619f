/* Functions that write the command-specific part of the HTML report: facts, figures and tables.
 * Each function omits the parts for which the results have no data. */
#ifndef TIERKV_BENCH_TIERBENCH_PAGE_COMMAND_COMMAND_H
#define TIERKV_BENCH_TIERBENCH_PAGE_COMMAND_COMMAND_H

#include "tierbench/page/html.h"

#include <jansson.h>

void page_of_simulate(struct page *page, const json_t *results);

void page_of_tiers(struct page *page, const json_t *results);

void page_of_run(struct page *page, const json_t *results);

void page_of_replay(struct page *page, const json_t *results);

void page_of_compare(struct page *page, const json_t *results);

#endif
