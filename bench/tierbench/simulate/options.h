/* The options of `tierbench simulate`. */
#ifndef TIERKV_BENCH_TIERBENCH_SIMULATE_OPTIONS_H
#define TIERKV_BENCH_TIERBENCH_SIMULATE_OPTIONS_H

#include "tierbench/trace/reader.h"
#include "tiers/policy.h"

#include <stdbool.h>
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
    bool names_bytes; /* It has a unit such as MiB */
};

struct simulate_policy {
    const char *name; /* As in the report */
    const struct policy_type *type;
};

/* The words of --ignore. */
enum { SIMULATE_DELETES = 1, SIMULATE_RESIZES = 2, SIMULATE_TTL = 4 };

struct simulate_options {
    const char *trace; /* A file; NULL: generate a trace */
    struct trace_reader_options reader;
    const char *generate;
    struct simulate_policy policies[SIMULATE_POLICIES_MAX];
    size_t n_policies;
    bool policies_chosen; /* Else those of policy_at() and the ensemble run */
    bool all_named;
    bool ensemble_named; /* By that name, and not only as a part of `all` */
    bool belady_named;   /* In --policies, although it is not one of `policies` */
    struct simulate_capacity capacities[SIMULATE_CAPACITIES_MAX];
    size_t n_capacities;
    bool capacities_given;
    uint64_t warmup_requests; /* At most one of these two is not 0 */
    double warmup_share;
    bool by_bytes;
    bool unit_given;    /* By --by */
    bool ignores_given; /* Else the format of the trace decides */
    unsigned ignores;
    size_t rounds;
    enum { SIMULATE_TABLE, SIMULATE_CSV, SIMULATE_JSON } format;
    const char *output; /* Empty: standard output */
    const char *plot;   /* NULL: no chart */
    const char *report; /* NULL: no page */
    size_t threads;
};

/* Returns 0 to go on, 1 after printing the help, or -1 after a message about a mistake on stderr.
 * Texts are borrowed from argv. */
int simulate_options_parse(struct simulate_options *options, int argc, char **argv);

#endif
