/* All simulations of one `tierbench simulate`: each policy at each capacity, in each round. */
#ifndef TIERKV_BENCH_TIERBENCH_SIMULATE_STUDY_H
#define TIERKV_BENCH_TIERBENCH_SIMULATE_STUDY_H

#include "tierbench/base/statistics.h"
#include "tierbench/simulate/options.h"
#include "tierbench/simulate/simulator.h"

struct study_capacity {
    uint64_t whole;     /* In the reports */
    uint64_t simulated; /* Less, if the trace has only a sample of the keys */
    double share;       /* Of all distinct keys, or of their bytes */
};

enum study_ratio { STUDY_BY_OBJECTS, STUDY_BY_BYTES, STUDY_RATIOS };

/* One policy at one capacity. */
struct study_cell {
    struct simulation_result sum; /* Of all rounds */
    double miss_ratios[STUDY_RATIOS][STATISTICS_ROUNDS_MAX];
};

struct study {
    const struct simulate_options *options;
    const char *name;   /* Of the file, or the recipe */
    const char *unit;   /* Of the capacities */
    struct trace trace; /* Of the first round */
    unsigned ignores;   /* SIMULATE_DELETES and so on */
    uint64_t warmup;    /* Requests */
    size_t rounds;      /* Whole ones: fewer than in `options` if a signal came */
    size_t n_parts;
    uint64_t seeds[STATISTICS_ROUNDS_MAX];
    struct study_capacity capacities[SIMULATE_CAPACITIES_MAX];
    size_t n_capacities;
    struct study_cell *cells;
    /* Belady's algorithm at each capacity, with accesses and misses only. NULL if left out */
    struct study_cell *bounds;
};

/* Loads the trace and runs the simulations. Names and skips capacities below one object or byte.
 * After the first round it defers signals, and stops at one: call ending_raise() after the reports.
 * Returns 0, or -1 after a message on stderr. Close the study in any case. */
int study_run(struct study *study, const struct simulate_options *options);
void study_close(struct study *study);

const struct study_cell *study_cell(const struct study *study, size_t capacity, size_t policy);

/* The miss ratio over all rounds, with its interval. */
struct interval study_miss_ratio(const struct study *study, const struct study_cell *cell,
                                 enum study_ratio ratio);

/* The mean of a count in study_cell.sum, rounded. */
uint64_t study_mean(const struct study *study, uint64_t sum);

#endif
