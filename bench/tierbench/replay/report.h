/* The report of `tierbench replay`. */
#ifndef TIERKV_BENCH_TIERBENCH_REPLAY_REPORT_H
#define TIERKV_BENCH_TIERBENCH_REPLAY_REPORT_H

#include "tierbench/replay/metrics.h"
#include "tierbench/replay/worker.h"

struct replay_report {
    const struct replay_options *options;
    const struct source *source;
    const struct replay_counts *counts;
    double load_seconds; /* 0 if nothing was loaded */
    double seconds;
    struct replay_hits hits;  /* During the requests, for the nodes given by --http */
    const char *hits_unknown; /* Why they are not known, in a few words; NULL if they are */
    size_t nodes_counted;
};

/* Prints the report to standard output. Returns 0, or -1 after a message on stderr. */
int replay_report(const struct replay_report *report);

#endif
