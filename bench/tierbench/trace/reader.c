/* Opens a trace, chooses its format, and passes on the records of that format. The user's choice
 * comes first, then the first entry of `formats` that recognises the beginning of the file. Any
 * other file is read in the plain format (KEY [SIZE [OP]]), which fails at the first invalid line.
 * No other format may recognise a file that can be a true plain trace: users' scripts rely on
 * unchanged results for such files. */
#include "tierbench/trace/reader.h"

#include "tierbench/trace/formats/foreign.h"
#include "tierbench/trace/formats/lines.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

static const struct trace_format *const formats[] = {
    &format_oracle_general,
    &format_tierkv,
    &format_redis,
    &format_libcachesim,
    &format_meta,
    &format_meta_cdn,
    &format_meta_storage,
    &format_twitter,
    &format_msr,
    &format_arc,
    &format_lirs,
    &format_csv,
    &format_plain,
};
#define N_FORMATS (sizeof(formats) / sizeof(formats[0]))

const char trace_reader_help[] =
    "A trace is recognised by its content. --trace-format names the format instead:\n"
    "  plain          KEY [SIZE [r|w|d]] on each line, or CSV with a column named key\n"
    "  oracleGeneral  binary traces of libCacheSim; libcachesim: the same as text\n"
    "  twitter        Twitter's cache traces\n"
    "  meta           Meta's key-value traces; also meta-cdn and meta-storage\n"
    "  msr            block traces of MSR Cambridge\n"
    "  arc, lirs      traces of the papers on ARC (.lis) and LIRS (.trc)\n"
    "  redis          output of redis-cli monitor\n"
    "  tierkv         output of tierkvd --access-trace\n"
    "  csv            any other CSV, with --columns\n"
    "It may be compressed with zstd, gzip or xz. The file - is standard input.\n"
    "--columns gives key, size, op, time and ttl a number from 1, or a name of the\n"
    "header:\n"
    "  --columns key=3,size=5,op=type,time=ts:ms,ttl=7\n"
    "Only key is needed. Repeat it to join columns. Units are s, ms, us and ns; a\n"
    "time may also be ISO 8601. If a guess is wrong, add header=yes|no or\n"
    "separator=comma|semicolon|tab|bar|blank. Name your own words for operations as\n"
    "in read=0,write=1,delete=2.\n";

struct trace_reader {
    struct parser parser;
    const struct trace_format *format;
    bool has_records, failed;
};

static const struct trace_format *format_by_name(struct parser *parser, const char *name)
{
    char names[200] = "";

    for (size_t i = 0, used = 0; i < N_FORMATS && used < sizeof(names); i++) {
        if (strcasecmp(name, formats[i]->name) == 0) {
            return formats[i];
        }
        used += (size_t)snprintf(names + used, sizeof(names) - used, "%s%s", i > 0 ? ", " : "",
                                 formats[i]->name);
    }
    parser_fail(parser, "--trace-format %s is none of %s", name, names);
    return NULL;
}

/* Chooses the format by the options, or else by the file's content. Returns NULL if the options
 * contradict each other. */
static const struct trace_format *format_choose(struct parser *parser,
                                                const struct trace_format *named)
{
    struct text head = parser_window(parser);

    if (parser->columns != NULL && named != NULL && named != &format_csv) {
        parser_fail(parser, "--columns does not go with --trace-format %s", named->name);
        return NULL;
    }
    if (named != NULL || parser->columns != NULL) {
        bool has_header = named == &format_plain && format_csv.recognises(head);
        return named == NULL || has_header ? &format_csv : named;
    }
    for (size_t i = 0; i < N_FORMATS; i++) {
        if (formats[i]->recognises != NULL && formats[i]->recognises(head)) {
            return formats[i];
        }
    }
    return &format_plain;
}

const char *trace_reader_why_unused(bool has_file, const char *name)
{
    const bool describes_file = strcmp(name, "columns") == 0 || strcmp(name, "trace_format") == 0;

    return describes_file && !has_file ? TRACE_READER_NO_FILE : NULL;
}

static bool is_given(const char *option)
{
    return option != NULL && *option != '\0';
}

/* Opens the input, refuses archives and empty files, chooses the format, and starts its parser.
 * Returns 0 or -1. */
static int reader_start(struct trace_reader *reader, const struct trace_reader_options *options)
{
    struct parser *parser = &reader->parser;
    struct input *input = &parser->input;

    parser->columns = is_given(options->columns) ? options->columns : NULL;
    parser->plain_ttls = options->plain_ttls;
    parser->named = is_given(options->format) && strcasecmp(options->format, "auto") != 0;
    if (parser->named && (reader->format = format_by_name(parser, options->format)) == NULL) {
        return -1;
    }
    if (input_open(input, parser->path) != 0) {
        return parser_fail(parser, "%s", input->why);
    }
    /* Skip a byte order mark, and refuse archives and other wrapped data. Do neither for the binary
     * format oracleGeneral: its first bytes may happen to equal the magic number of another file
     * type. */
    if (reader->format != &format_oracle_general &&
        !format_oracle_general.recognises(parser_window(parser))) {
        input->at +=
            text_begins(parser_window(parser), BYTE_ORDER_MARK) ? strlen(BYTE_ORDER_MARK) : 0;
        if (foreign_refuse_wrapped(parser) != 0) {
            return -1;
        }
        line_take_separator(parser);
    }
    if (input->at == input->end) {
        return parser_fail(parser, "the file is empty");
    }
    reader->format = format_choose(parser, reader->format);
    if (reader->format == NULL) {
        return -1;
    }
    parser->traits = reader->format->traits;
    parser->traits.format = reader->format->name;
    parser->traits.free_columns = reader->format == &format_plain || reader->format == &format_csv;
    parser->traits.sample_share = 1;
    /* The extra byte avoids an allocation of 0 bytes. */
    parser->state = calloc(1, reader->format->state_bytes + 1);
    if (parser->state == NULL) {
        return parser_fail(parser, "out of memory");
    }
    if (reader->format->start == NULL) {
        return 0;
    }
    return reader->format->start(parser);
}

struct trace_reader *trace_reader_open(const char *path, const struct trace_reader_options *options,
                                       char *error_text, size_t error_text_size)
{
    static const struct trace_reader_options none;
    struct trace_reader *reader = calloc(1, sizeof(*reader));

    if (reader == NULL) {
        snprintf(error_text, error_text_size, "%s: out of memory", path);
        return NULL;
    }
    reader->parser.path = path;
    reader->parser.error_text = error_text;
    reader->parser.error_text_size = error_text_size;
    if (reader_start(reader, options == NULL ? &none : options) != 0) {
        trace_reader_close(reader);
        return NULL;
    }
    return reader;
}

const struct trace_traits *trace_reader_traits(const struct trace_reader *reader)
{
    return &reader->parser.traits;
}

long trace_reader_next(struct trace_reader *reader, struct trace_record *ret_records, size_t n)
{
    if (reader->failed || n == 0) {
        return reader->failed ? -1 : 0;
    }
    long result = reader->format->read(&reader->parser, ret_records, n);
    if (result == 0 && !reader->has_records) {
        result = parser_fail(&reader->parser, "the trace is empty: it has no requests");
    }
    reader->has_records = true;
    reader->failed = result < 0;
    return result;
}

void trace_reader_close(struct trace_reader *reader)
{
    if (reader != NULL) {
        input_close(&reader->parser.input);
        free(reader->parser.state);
        free(reader);
    }
}
