/* Matches the entries of two sides, and judges each figure that both have. */
#ifndef TIERKV_BENCH_TIERBENCH_COMPARE_ROWS_H
#define TIERKV_BENCH_TIERBENCH_COMPARE_ROWS_H

#include "tierbench/compare/side.h"

/* What B is, compared with A. */
enum outcome {
    OUTCOME_WORSE,
    OUTCOME_BETTER,
    OUTCOME_DIFFERS, /* In a figure for which no direction is better */
    OUTCOME_NOISE,
    OUTCOME_EQUAL,   /* In every round */
    OUTCOME_UNKNOWN, /* Too few rounds */
    OUTCOMES
};

extern const char *const compare_outcome_names[OUTCOMES];

struct compare_row {
    char subject[160];
    enum figure_id figure;
    struct figure_values a, b;
    struct interval difference; /* b - a */
    enum outcome outcome;
};

struct comparison {
    const struct compare_side *a, *b;
    const struct compare_entry *first_a, *first_b; /* The first pair */
    unsigned varied;                               /* For tiers: see placements.h */
    struct compare_row *rows;                      /* Free it */
    size_t n_rows;
    size_t n_matched; /* Entries of each side that have a partner */
    size_t n_tests;   /* Rows in which chance could raise a false alarm */
    bool paired;      /* Round i of both sides had the same requests, and nothing else counts */
};

/* Both sides are results of the same command. Returns 0 with at least one row, or -1 after a
 * message on stderr. */
int compare_rows(const struct compare_side *a, const struct compare_side *b,
                 struct comparison *ret_comparison);

#endif
