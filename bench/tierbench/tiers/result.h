/* The options and results of `tierbench tiers`. All figures count the second half of the trace. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_RESULT_H
#define TIERKV_BENCH_TIERBENCH_TIERS_RESULT_H

#include "tierbench/load/source.h"

#define PLACEMENT_ROWS_MAX 16
#define PLACEMENT_DEFAULT  "default" /* The row in which the engine chooses the rule */

struct placement_options {
    struct source_options source;
    double rate; /* Requests per second; 0: by the trace's times */
    uint64_t hot_bytes, warm_bytes;
    const char *placement, *dir, *format, *output, *report, *plot;
};

struct placement_row {
    const char *placement; /* A constant string */
    bool engine;           /* False: an ideal cache, which has only the next four figures */
    uint64_t hot_reads, warm_reads, cold_reads;
    uint64_t warm_values; /* Values on the SSD, on average */
    uint64_t seeks;       /* Of the hard disk, for reads and moves */
    uint64_t promoted_bytes, demoted_bytes;
    uint64_t warm_written_bytes; /* 0 if the kernel does not count them */
    uint64_t cold_written_bytes;
};

struct placement_result {
    const struct placement_options *options;
    const struct source *source;
    struct placement_row rows[PLACEMENT_ROWS_MAX];
    size_t n_rows;
};

#endif
