/* The names and units of tierbench's figures, and whether higher or lower is better. A figure is a
 * measured quantity, such as the miss ratio. A round is one repetition of a measurement, and gives
 * one value of each figure. Any thread. */
#ifndef TIERKV_BENCH_TIERBENCH_BASE_FIGURE_H
#define TIERKV_BENCH_TIERBENCH_BASE_FIGURE_H

#include "tierbench/base/statistics.h"

#include <jansson.h>
#include <stdio.h>

/* All figures, the most important first: X(name in JSON and CSV, label, unit, better direction). */
#define FIGURES(X)                                                                                 \
    X(miss_ratio, "miss ratio", SHARE, LOWER)                                                      \
    X(byte_miss_ratio, "byte miss ratio", SHARE, LOWER)                                            \
    X(share_hot, "hot share", SHARE, HIGHER)                                                       \
    X(share_warm, "warm share", SHARE, NEITHER)                                                    \
    X(share_cold, "cold share", SHARE, LOWER)                                                      \
    X(reads_per_second, "read rate", RATE, HIGHER)                                                 \
    X(writes_per_second, "write rate", RATE, HIGHER)                                               \
    X(read_mean_us, "mean read latency", MEAN_US, LOWER)                                           \
    X(read_p50_us, "read p50", QUANTILE_US, LOWER)                                                 \
    X(read_p99_us, "read p99", QUANTILE_US, LOWER)                                                 \
    X(write_p50_us, "write p50", QUANTILE_US, LOWER)                                               \
    X(write_p99_us, "write p99", QUANTILE_US, LOWER)                                               \
    X(write_amplification, "write amplification", NUMBER, LOWER)                                   \
    X(warm_written_bytes, "written to the SSD", BYTES, LOWER)                                      \
    X(cold_written_bytes, "written to the HDD", BYTES, LOWER)                                      \
    X(cost, "cost", NUMBER, LOWER)

enum figure_id {
#define X(name, words, unit, better) FIGURE_##name,
    FIGURES(X)
#undef X
        FIGURES_N
};

enum figure_unit { UNIT_SHARE, UNIT_RATE, UNIT_MEAN_US, UNIT_QUANTILE_US, UNIT_NUMBER, UNIT_BYTES };
enum figure_better { BETTER_LOWER, BETTER_HIGHER, BETTER_NEITHER };

struct figure {
    const char *name;
    const char *words;
    enum figure_unit unit;
    enum figure_better better;
};

extern const struct figure figures[FIGURES_N];

/* The values of one figure, one for each round. `n` is 0 if the figure was not measured. */
struct figure_values {
    size_t n;
    double values[STATISTICS_ROUNDS_MAX];
};

void figure_add(struct figure_values *values, double value);

/* Returns the mean and its confidence interval, clamped to the figure's valid range. Needs at least
 * one round. */
struct interval figure_interval(enum figure_id id, const struct figure_values *values);

/* Compares two measurements of a figure, each with its rounds, by statistics_compare_among(). A
 * quantile comes from a histogram, so the interval of its difference is widened by the width of a
 * bucket. */
enum verdict figure_compare(enum figure_id id, const struct figure_values *a,
                            const struct figure_values *b, bool paired, size_t n_comparisons,
                            struct interval *ret_difference);

struct figure_text {
    char text[128];
};

/* Formats a value with its unit: "62.57 %". */
struct figure_text figure_text(enum figure_id id, double value);

/* Formats a mean with its interval: "62.57 % (62.10 to 63.04)". An interval of width 0 is omitted.
 */
struct figure_text figure_text_interval(enum figure_id id, struct interval interval);

/* Formats a difference with its interval: "1.04 points (0.91 to 1.17)". */
struct figure_text figure_text_difference(enum figure_id id, struct interval difference);

/* Builds the JSON object "intervals" from the measured figures in `all`, which has FIGURES_N
 * entries. Returns NULL if out of memory. */
json_t *figure_intervals_json(const struct figure_values *all);

/* Prints a line for each measured figure in `all`, which has FIGURES_N entries. */
void figure_intervals_print(FILE *out, const struct figure_values *all);

#endif
