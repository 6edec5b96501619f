/* What the pages of run and replay share. An "owner" of figures is a policy of run, or all results
 * of replay. */
#ifndef TIERKV_BENCH_TIERBENCH_PAGE_COMMAND_MEASURED_H
#define TIERKV_BENCH_TIERBENCH_PAGE_COMMAND_MEASURED_H

#include "tierbench/base/figure.h"
#include "tierbench/page/html.h"
#include "tierbench/page/number.h"

enum number_unit measured_unit(enum figure_id id);

/* Returns "Hot share". */
struct number measured_name(enum figure_id id);

/* Results of release 0.1.0 have no intervals: then it calculates the figure if it can. */
struct estimate measured_estimate(const json_t *owner, enum figure_id id);

/* Draws the main figures side by side: of several owners, or of the rounds of one. Writes nothing
 * for one owner with one round. `n` is at most LINES_MAX. */
void measured_comparison(struct page *page, const json_t *const *owners, size_t n);

/* Writes all figures as tables. */
void measured_tables(struct page *page, const json_t *const *owners, size_t n);

/* The latency of one kind of call. */
struct measured_latency {
    const char *group; /* May be NULL */
    const char *name;
    const char *classes;
    const json_t *quantiles; /* "p50_us" and so on */
};

/* Leaves out those without calls, and the whole figure if none is left. */
void measured_latencies(struct page *page, const struct measured_latency *latencies, size_t n,
                        const char *title);

/* Returns 0 if the results do not tell. */
size_t measured_rounds(const json_t *owner);

#endif
