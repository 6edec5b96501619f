/* The options of `tierbench simulate`. */
#ifndef TIERKV_BENCH_TIERBENCH_SIMULATE_OPTIONS_H
#define TIERKV_BENCH_TIERBENCH_SIMULATE_OPTIONS_H

#include "tiers/policy.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SIMULATE_POLICIES_MAX   32
#define SIMULATE_CAPACITIES_MAX 64
#define SIMULATE_THREADS_MAX    256

/* The capacity of a cache: a share of the trace's distinct keys (or of their bytes), or an absolute
 * number. */
struct simulate_capacity {
    double share; /* 0: use the absolute number */
    uint64_t absolute;
};

struct simulate_policy {
    const char *name; /* As in the report */
    const struct policy_type *type;
};

struct simulate_options {
    const char *trace; /* A file; NULL: generate a trace */
    const char *generate;
    struct simulate_policy policies[SIMULATE_POLICIES_MAX];
    size_t n_policies;
    struct simulate_capacity capacities[SIMULATE_CAPACITIES_MAX];
    size_t n_capacities;
    bool by_bytes;
    enum { SIMULATE_TABLE, SIMULATE_CSV, SIMULATE_JSON } format;
    const char *output; /* NULL: standard output */
    const char *plot;   /* NULL: no chart */
    size_t threads;
};

/* Returns 0 to go on, 1 after printing the help, or -1 after a message about a mistake on stderr.
 * Texts are borrowed from argv. */
int simulate_options_parse(struct simulate_options *options, int argc, char **argv);

/* Returns the capacity in objects or bytes, if the trace has `whole` of them. 0 if it is less than
 * one. */
uint64_t simulate_capacity_of(const struct simulate_capacity *capacity, uint64_t whole);

#endif
