/* The parts that the JSON results of all commands share. `--format json` prints these results,
 * `--report` draws them, and `tierbench compare` reads them. One thread. */
#ifndef TIERKV_BENCH_TIERBENCH_BASE_RESULTS_H
#define TIERKV_BENCH_TIERBENCH_BASE_RESULTS_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

/* Keeps a copy of the command line and the time. main() calls it first, since getopt reorders the
 * arguments. */
void results_begin(int argc, char **argv);

/* Returns the member "about": command, version, command line, time, machine, and the seed of each
 * round. NULL if out of memory, like the next function. */
json_t *results_about(const char *command, const uint64_t *seeds, size_t n_seeds);

/* Returns {"mean", "low", "high", "values"} for a figure of `n` rounds. */
json_t *results_interval(const double *values, size_t n);

#endif
