/* The sentences of `tierbench replay`: what it found, and how far that holds. */
#ifndef TIERKV_BENCH_TIERBENCH_REPLAY_FINDINGS_H
#define TIERKV_BENCH_TIERBENCH_REPLAY_FINDINGS_H

#include "tierbench/replay/report.h"

/* Each returns an array of sentences; NULL if out of memory. */
json_t *replay_report_findings(const struct replay_report *report);
json_t *replay_report_notes(const struct replay_report *report);

#endif
