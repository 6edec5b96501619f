/* What a format of traces implements, and what it gets from the reader. */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_FORMAT_H
#define TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_FORMAT_H

#include "tierbench/trace/formats/input.h"
#include "tierbench/trace/reader.h"

/* Bytes in the window of the input, without a NUL behind them. */
struct text {
    const char *bytes;
    size_t length;
};

/* The requests of one line that are not yet passed on. */
struct expansion {
    struct trace_record record;
    uint64_t left;
    bool counts;  /* Their keys are numbers in a row, instead of the key of `record` */
    uint64_t key; /* The next of these numbers */
};

/* A line that stands for more requests is refused. */
#define EXPANSION_MAX 10000000

struct parser {
    struct input input;
    struct trace_traits traits;
    void *state;         /* The format's own; zeros at first */
    bool named;          /* The user has named the format, so that it need not look plausible */
    const char *columns; /* Of --columns, or NULL; valid only during start() */
    bool plain_ttls;     /* As in struct trace_reader_options */

    struct text line; /* The line being parsed, without its end */
    uint64_t line_number;
    bool line_is_open; /* The file ends inside it */
    struct expansion expansion;
    char separator;       /* Of a first line such as sep=; or of the table; or 0 */
    uint64_t joined_line; /* The last line that is known to begin a joined file */
    /* Is the current line a request, though it begins with #? Optional; start() may set it. */
    bool (*comment_is_row)(struct parser *parser);

    const char *path;
    char *error_text;
    size_t error_text_size;
};

struct trace_format {
    const char *name;
    size_t state_bytes;
    struct trace_traits traits; /* Only the flags count. start() may change them */
    /* Does the file look like this format? `head` is its beginning: 128 KiB, if it has so much.
     * Optional. */
    bool (*recognises)(struct text head);
    /* Reads what precedes the requests. Returns 0 or -1. Optional. */
    int (*start)(struct parser *parser);
    /* As trace_reader_next(); `n` is not 0. */
    long (*read)(struct parser *parser, struct trace_record *ret_records, size_t n);
};

extern const struct trace_format format_arc, format_csv, format_libcachesim, format_lirs,
    format_meta, format_meta_cdn, format_meta_storage, format_msr, format_oracle_general,
    format_plain, format_redis, format_tierkv, format_twitter;

/* What is left in the window. */
static inline struct text parser_window(const struct parser *parser)
{
    return (struct text){parser->input.at, (size_t)(parser->input.end - parser->input.at)};
}

/* These write the sentence for the user and return -1. The second adds the number and the text of
 * the current line. `advice` follows that, and may be NULL. */
__attribute__((cold, format(printf, 2, 3))) int parser_fail(struct parser *parser,
                                                            const char *format, ...);
__attribute__((cold)) int parser_fail_at_line(struct parser *parser, const char *why,
                                              const char *advice);

/* Notes a warning about a file that is read all the same. The first one stays. There is none if the
 * user has named the format. `advice` may be NULL. */
__attribute__((cold)) void parser_doubt(struct parser *parser, const char *why, const char *advice);

/* input_fill(), with the sentence for the user if it fails. */
int parser_fill(struct parser *parser);

/* Fills the window, unless it has `bytes` already or the input has ended. Returns 0 or -1. */
static inline int parser_need(struct parser *parser, size_t bytes)
{
    return parser_window(parser).length >= bytes || parser->input.ended ? 0 : parser_fill(parser);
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
