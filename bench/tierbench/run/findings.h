/* The sentences of `tierbench run`: what it found, and how far that holds. */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_FINDINGS_H
#define TIERKV_BENCH_TIERBENCH_RUN_FINDINGS_H

#include "tierbench/run/report.h"

/* Each returns an array of sentences; NULL if out of memory. */
json_t *run_report_findings(const struct run_report *report);
json_t *run_report_notes(const struct run_report *report);

#endif
