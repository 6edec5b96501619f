/* Describes the results of `tierbench run` (findings) and their limits (notes) in plain sentences.
 */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_FINDINGS_H
#define TIERKV_BENCH_TIERBENCH_RUN_FINDINGS_H

#include "tierbench/run/report.h"

/* Both functions return a JSON array of sentences, or NULL if out of memory. */
json_t *run_report_findings(const struct run_report *report);
json_t *run_report_notes(const struct run_report *report);

#endif
