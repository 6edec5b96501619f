/* Runs many simulations of one trace on all cores. */
#ifndef TIERKV_BENCH_TIERBENCH_SIMULATE_JOBS_H
#define TIERKV_BENCH_TIERBENCH_SIMULATE_JOBS_H

#include "tierbench/simulate/simulator.h"

struct simulate_job {
    struct simulation simulation;
    struct simulation_result result;
};

/* Runs every job on at most `threads` threads, and fills in the results. The last job begins first,
 * so put the long ones at the end. Sets `requests_done` of each job. Shows a progress bar if stderr
 * is a terminal. Returns 0, or the error of a simulation; do not use the results then. */
int simulate_jobs_run(struct simulate_job *jobs, size_t n_jobs, size_t threads);

#endif
