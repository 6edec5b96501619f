/* Reads the requests of a trace file, as a stream and in constant memory. It recognises compression
 * and format by the content; docs/reference/traces.md lists the formats. One thread for each
 * reader. */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_READER_H
#define TIERKV_BENCH_TIERBENCH_TRACE_READER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define TRACE_TTL_KEPT   UINT64_MAX /* A write that leaves the key's end as it is, such as incr */
#define TRACE_TTL_US_MAX (UINT64_C(1) << 60)

struct trace_record {
    uint64_t key_hash; /* 64 well-mixed bits, which stand for the key */
    uint64_t time_us;  /* On the trace's own clock, which may step back; 0 if it has none */
    uint64_t ttl_us;   /* 0: the request names none. Or TRACE_TTL_KEPT */
    uint32_t size;     /* Bytes of the object; 1 unless `sized` */
    char op;           /* r, w or d */
    bool sized;        /* The request names a size */
};

/* The shape of the whole store of the node that recorded a trace. */
struct trace_store {
    uint64_t keys; /* 0: the trace does not tell the shape */
    uint64_t index_bytes;
    uint64_t value_bytes, stored_bytes; /* Of the warm values, before and after compression */
};

/* What a trace has. It is known when the reader is open. */
struct trace_traits {
    const char *format; /* Its name, a constant */
    bool plain;         /* The format of release 0.1.0: KEY [SIZE [OP]], or a header with `key` */
    bool guessed;       /* Neither a header nor the user has said what its columns are */
    bool free_columns;  /* The format does not fix which column has the key */
    bool sizes, ops, times, ttls;
    double sample_share; /* Share of all keys that the trace follows; 1 unless it says so */
    uint64_t n_gaps;     /* Places where it says that requests are missing; grows while reading */
    uint64_t n_rows_as_comments; /* Skipped lines with # that look like rows; grows while reading */
    uint64_t wide_line; /* The first with more fields than the header, or 0; comes while reading */
    char unused_columns[128]; /* Names in a header that `plain` does not know */
    bool unused_ttls;         /* A plain trace has a column of TTLs, and `plain_ttls` is off */
    struct trace_store store; /* By the last note; comes while reading */
    char doubt[256]; /* Why this may be no whole plain trace, or empty; may come while reading */
};

/* The texts are as the user gave them; NULL or empty if not given. */
struct trace_reader_options {
    const char *format;  /* Of --trace-format, where the content does not decide */
    const char *columns; /* Of --columns, for any CSV */
    bool plain_ttls;     /* Use the column `ttl` of a plain trace, which release 0.1.0 skips */
};

struct trace_reader;

/* `path` may be a pipe, or "-" for standard input. `options` may be NULL. Returns NULL with one
 * sentence in error_text, which begins with the path. The reader borrows `path` and error_text. */
struct trace_reader *trace_reader_open(const char *path, const struct trace_reader_options *options,
                                       char *error_text, size_t error_text_size);

const struct trace_traits *trace_reader_traits(const struct trace_reader *reader);

/* Reads up to `n` records. Returns their number, 0 at the end, or -1 with one sentence in the
 * error_text of trace_reader_open(). */
long trace_reader_next(struct trace_reader *reader, struct trace_record *ret_records, size_t n);

/* `reader` may be NULL. */
void trace_reader_close(struct trace_reader *reader);

/* Names the formats and tells how to name columns, for --help. */
extern const char trace_reader_help[];

#endif
