/* The results of `tierbench replay` as JSON. */
#ifndef TIERKV_BENCH_TIERBENCH_REPLAY_EXPORT_H
#define TIERKV_BENCH_TIERBENCH_REPLAY_EXPORT_H

#include "tierbench/replay/report.h"

/* Returns the report as a new JSON object, or NULL if out of memory. */
json_t *replay_report_json(const struct replay_report *report);

#endif
