/* The options of `tierbench run`. */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_OPTIONS_H
#define TIERKV_BENCH_TIERBENCH_RUN_OPTIONS_H

#include "tierbench/base/statistics.h"
#include "tierbench/load/source.h"
#include "tierbench/plugin/plugin.h"
#include "tiers/cost.h"
#include "tiers/testing.h"

#define RUN_POLICIES_MAX     16
#define RUN_POLICY_BYTES_MAX PLUGIN_NAME_BYTES_MAX
/* Extra capacity of the array of periodic counter snapshots, beyond what --seconds needs. With
 * --requests the duration of a run is not known in advance. Must be even. */
#define RUN_SAMPLES_SPARE 1000

/* The table of options, as X(type, field, default, minimum, maximum, help). source.h adds the
 * options of the load. */
#define RUN_OPTIONS(X)                                                                             \
    X(list, policy, "lru", 0, 0,                                                                   \
      "Eviction policies of the hot tier, separated by commas, such as lru,s3fifo:small=0.2. "     \
      "A path such as ./mine.so loads your own.")                                                  \
    X(count, rounds, "1", 1, STATISTICS_ROUNDS_MAX,                                                \
      "Measurements of each policy, with the seeds --seed, --seed + 1, ...")                       \
    X(real, speed, "0", 0, 1e9,                                                                    \
      "Follows the trace's clock this many times as fast; 0 is as fast as possible.")              \
    X(count, threads, "1", 1, 256, "Threads that read and write.")                                 \
    X(count, depth, "16", 1, 1024, "Cold reads that each thread keeps in flight.")                 \
    X(real, warmup, "2", 0, 86400, "Seconds before the measurement.")                              \
    X(real, seconds, "10", 0.1, 86400, "Seconds of the measurement.")                              \
    X(real, interval, "1", 0.01, 86400, "Seconds between samples; doubles if there are too many.") \
    X(bytes, hot_bytes, "64MiB", 1048576, 1e15, "Memory of the hot tier.")                         \
    X(bytes, warm_bytes, "256MiB", 1048576, 1e15,                                                  \
      "Size of the warm tier. Values beyond it move to the cold tier.")                            \
    X(text, dir, "", 0, 0, "Directory for the data. The data is removed at the end.")              \
    X(text, warm_dir, "", 0, 0, "Directory for the warm tier's data only.")                        \
    X(text, cold_dir, "", 0, 0, "Directory for the cold tier's data only.")                        \
    X(text, cold_model, "", 0, 0,                                                                  \
      "Delays the cold tier like a hard disk, for example seek_ms=8,mb_per_s=150.")                \
    X(count, direct_io, "0", 0, 1, "1 bypasses the page cache for the cold tier.")                 \
    X(text, prices, "4,0.1,0.02", 0, 0, "Prices of memory, SSD and HDD per GB and month.")         \
    X(text, latencies, "", 0, 0,                                                                   \
      "Least latencies of memory, SSD and HDD in us for the splits; by default 0,100,8000.")       \
    X(real, target_us, "0", 0, 1e9,                                                                \
      "Estimates the cheapest tier sizes for this mean read latency; 0 is that of the run.")       \
    X(text, format, "table", 0, 0, "Form of the report: table, csv or json.")                      \
    X(text, output, "", 0, 0, "File for the report instead of standard output.")                   \
    X(text, report, "", 0, 0, "Also writes the report as one HTML page to this file.")             \
    X(text, series, "", 0, 0, "File for the samples, as CSV.")                                     \
    X(text, plot, "", 0, 0, "File for a chart of the samples, .svg or .png.")

enum run_format { RUN_TABLE, RUN_CSV, RUN_JSON };

struct run_options {
    struct source_options source;
#define X(type, field, text_default, least, most, help) OPTION_FIELD_##type(field)
    RUN_OPTIONS(X)
#undef X
    /* Derived from the options above: */
    char policies[RUN_POLICIES_MAX][RUN_POLICY_BYTES_MAX];
    size_t n_policies;
    enum run_format format_kind;
    struct tiers_cost_tiers prices_each;
    struct tiers_cost_tiers latencies_min_us; /* Minimum latency of each tier in cost estimates */
    bool splits; /* The chosen report formats need cost estimates for other tier sizes */
    bool cold_modelled;
    struct tiers_disk_model disk;
};

/* Parses the command line. Returns 0 to go on, 1 after printing the help, or -1 after printing an
 * error on stderr. Strings are borrowed from argv. */
int run_options_parse(struct run_options *options, int argc, char **argv);

#endif
