/* Reads the requests of a trace file, as a stream and in constant memory. It recognises compression
 * and format by the content; docs/reference/traces.md lists the formats. One thread for each
 * reader. */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_READER_H
#define TIERKV_BENCH_TIERBENCH_TRACE_READER_H

#include <stddef.h>
#include <stdint.h>

/* The `ttl_us` of a write that keeps the key's expiry time, such as incr. */
#define TRACE_TTL_KEPT   UINT64_MAX
#define TRACE_TTL_US_MAX (UINT64_C(1) << 60)

struct trace_record {
    uint64_t key_hash; /* 64 well-mixed bits, which stand for the key */
    uint64_t time_us;  /* Timestamp, which may step back; 0 if the trace has none */
    uint64_t ttl_us;   /* Time to live, TRACE_TTL_KEPT, or 0 if none is given */
    uint32_t size;     /* Bytes of the object; 1 unless `sized` */
    char op;           /* 'r' (read), 'w' (write), 'd' (delete), or a read of listed.h */
    bool sized;        /* The request names a size */
};

/* The size of the whole store of the node that recorded a trace. */
struct trace_store {
    uint64_t keys; /* 0 if the trace does not describe its store */
    uint64_t index_bytes;
    /* Total size of the warm values, before and after compression. */
    uint64_t value_bytes, stored_bytes;
};

/* The properties of a trace. They are known once the reader is open, unless noted otherwise. */
struct trace_traits {
    const char *format; /* The format's name, a static string */
    /* The file has the plain format: lines of KEY [SIZE [OP]], or a table whose header has a column
     * `key`. */
    bool plain;
    bool guessed;      /* Neither a header nor the user has named the columns */
    bool free_columns; /* The format does not fix which column has the key */
    bool sizes, ops, times, ttls;
    double sample_share; /* Share of all keys that was recorded; 1 by default */
    /* Number of comment lines in which the recording server reports missing requests; grows while
     * reading. */
    uint64_t n_gaps;
    bool has_lists; /* Some request is a key of a list; set while reading */
    /* Some requests come from a server that did not record lists; set while reading. */
    bool lacks_lists;
    /* Lines that were skipped as comments because they begin with #, although they look like
     * requests; grows while reading. */
    uint64_t n_rows_as_comments;
    /* Number of the first line with more fields than the header, or 0; set while reading. */
    uint64_t wide_line;
    char unused_columns[128]; /* The names of the header's columns that the plain format ignores */
    bool unused_ttls;         /* A plain trace has a column of TTLs, and `plain_ttls` is off */
    /* The size of the recording node's data, from the trace's latest "# store" comment line; set
     * while reading. */
    struct trace_store store;
    /* A warning that the file may be truncated or not a plain trace; or empty. May be set while
     * reading. */
    char doubt[256];
};

/* Options for the reader. The strings are as the user gave them; NULL or empty if not given. */
struct trace_reader_options {
    const char *format;  /* Value of --trace-format, which overrides the detection */
    const char *columns; /* Value of --columns, for any CSV */
    bool plain_ttls;     /* Use the column `ttl` of a plain trace, which is skipped by default */
};

struct trace_reader;

/* Opens a trace. `path` may be a pipe, or "-" for standard input. `options` may be NULL. On
 * failure, returns NULL with a message in error_text that begins with the path. The reader borrows
 * `path` and error_text. */
struct trace_reader *trace_reader_open(const char *path, const struct trace_reader_options *options,
                                       char *error_text, size_t error_text_size);

const struct trace_traits *trace_reader_traits(const struct trace_reader *reader);

/* Reads up to `n` records. Returns their number, 0 at the end, or -1 with one sentence in the
 * error_text of trace_reader_open(). */
long trace_reader_next(struct trace_reader *reader, struct trace_record *ret_records, size_t n);

/* Closes and frees the reader, which may be NULL. */
void trace_reader_close(struct trace_reader *reader);

#define TRACE_READER_NO_FILE "it describes a trace file, and none is given"

/* Returns why the option `name`, as a table of options has it, would not be used, or NULL. */
const char *trace_reader_why_unused(bool has_file, const char *name);

/* Text for --help: lists the formats, and explains --columns. */
extern const char trace_reader_help[];

#endif
