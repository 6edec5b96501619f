/* The options of `tierbench tiers`. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_OPTIONS_H
#define TIERKV_BENCH_TIERBENCH_TIERS_OPTIONS_H

#include "tierbench/load/source.h"
#include "tiers/cost.h"
#include "tiers/placement.h"
#include "tiers/policy.h"

#define PLACEMENT_LIST_MAX  64 /* The longest list of traces, of policies, or of sizes of a tier. */
#define PLACEMENT_ROWS_MAX  4096 /* The most combinations of trace, sizes and policies in one run */
#define PLACEMENT_BYTES_MIN (UINT64_C(1) << 20)
/* Name for the placement policy that a server uses by default. */
#define PLACEMENT_DEFAULT "default"

enum placement_format { PLACEMENT_TABLE, PLACEMENT_CSV, PLACEMENT_JSON };

struct placement_sizes {
    struct placement_size {
        uint64_t bytes;
        double share; /* Fraction of a trace's value bytes; used if `bytes` is 0 */
    } sizes[PLACEMENT_LIST_MAX];
    size_t n;
};

struct placement_options {
    /* Workload options that apply to all traces. source.trace is not set: the files are in `traces`
     * below. source.generate may list several synthetic workloads. */
    struct source_options source;
    double rate; /* Requests per second; 0 means that the trace's timestamps set the pace */
    uint64_t threads;
    /* Value of --unread-keys: how many keys to store that no request uses. If empty, the number is
     * derived from the trace's note on the size of the store in which it was recorded, if there is
     * such a note. */
    const char *unread_keys;
    struct option_list policy, placement;
    const char *hot_bytes, *warm_bytes, *latencies, *prices;
    const char *dir, *format, *output, *report, *plot;

    /* Derived from the options above: */
    /* For each key of a trace, this many additional keys are stored but never requested. */
    uint64_t n_unread_keys;
    const char *traces[PLACEMENT_LIST_MAX]; /* The trace files, then the generated traces */
    size_t n_files, n_traces;
    char *generated; /* Owns the strings of the generated traces */
    const char *policies[PLACEMENT_LIST_MAX];
    size_t n_policies;
    /* Placement policies; NULL stands for PLACEMENT_DEFAULT. */
    const struct tiers_rule *rules[PLACEMENT_LIST_MAX];
    size_t n_rules;
    bool has_all_rules; /* --placement has the word `all` */
    /* The eviction policies in --placement, which manage the SSD as a cache. */
    const struct policy_type *classicals[PLACEMENT_LIST_MAX];
    size_t n_classicals;
    struct placement_sizes hot, warm;
    struct tiers_cost_tiers latencies_us, prices_each;
    enum placement_format format_kind;
};

/* Parses the command line, and loads the libraries that it names. Returns 0 to go on, 1 after
 * printing the help, or -1 after an error message. Strings are borrowed from argv. Close the
 * options whatever the result is. */
int placement_options_parse(struct placement_options *options, int argc, char **argv);
void placement_options_close(struct placement_options *options);

/* Extends `--placement all` by the policies that weigh sizes. Skips a policy whose name is taken,
 * or which would make too many rows. */
void placement_options_add_sized(struct placement_options *options);

#endif
