/* The middle of the page for each command: its facts, figures and tables. Each function leaves out
 * what the results lack. */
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
