/* Compares two result files, the "sides" A and B. An entry is one measured configuration in a file,
 * and a figure is a measured quantity, such as the miss ratio. Each pair of matching entries gives
 * a row for each figure that both have. */
#ifndef TIERKV_BENCH_TIERBENCH_COMPARE_ROWS_H
#define TIERKV_BENCH_TIERBENCH_COMPARE_ROWS_H

#include "tierbench/compare/side.h"

/* How B compares with A in one figure. */
enum outcome {
    OUTCOME_WORSE,
    OUTCOME_BETTER,
    OUTCOME_DIFFERS, /* B differs, but neither direction is better for this figure */
    OUTCOME_NOISE,
    OUTCOME_EQUAL,   /* The values are equal in every round */
    OUTCOME_UNKNOWN, /* Too few rounds of measurement for a statistical test */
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
    const struct compare_entry *first_a, *first_b; /* The first pair of matched entries */
    /* For results of `tierbench tiers`: bit mask of the settings (trace, tier sizes, policies) that
     * differ between the entries of one file. Matching entries must agree in these settings. */
    unsigned varied;
    struct compare_row *rows; /* The caller of compare_rows() frees this array */
    size_t n_rows;
    size_t n_matched; /* Pairs of matching entries */
    size_t n_tests;   /* Rows that need a statistical test, for the Bonferroni correction */
    /* Use the paired t-test: both sides are simulations with the same requests in each round. */
    bool paired;
};

/* Compares two results, which must come from the same command. Returns 0 with at least one row, or
 * -1 after a message on stderr. */
int compare_rows(const struct compare_side *a, const struct compare_side *b,
                 struct comparison *ret_comparison);

#endif
