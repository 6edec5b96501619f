/* Describes the results of `tierbench replay` (findings) and their limits (notes) in plain
 * sentences. */
#ifndef TIERKV_BENCH_TIERBENCH_REPLAY_FINDINGS_H
#define TIERKV_BENCH_TIERBENCH_REPLAY_FINDINGS_H

#include "tierbench/replay/report.h"

/* Both functions return a JSON array of sentences, or NULL if out of memory. */
json_t *replay_report_findings(const struct replay_report *report);
json_t *replay_report_notes(const struct replay_report *report);

#endif
