/* The options of `tierbench replay`. */
#ifndef TIERKV_BENCH_TIERBENCH_REPLAY_OPTIONS_H
#define TIERKV_BENCH_TIERBENCH_REPLAY_OPTIONS_H

#include "tierbench/base/statistics.h"
#include "tierbench/load/source.h"
#include "tierbench/replay/h2_client.h"

#define REPLAY_TARGETS_MAX      16
#define REPLAY_PREFIX_BYTES_MAX 64

/* The table of options, as X(type, field, default, minimum, maximum, help). source.h adds the
 * options of the load. */
#define REPLAY_OPTIONS(X)                                                                          \
    X(text, http, "", 0, 0, "Addresses of the nodes, as http://HOST:PORT, separated by commas.")   \
    X(text, level, "default", 0, 0, "Level of the reads: default, consistent or stale.")           \
    X(count, threads, "1", 1, 64, "Threads. Each opens one connection to every node.")             \
    X(count, in_flight, "16", 1, 1000, "Requests that each thread keeps in flight.")               \
    X(count, load, "1", 0, 1, "1 writes all keys first; 0 expects them in the cluster.")           \
    X(real, warmup, "2", 0, 86400, "Seconds before the measurement.")                              \
    X(real, seconds, "10", 0.1, 86400, "Seconds of the measurement.")                              \
    X(count, rounds, "1", 1, STATISTICS_ROUNDS_MAX,                                                \
      "Measurements, with the seeds --seed, --seed + 1, ... Each loads and warms up anew.")        \
    X(real, speed, "0", 0, 1e9,                                                                    \
      "Follows the trace's clock this many times as fast; 0 is as fast as possible.")              \
    X(real, rate, "0", 0, 1e9, "Requests a second, at even intervals; 0 is as fast as possible.")  \
    X(text, prefix, "", 0, 0, "Begins the name of each key, such as bench/.")                      \
    X(real, interval, "1", 0.01, 86400, "Seconds between samples; doubles if there are too many.") \
    X(real, timeout, "10", 0.1, 3600, "Seconds without an answer until a connection is closed.")   \
    X(text, format, "table", 0, 0, "Form of the report: table or json.")                           \
    X(text, output, "", 0, 0, "File for the report instead of standard output.")                   \
    X(text, report, "", 0, 0, "Also writes the report as one HTML page to this file.")

enum replay_level { REPLAY_DEFAULT, REPLAY_CONSISTENT, REPLAY_STALE };

struct replay_options {
    struct source_options source;
#define X(type, field, text_default, least, most, help) OPTION_FIELD_##type(field)
    REPLAY_OPTIONS(X)
#undef X
    /* Derived from the options above: */
    char addresses[REPLAY_TARGETS_MAX][H2_ADDRESS_BYTES];
    size_t n_addresses;
    enum replay_level level_kind;
    bool json;
};

/* Parses the command line. Returns 0 to go on, 1 after printing the help, or -1 after printing an
 * error on stderr. Strings are borrowed from argv. */
int replay_options_parse(struct replay_options *options, int argc, char **argv);

#endif
