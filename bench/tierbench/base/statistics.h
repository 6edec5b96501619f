/* Confidence intervals and t-tests for a quantity that was measured repeatedly. Each repetition is
 * a "round". No side effects; any thread. */
#ifndef TIERKV_BENCH_TIERBENCH_BASE_STATISTICS_H
#define TIERKV_BENCH_TIERBENCH_BASE_STATISTICS_H

#include <stddef.h>

#define STATISTICS_ROUNDS_MAX 100

/* A mean with its 95 % confidence interval, by Student's t. For a single measurement, `low` and
 * `high` equal `mean`. */
struct interval {
    double mean, low, high;
};

/* Returns the mean of the values with its confidence interval. In all functions here, the number of
 * values is from 1 to STATISTICS_ROUNDS_MAX. */
struct interval statistics_interval(const double *values, size_t n);

enum verdict {
    VERDICT_UNKNOWN, /* Too few rounds to tell */
    /* No significant difference: the confidence interval of the difference contains 0. */
    VERDICT_NOISE,
    VERDICT_LOWER, /* Series b is significantly lower than series a */
    VERDICT_HIGHER,
};

/* Tests whether b - a differs from 0, and stores the interval of that difference. Set `paired` if
 * round i of both series had the same load; n_a must then equal n_b. Otherwise Welch's test is
 * used. Each series needs two rounds; with fewer the interval has no width. */
enum verdict statistics_compare(const double *a, size_t n_a, const double *b, size_t n_b,
                                bool paired, struct interval *ret_difference);

/* Like statistics_compare(), for one of `n_comparisons` simultaneous tests. The interval is wider
 * (Bonferroni correction), so that the chance of any false alarm among the tests is at most 5 %. */
enum verdict statistics_compare_among(const double *a, size_t n_a, const double *b, size_t n_b,
                                      bool paired, size_t n_comparisons,
                                      struct interval *ret_difference);

/* Returns the value that Student's t exceeds, in either direction, with the chance `risk` (at most
 * 0.25). `freedom` is from 1 to 2 * STATISTICS_ROUNDS_MAX and need not be whole. */
double statistics_t(double risk, double freedom);

#endif
