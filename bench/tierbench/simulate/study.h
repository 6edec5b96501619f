/* A study is all simulations of one `tierbench simulate`: each policy at each cache capacity, in
 * each round. A round is a repetition with another seed. */
#ifndef TIERKV_BENCH_TIERBENCH_SIMULATE_STUDY_H
#define TIERKV_BENCH_TIERBENCH_SIMULATE_STUDY_H

#include "tierbench/base/statistics.h"
#include "tierbench/simulate/options.h"
#include "tierbench/simulate/simulator.h"

struct study_capacity {
    uint64_t whole; /* The capacity that the reports show */
    /* The capacity that is really simulated: `whole`, scaled down if the trace has only a sample of
     * the keys. */
    uint64_t simulated;
    /* The capacity as a fraction of the trace's distinct keys, or of their total size. */
    double share;
};

enum study_ratio { STUDY_BY_OBJECTS, STUDY_BY_BYTES, STUDY_RATIOS };

/* The results of one policy at one capacity. */
struct study_cell {
    struct simulation_result sum; /* Totals over all rounds */
    double miss_ratios[STUDY_RATIOS][STATISTICS_ROUNDS_MAX];
};

struct study {
    const struct simulate_options *options;
    const char *name;   /* The trace's path, or the value of --generate */
    const char *unit;   /* What capacities count: "bytes" or "objects" */
    struct trace trace; /* The trace of the first round */
    unsigned ignores;   /* Bits of --ignore, such as SIMULATE_DELETES */
    uint64_t warmup;    /* Number of requests that only fill the cache */
    size_t rounds;      /* Completed rounds; a signal may stop them early */
    size_t n_parts;
    uint64_t seeds[STATISTICS_ROUNDS_MAX];
    struct study_capacity capacities[SIMULATE_CAPACITIES_MAX];
    size_t n_capacities;
    struct study_cell *cells;
    /* The lower bound of misses (bound.h) at each capacity, or NULL if it is not
     * computed. These cells count no bytes. */
    struct study_cell *bounds;
};

/* Loads the trace and runs the simulations. A trace with sizes may add policies to `options`. Skips capacities below one object or byte, with a
 * warning. After the first round a signal only stops the simulations, so call ending_raise() after
 * writing the reports. Returns 0, or -1 after a message on stderr. Close the study in any case. */
int study_run(struct study *study, struct simulate_options *options);
void study_close(struct study *study);

const struct study_cell *study_cell(const struct study *study, size_t capacity, size_t policy);

/* The mean miss ratio over all rounds, with its confidence interval. */
struct interval study_miss_ratio(const struct study *study, const struct study_cell *cell,
                                 enum study_ratio ratio);

/* Divides `sum`, a total from study_cell.sum, by the number of rounds. Returns the nearest integer.
 */
uint64_t study_mean(const struct study *study, uint64_t sum);

#endif
