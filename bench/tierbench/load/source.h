/* Chooses the requests of a benchmark, by Zipf's law or from a trace. `tierbench run` and
 * `tierbench replay` share it, so that both use the same load.
 *
 * Keys are numbers in [0, keys), and workload_key() makes their names. The value of a key always
 * has the same size. Popular keys are scattered over the order of keys, and so are keys that are
 * neighbours in a trace, unless they are neighbours in one of its lists.
 */
#ifndef TIERKV_BENCH_TIERBENCH_LOAD_SOURCE_H
#define TIERKV_BENCH_TIERBENCH_LOAD_SOURCE_H

#include "tierbench/base/options.h"
#include "tierbench/load/folders.h"
#include "tierbench/load/workload.h"
#include "tierbench/trace/trace.h"

#include <jansson.h>
#include <stdatomic.h>

/* X(type, field, default, minimum, maximum, help), for the program's table of options. */
#define SOURCE_OPTIONS(X)                                                                          \
    X(count, keys, "1000000", 1, 1e10, "Number of distinct keys. A trace has its own.")            \
    X(text, value_bytes, "", 0, 0,                                                                 \
      "Size of values: N, a range N-M (each doubling equally likely), or trace for its sizes. "    \
      "[256; trace for a published format with sizes]")                                            \
    X(text, columns, "", 0, 0, "Columns of a CSV trace. See tierbench simulate --help.")           \
    X(text, trace_format, "", 0, 0, "Format of the trace, if its content does not tell it.")       \
    X(real, read_share, "0.95", 0, 1, "Share of reads; the rest are writes. A trace has its own.") \
    X(real, zipf, "0.99", 0, 0.9999, "Skew of Zipf's law; with 0, all keys are equally popular.")  \
    X(text, generate, "", 0, 0,                                                                    \
      "Generated trace: zipf, shift or scan. See tierbench simulate --help.")                      \
    X(count, requests, "0", 0, 1e18,                                                               \
      "Number of requests, with no warm-up; 0 sends them for --seconds.")                          \
    X(count, seed, "1", 0, 1e18, "Seed of the random numbers. A trace has its own.")

struct source_options {
#define X(type, field, text_default, least, most, help) OPTION_FIELD_##type(field)
    SOURCE_OPTIONS(X)
#undef X
    const char *trace; /* Path of a trace file; NULL if none */
    bool cuts_trace;   /* Load only the first `requests` requests of the trace, and their keys */
};

/* Returns why this load would not use the option `name`, or NULL. Also knows the options `warmup`
 * and `seconds` of the commands that measure for a time. */
const char *source_why_unused(const struct source_options *options, double warmup_seconds,
                              const char *name);

/* Number of requests that a thread takes from the shared source in one batch. */
#define SOURCE_SHARE 64

struct source {
    uint64_t keys;
    double read_share;
    uint64_t requests_max;
    bool from_trace;
    bool deletes;           /* The trace deletes keys, so that a key may be absent */
    bool timed;             /* The requests have timestamps */
    struct trace trace;     /* Valid if `from_trace`; repeats when it ends */
    struct zipf zipf;       /* Chooses the keys if there is no trace */
    uint32_t *key_sizes;    /* Value size of each key; NULL unless the sizes come from the trace */
    struct folders folders; /* The order of the keys; zeroed unless the trace has lists */
    uint32_t value_bytes_least, value_bytes_most;
    _Atomic uint64_t taken; /* Number of requests handed out to the threads so far */
};

/* One thread's position in the requests. The thread takes a batch of SOURCE_SHARE requests at a
 * time from the shared source. */
struct source_cursor {
    struct workload_random random;
    uint64_t next, end;
    /* The arrays below hold the trace's requests with numbers in [first, end). */
    uint64_t first;
    uint64_t times_us[SOURCE_SHARE];
    uint32_t numbers[SOURCE_SHARE];
    char ops[SOURCE_SHARE];
    char list_ops[FOLDERS_LIST_KEYS_MAX]; /* The flags of each key in the list that began last */
};

struct source_request {
    uint64_t key;
    /* Time since the first request, if the source has timestamps. Keeps rising when the trace
     * repeats. */
    uint64_t time_us;
    char op; /* 'r' (read), 'w' (write) or 'd' (delete) */
    /* Each key of a list is a read with the flags of trace/listed.h here. Other requests have 0. */
    char listed;
    /* The first key of a list has its length: the list is [key, key + list_keys). The other keys
     * have 0. So whoever gets the first key can play the whole list, and all skip the others. */
    uint32_t list_keys;
};

/* Loads or generates the trace, or sets up the Zipf distribution. Returns 0, or -1 with one
 * sentence in error_text. Does not keep the strings of the options. */
int source_open(struct source *source, const struct source_options *options, char *error_text,
                size_t error_text_size);
void source_close(struct source *source);

/* Prepares repetition number `round` of the measurement, counted from 0. A generated trace is made
 * again with its seed plus `round`, which may change `source->keys`. Returns 0, or -1 after a
 * message on stderr. */
int source_begin_round(struct source *source, const struct source_options *options, uint64_t round);

/* Returns the random seed of the first round. The result is meaningless for a trace that was read
 * from a file. */
uint64_t source_seed(const struct source *source, const struct source_options *options);

/* Restarts the requests; no cursor may be in use. A trace gives the same requests again. Without a
 * trace, the requests depend on the seeds of the cursors. */
void source_rewind(struct source *source);

void source_cursor_init(struct source_cursor *cursor, uint64_t seed);

/* Gets the next request, or returns false if none is left. Any thread may call this with a cursor
 * of its own. Exits with a message if the temporary files of the trace cannot be read. */
bool source_next(struct source *source, struct source_cursor *cursor,
                 struct source_request *ret_request);

/* Returns the first key of the folder (folders.h) that has `key`. */
static inline uint64_t source_folder_first(const struct source *source, uint64_t key)
{
    return source->folders.firsts != NULL ? source->folders.firsts[key] : key;
}

/* Returns the size of the key's value, from WORKLOAD_VALUE_BYTES_MIN to TIERS_VALUE_BYTES_MAX. */
uint32_t source_value_bytes(const struct source *source, uint64_t key);

uint32_t source_value_bytes_max(const struct source *source);

/* Returns the total size of the values of all keys. */
uint64_t source_value_bytes_all(const struct source *source);

/* Appends a sentence to the JSON array `findings` if a round sent only a part of a trace, or all of
 * it at least twice. `sent_least` and `sent_most` count the requests of a round, with its warm-up.
 * `trace_requests` is 0 without a trace. */
void source_tell_coverage(json_t *findings, uint64_t trace_requests, uint64_t sent_least,
                          uint64_t sent_most);

/* Writes one line such as "zipf 0.99, 1000000 keys, ..." for the head of a report. Cuts it only
 * between characters. */
void source_describe(const struct source *source, const struct source_options *options, char *text,
                     size_t text_size);

#endif
