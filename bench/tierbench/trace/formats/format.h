/* The interface between the trace reader and the file formats. Each format implements struct
 * trace_format, and works on a struct parser. The window is the input that is buffered but not yet
 * consumed. */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_FORMAT_H
#define TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_FORMAT_H

#include "tierbench/trace/formats/input.h"
#include "tierbench/trace/reader.h"

/* A string in the input buffer (the window), without a terminating NUL. */
struct text {
    const char *bytes;
    size_t length;
};

/* One line of a trace can stand for many requests, through a repeat count or a range of blocks.
 * This struct describes the line's requests that were not yet returned to the caller. */
struct expansion {
    struct trace_record record;
    uint64_t left;
    /* If true, the requests have consecutive numbers as keys. If false, all repeat the key of
     * `record`. */
    bool counts;
    uint64_t key; /* The next key number, if `counts` is set */
};

/* The most requests that one line may stand for. */
#define EXPANSION_MAX 10000000

struct parser {
    struct input input;
    struct trace_traits traits;
    void *state; /* The format's private state; initially zeroed */
    /* The user gave --trace-format, so checks that the file resembles the format are skipped. */
    bool named;
    const char *columns; /* Value of --columns, or NULL; valid only during start() */
    /* Use the column `ttl` of a CSV file that is read by its header alone, without --columns. */
    bool plain_ttls;

    struct text line; /* The line being parsed, without its newline */
    uint64_t line_number;
    bool line_is_open; /* The file ends in this line, without a newline */
    struct expansion expansion;
    /* Field separator from a first line such as "sep=;", or as the CSV format has detected it; 0 if
     * unknown. */
    char separator;
    /* If several files were concatenated: the number of the line at which the latest one is known
     * to begin. */
    uint64_t joined_line;
    /* Is the current line a request, though it begins with #? Optional; start() may set it. */
    bool (*comment_is_row)(struct parser *parser);

    const char *path;
    char *error_text;
    size_t error_text_size;
};

struct trace_format {
    const char *name;
    size_t state_bytes;
    /* What traces of this format contain (sizes, times, …). Set only the bool fields; start() may
     * change the parser's copy. */
    struct trace_traits traits;
    /* Does the file look like this format? `head` is its beginning: 128 KiB, if it has so much.
     * Optional. */
    bool (*recognises)(struct text head);
    /* Reads what precedes the requests. Returns 0 or -1. Optional. */
    int (*start)(struct parser *parser);
    /* Reads up to `n` records; `n` is not 0. Returns their number, 0 at the end, or -1. */
    long (*read)(struct parser *parser, struct trace_record *ret_records, size_t n);
};

extern const struct trace_format format_arc, format_csv, format_libcachesim, format_lirs,
    format_meta, format_meta_cdn, format_meta_storage, format_msr, format_oracle_general,
    format_plain, format_redis, format_tierkv, format_twitter;

/* Returns the buffered input that is not yet consumed. */
static inline struct text parser_window(const struct parser *parser)
{
    return (struct text){parser->input.at, (size_t)(parser->input.end - parser->input.at)};
}

/* Both functions set the error text and return -1. parser_fail_at_line() adds the number and text
 * of the current line, and then `advice`, which may be NULL. */
__attribute__((cold, format(printf, 2, 3))) int parser_fail(struct parser *parser,
                                                            const char *format, ...);
__attribute__((cold)) int parser_fail_at_line(struct parser *parser, const char *why,
                                              const char *advice);

/* Records a warning about the file; reading continues. Only the first warning is kept, and none if
 * the user has named the format. `advice` may be NULL. */
__attribute__((cold)) void parser_doubt(struct parser *parser, const char *why, const char *advice);

/* Reads more input into the window. Returns 0, or -1 after setting the error text. */
int parser_fill(struct parser *parser);

/* Fills the window, unless it has `bytes` already or the input has ended. Returns 0 or -1. */
static inline int parser_need(struct parser *parser, size_t bytes)
{
    if (parser_window(parser).length >= bytes || parser->input.ended) {
        return 0;
    }
    return parser_fill(parser);
}

/* Makes the hash of a key that is a number. No two numbers get the same. The constants are those of
 * SplitMix64 (Steele, Lea, Flood 2014). */
static inline uint64_t hash_of_number(uint64_t number)
{
    number += 0x9e3779b97f4a7c15;
    number = (number ^ (number >> 30)) * 0xbf58476d1ce4e5b9;
    number = (number ^ (number >> 27)) * 0x94d049bb133111eb;
    return number ^ (number >> 31);
}

#endif
