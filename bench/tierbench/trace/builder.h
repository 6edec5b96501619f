/* Builds a replayable trace of requests (struct trace), either from a file or from requests that
 * the caller adds one by one. Single-threaded. */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_BUILDER_H
#define TIERKV_BENCH_TIERBENCH_TRACE_BUILDER_H

#include "tierbench/trace/trace.h"

/* Reads a file or a pipe once. Shows its progress if stderr is a terminal. Returns 0, or -1 with
 * one sentence in error_text. The caller closes the trace. */
int trace_load(const char *path, const struct trace_options *options, struct trace *ret_trace,
               char *error_text, size_t error_text_size);

struct trace_builder;

/* Begins a trace of requests with sizes and operations. Returns NULL if out of memory. */
struct trace_builder *trace_builder_new(const struct trace_options *options);

/* Appends one request. Returns 0, or a negative errno for trace_explain(). */
int trace_builder_add(struct trace_builder *builder, uint64_t key, uint32_t size, char op);

/* Completes the trace, which the caller must close. Always frees the builder. Returns 0 or a
 * negative errno. */
int trace_builder_finish(struct trace_builder *builder, struct trace *ret_trace);

/* Frees the builder without a trace. `builder` may be NULL. */
void trace_builder_free(struct trace_builder *builder);

#endif
