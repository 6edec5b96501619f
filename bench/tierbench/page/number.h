/* Numbers as people read them. NAN stands for a number that is not known. */
#ifndef TIERKV_BENCH_TIERBENCH_PAGE_NUMBER_H
#define TIERKV_BENCH_TIERBENCH_PAGE_NUMBER_H

#include <stdbool.h>

enum number_unit {
    NUMBER_PLAIN,
    NUMBER_COUNT,
    NUMBER_RATE, /* Per second */
    NUMBER_BYTES,
    NUMBER_SHARE,  /* 1 is 100 % */
    NUMBER_CHANGE, /* A share with its sign */
    NUMBER_POINTS, /* A difference of two shares, in percentage points */
    NUMBER_MICROSECONDS,
    NUMBER_SECONDS,
};

/* A mean, and its confidence interval. Without an interval all three are equal. */
struct estimate {
    double mean, low, high;
};

/* Returned by value, so that `.text` lives until the end of the caller's expression. */
struct number {
    char text[128];
};

/* Returns "12,345", "1.50 MiB" or "53.79 %"; an empty text for NAN. */
struct number number_text(double value, enum number_unit unit);

/* Returns the short form for a round number on an axis: "20k", "1.5 MiB" or "50 %". */
struct number number_tick(double value, enum number_unit unit);

/* Returns the unit of the bare number, such as "bytes"; an empty text if it has none. */
const char *number_unit_name(enum number_unit unit);

struct estimate estimate_exact(double value);

bool estimate_has_interval(struct estimate estimate);

/* Returns "5.02 to 5.18 %". */
struct number estimate_interval_text(struct estimate estimate, enum number_unit unit);

/* Returns "5.10 % (5.02 to 5.18 %)", or the mean alone. */
struct number estimate_text(struct estimate estimate, enum number_unit unit);

#endif
