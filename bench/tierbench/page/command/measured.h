/* The charts and tables that the HTML pages of `tierbench run` and `tierbench replay` share. A
 * figure is a measured quantity, such as the read rate. An owner is the JSON object that holds the
 * figures: one policy of `run`, or the whole results of `replay`. */
#ifndef TIERKV_BENCH_TIERBENCH_PAGE_COMMAND_MEASURED_H
#define TIERKV_BENCH_TIERBENCH_PAGE_COMMAND_MEASURED_H

#include "tierbench/base/figure.h"
#include "tierbench/page/html.h"
#include "tierbench/page/number.h"

enum number_unit measured_unit(enum figure_id id);

/* Returns the figure's name with a capital first letter, such as "Hot share". */
struct number measured_name(enum figure_id id);

/* Returns the figure's mean and confidence interval. Results of release 0.1.0 have no intervals, so
 * their figures are derived from the raw counts where possible. */
struct estimate measured_estimate(const json_t *owner, enum figure_id id);

/* Draws charts of the main figures. With several owners, the charts compare the owners. With one
 * owner, they compare the repetitions of its measurement; nothing is written if there was only one.
 * `n` is at most LINES_MAX. */
void measured_comparison(struct page *page, const json_t *const *owners, size_t n);

/* Writes all figures as tables. */
void measured_tables(struct page *page, const json_t *const *owners, size_t n);

/* The latency of one kind of operation ("call"), such as hot reads or writes. */
struct measured_latency {
    const char *group; /* Heading shared by related rows; may be NULL */
    const char *name;
    const char *classes;
    const json_t *quantiles; /* JSON object with "p50_us", "p90_us" and so on */
};

/* Writes a chart and a table of latency quantiles. The chart omits entries without calls. Writes
 * nothing if no entry has calls. */
void measured_latencies(struct page *page, const struct measured_latency *latencies, size_t n,
                        const char *title);

/* Returns how often the measurement was repeated, or 0 if the results do not record it. */
size_t measured_rounds(const json_t *owner);

#endif
