/* Access traces in memory, for the simulator and for replays.
 *
 * A trace file has one request on each line: `KEY [SIZE [OP]]`.
 *
 * - Fields are separated by commas, or by blanks if the line has no comma.
 * - KEY is any word. SIZE is in bytes; the default is 1.
 * - OP is r, w or d, or one of the words read, get, write, put, set, delete. The default is r.
 * - If the first line has a field `key`, it names the columns, in any order. Columns other than
 *   `key`, `size` and `op` are skipped.
 * - Empty lines and lines that begin with # are skipped.
 * - Files compressed with zstd are recognised by their magic number.
 *
 * A key gets the size in the first read or write that names one. A size in a delete counts only if
 * no read or write names one. Keys are numbered in the order in which they appear, so that a
 * simulation needs no hashing.
 */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_TRACE_H
#define TIERKV_BENCH_TIERBENCH_TRACE_TRACE_H

#include <stddef.h>
#include <stdint.h>

struct trace_request {
    uint32_t key; /* Number of the key */
    char op;      /* r, w or d */
};

struct trace {
    struct trace_request *requests;
    size_t n_requests;
    size_t n_keys_all;
    uint64_t *key_hashes; /* By key number; 64 well-mixed bits */
    uint32_t *key_sizes;  /* By key number; 1 if no request names a size */
    /* Without deletes: */
    size_t n_accesses;
    size_t n_keys;
    uint64_t unique_bytes;
};

/* Reads a trace from a file, as a stream. Returns 0, or -1 with one sentence in error_text. */
int trace_load(const char *path, struct trace *ret_trace, char *error_text, size_t error_text_size);

/* Builds a trace step by step: trace_builder_new(), then add requests, then
 * trace_builder_finish(). */
struct trace_builder;
/* Returns NULL if out of memory. */
struct trace_builder *trace_builder_new(void);
/* Returns 0, or -1 if out of memory or beyond 2^32 - 2 keys. */
int trace_builder_add(struct trace_builder *builder, uint64_t key, uint32_t size, char op);
/* The same for a key that is given by 64 well-mixed bits. `size` is negative if the request names
 * none. */
int trace_builder_add_hashed(struct trace_builder *builder, uint64_t key_hash, int64_t size,
                             char op);
/* Hands over the trace and frees the builder. The caller has to close the trace. */
void trace_builder_finish(struct trace_builder *builder, struct trace *ret_trace);
/* Frees the builder without a trace. `builder` may be NULL. */
void trace_builder_free(struct trace_builder *builder);

void trace_close(struct trace *trace);

#endif
