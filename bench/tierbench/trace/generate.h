/* Generates traces by formula, the same on every machine: zipf, shift (a hotspot that moves), and
 * scan (zipf disturbed by scans). Random numbers come from splitmix64 (Steele, Lea, Flood, OOPSLA
 * 2014). pow() may differ in the last bit between C libraries, which can change a request or
 * two. */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_GENERATE_H
#define TIERKV_BENCH_TIERBENCH_TRACE_GENERATE_H

#include "tierbench/trace/trace.h"

#include <stdio.h>

/* Makes the trace that `text` describes: NAME[:FIELD=VALUE,...], for example
 * "zipf:keys=1000,theta=0.9". Its seed is that of the text plus `round`. Returns 0, or -1 with one
 * sentence in error_text. */
int trace_generate(const char *text, uint64_t round, const struct trace_options *options,
                   struct trace *ret_trace, char *error_text, size_t error_text_size);

/* Prints the generators' names with their fields and defaults, for a help text. */
void trace_generate_help(FILE *out);

#endif
