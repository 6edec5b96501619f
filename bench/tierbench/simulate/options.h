/* The options of `tierbench simulate`. */
#ifndef TIERKV_BENCH_TIERBENCH_SIMULATE_OPTIONS_H
#define TIERKV_BENCH_TIERBENCH_SIMULATE_OPTIONS_H

#include "tierbench/trace/reader.h"
#include "tiers/policy.h"

#include <stddef.h>
#include <stdint.h>

#define SIMULATE_POLICIES_MAX   32
#define SIMULATE_CAPACITIES_MAX 64
#define SIMULATE_THREADS_MAX    256

#define SIMULATE_BELADY "belady"

/* The capacity of a cache: a share of the trace's distinct keys (or of their bytes), or an absolute
 * number. */
struct simulate_capacity {
    double share; /* 0: use the absolute number */
    uint64_t absolute;
    bool names_bytes; /* The number has a unit such as MiB */
};

struct simulate_policy {
    const char *name; /* The name that the report shows */
    const struct policy_type *type;
};

/* Features of a trace that --ignore can turn off, as bits: deletes, changes of a value's size, and
 * TTLs. */
enum { SIMULATE_DELETES = 1, SIMULATE_RESIZES = 2, SIMULATE_TTL = 4 };

struct simulate_options {
    const char *trace; /* A file; NULL: generate a trace */
    struct trace_reader_options reader;
    const char *generate;
    struct simulate_policy policies[SIMULATE_POLICIES_MAX];
    size_t n_policies;
    /* The user chose the policies. If false, all of the engine's policies run, and also `ensemble`,
     * which follows the best of them. */
    bool policies_chosen;
    bool all_named;
    /* --policies names `belady`, the lower bound of misses. It gets no entry in `policies`. */
    bool belady_named;
    struct simulate_capacity capacities[SIMULATE_CAPACITIES_MAX];
    size_t n_capacities;
    bool capacities_given;
    /* --warmup as a number of requests; 0 if it was given as `warmup_share`. */
    uint64_t warmup_requests;
    double warmup_share;
    bool by_bytes;
    bool unit_given;    /* The user gave --by */
    bool ignores_given; /* The user gave --ignore; else the trace's format decides */
    unsigned ignores;
    size_t rounds;
    enum { SIMULATE_TABLE, SIMULATE_CSV, SIMULATE_JSON } format;
    const char *output; /* Path of the file for the results; "" means standard output */
    const char *plot;   /* Path of the file for the chart, or NULL for no chart */
    const char *report; /* File for the HTML report, or NULL */
    size_t threads;
};

/* Parses the command line. Returns 0 to go on, 1 after printing the help, or -1 after an error
 * message on stderr. Strings are borrowed from argv. */
int simulate_options_parse(struct simulate_options *options, int argc, char **argv);

/* Adds the policies that weigh sizes, unless the user chose the policies, or there are too many. */
void simulate_options_add_sized(struct simulate_options *options);

#endif
