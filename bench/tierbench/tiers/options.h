/* The options of `tierbench tiers`. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_OPTIONS_H
#define TIERKV_BENCH_TIERBENCH_TIERS_OPTIONS_H

#include "tierbench/load/source.h"
#include "tiers/cost.h"
#include "tiers/placement.h"
#include "tiers/policy.h"

#define PLACEMENT_LIST_MAX  64 /* Traces, eviction policies, placement policies or sizes of a tier */
#define PLACEMENT_ROWS_MAX  4096 /* Of all cases together */
#define PLACEMENT_BYTES_MIN (UINT64_C(1) << 20)
#define PLACEMENT_DEFAULT   "default" /* The placement of a node without settings */

enum placement_format { PLACEMENT_TABLE, PLACEMENT_CSV, PLACEMENT_JSON };

struct placement_sizes {
    struct placement_size {
        uint64_t bytes;
        double share; /* Of a trace's values, if `bytes` is 0 */
    } sizes[PLACEMENT_LIST_MAX];
    size_t n;
};

struct placement_options {
    struct source_options source; /* Without a trace. `generate` is a list */
    double rate;                  /* Requests per second; 0: by the trace's times */
    uint64_t threads;
    const char *unread_keys; /* Empty: as a recording tells */
    struct option_list policy, placement;
    const char *hot_bytes, *warm_bytes, *latencies, *prices;
    const char *dir, *format, *output, *report, *plot;

    /* Derived from the options above: */
    uint64_t n_unread_keys;                 /* For each key of a trace */
    const char *traces[PLACEMENT_LIST_MAX]; /* The files, and then the generated ones */
    size_t n_files, n_traces;
    char *generated; /* Holds the texts of those */
    const char *policies[PLACEMENT_LIST_MAX];
    size_t n_policies;
    const struct tiers_rule *rules[PLACEMENT_LIST_MAX]; /* NULL: PLACEMENT_DEFAULT */
    size_t n_rules;
    bool has_all_rules;                                       /* --placement has the word `all` */
    const struct policy_type *classicals[PLACEMENT_LIST_MAX]; /* Policies for the SSD */
    size_t n_classicals;
    struct placement_sizes hot, warm;
    struct tiers_cost_tiers latencies_us, prices_each;
    enum placement_format format_kind;
};

/* Loads the libraries that the options name. Returns like options_parse(). Texts are borrowed from
 * argv. Close the options whatever the result is. */
int placement_options_parse(struct placement_options *options, int argc, char **argv);
void placement_options_close(struct placement_options *options);

#endif
