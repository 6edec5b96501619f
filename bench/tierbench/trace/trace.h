/* A trace that was read once and can be replayed many times, by several threads at once.
 *
 * Requests are kept by columns. The first TRACE_MEMORY_REQUESTS are in memory, and the others in
 * temporary files. So the memory does not depend on the length of the trace or on its keys.
 */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_TRACE_H
#define TIERKV_BENCH_TIERBENCH_TRACE_TRACE_H

#include "tierbench/trace/reader.h"

#define TRACE_MEMORY_REQUESTS ((size_t)1 << 21)
#define TRACE_MEMORY_KEYS     ((size_t)5 << 18)
#define TRACE_BLOCK_REQUESTS  8192
#define TRACE_MARKS           512

enum trace_column {
    TRACE_HASHES,
    TRACE_SIZES,
    TRACE_OPS,
    TRACE_NUMBERS,
    TRACE_TIMES,
    TRACE_TTLS,
    TRACE_COLUMNS
};

/* Which size a request has. One that names none always has that of its key; see census.h. */
enum trace_sizing {
    TRACE_SIZING_BY_FORMAT, /* Plain traces as TRACE_SIZING_BY_KEY, the others as the next */
    TRACE_SIZING_BY_REQUEST,
    TRACE_SIZING_BY_KEY,
};

struct trace_options {
    struct trace_reader_options reader;
    enum trace_sizing sizing;
    bool numbered;         /* Keep the number of each key */
    bool timed;            /* Keep the times even if no TTL needs them */
    uint64_t requests_max; /* Later requests are left out, with their keys. 0: no limit */
    /* For tests; 0: TRACE_MEMORY_REQUESTS and TRACE_MEMORY_KEYS */
    size_t memory_requests, memory_keys;
};

struct trace {
    struct trace_traits traits; /* `sizes`, `times` and `ttls` only if some request has one */
    uint64_t n_requests;
    bool is_cut; /* More requests followed the options' requests_max */
    uint64_t n_keys_all;
    uint64_t n_writes;
    uint64_t n_key_changes; /* Requests for another key than the one before */
    uint64_t n_resized;     /* Requests that name another size than the first of their key */
    /* Without deletes: */
    uint64_t n_accesses;
    uint64_t n_keys;
    uint64_t unique_bytes;

    uint64_t seed; /* Of a generated trace */
    uint64_t duration_us;
    uint64_t n_out_of_order; /* Requests that got the time of the one before */
    uint64_t n_clock_resets; /* Its clock stepped back for good; the times go on from there */
    uint64_t marks_us[TRACE_MARKS]; /* Time of every mark_stride-th request */
    uint64_t mark_stride;
    struct spool *columns[TRACE_COLUMNS]; /* NULL if not kept */
};

/* Consecutive requests. A column is NULL if it was not asked for, or not kept. */
struct trace_view {
    size_t n;
    const uint64_t *hashes;
    const uint32_t *sizes;
    const char *ops;          /* r, w or d */
    const uint32_t *numbers;  /* Of the keys, below n_keys_all */
    const uint64_t *times_us; /* Since the first request; they never fall */
    const uint64_t *ttls_us;  /* As in struct trace_record */
};

/* Room for the requests of a view. */
struct trace_block {
    uint64_t hashes[TRACE_BLOCK_REQUESTS];
    uint64_t times_us[TRACE_BLOCK_REQUESTS];
    uint64_t ttls_us[TRACE_BLOCK_REQUESTS];
    uint32_t sizes[TRACE_BLOCK_REQUESTS];
    uint32_t numbers[TRACE_BLOCK_REQUESTS];
    char ops[TRACE_BLOCK_REQUESTS];
};

/* Shows the requests [from, to), at most TRACE_BLOCK_REQUESTS of them. `columns` has the bit
 * 1 << column for each that the caller needs. The view is valid while `block` is not used again.
 * Returns 0 or a negative errno. */
int trace_view(const struct trace *trace, uint64_t from, uint64_t to, unsigned columns,
               struct trace_block *block, struct trace_view *ret_view);

/* Copies `n` values of a column that is kept. Returns 0 or a negative errno. */
int trace_get(const struct trace *trace, enum trace_column column, uint64_t from, size_t n,
              void *ret_values);

/* Stores `n` values of a column that is kept. No other thread may use the trace. Errors as above. */
int trace_set(struct trace *trace, enum trace_column column, uint64_t from, size_t n,
              const void *values);

/* Returns the approximate time of a request. Needs no column of times. */
uint64_t trace_time_near_us(const struct trace *trace, uint64_t request);

/* Begins an empty column. Returns 0 or -ENOMEM. */
int trace_keep(struct trace *trace, enum trace_column column, size_t memory_requests);
/* Frees a column that is no longer needed. */
void trace_drop(struct trace *trace, enum trace_column column);

void trace_close(struct trace *trace);

/* Writes one sentence for a negative errno of these functions or of the builder. */
void trace_explain(int error, const char *name, char *text, size_t text_size);

#endif
