/* What a user should know about a trace before trusting figures that come from it. */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_CAVEATS_H
#define TIERKV_BENCH_TIERBENCH_TRACE_CAVEATS_H

#include "tierbench/trace/trace.h"

#include <jansson.h>

/* Appends a warning for each problem: an uncertain format, keys that look misread, missing
 * requests, a clock that steps back, or unused columns. */
void trace_tell_caveats(const struct trace *trace, json_t *sentences);

#endif
