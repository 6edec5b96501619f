/* Formats numbers with their units for the HTML report. NAN stands for a number that is not known.
 */
#ifndef TIERKV_BENCH_TIERBENCH_PAGE_NUMBER_H
#define TIERKV_BENCH_TIERBENCH_PAGE_NUMBER_H

enum number_unit {
    NUMBER_PLAIN,
    NUMBER_COUNT,
    NUMBER_RATE, /* Per second */
    NUMBER_BYTES,
    NUMBER_SHARE,  /* A fraction, shown as a percentage: 1 is 100 % */
    NUMBER_CHANGE, /* Like NUMBER_SHARE, but positive values get a plus sign */
    NUMBER_POINTS, /* A difference of two shares, in percentage points */
    NUMBER_MICROSECONDS,
    NUMBER_SECONDS,
};

/* A mean, and its confidence interval. Without an interval, `low` and `high` equal `mean`. */
struct estimate {
    double mean, low, high;
};

/* A formatted number. It is returned by value, so `.text` is valid until the end of the caller's
 * expression. */
struct number {
    char text[128];
};

/* Formats a value, such as "12,345", "1.50 MiB" or "53.79 %". NAN gives an empty string. */
struct number number_text(double value, enum number_unit unit);

/* Returns the short form for a round number on an axis: "20k", "1.5 MiB" or "50 %". */
struct number number_tick(double value, enum number_unit unit);

/* Returns the name of the unscaled unit, such as "bytes", or "" for counts and fractions. */
const char *number_unit_name(enum number_unit unit);

struct estimate estimate_exact(double value);

bool estimate_has_interval(struct estimate estimate);

/* Formats the interval alone: "5.02 to 5.18 %". */
struct number estimate_interval_text(struct estimate estimate, enum number_unit unit);

/* Formats the mean, and its interval if there is one: "5.10 % (5.02 to 5.18 %)". */
struct number estimate_text(struct estimate estimate, enum number_unit unit);

#endif
