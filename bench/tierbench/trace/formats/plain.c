/* The plain format: `KEY [SIZE [OP]]` on each line. csv.c reads plain traces that have a header.
 *
 * - Commas separate the fields, or blanks if the line has no comma.
 * - KEY is any word. SIZE is in bytes. OP is r, w or d, or another usual word; the default is r.
 * - Empty lines and lines that begin with # are skipped.
 *
 * This format gets every file that no other format recognises. So it checks whether the file is
 * plausible, unless the user has named the format. Every valid trace must be read as in release
 * 0.1.0, so an uncertain case gives only a warning.
 */
#include "tierbench/trace/formats/foreign.h"
#include "tierbench/trace/formats/table.h"
#include "tierbench/trace/formats/values.h"

/* The longest last line that is accepted without a newline. */
#define OPEN_LINE_BYTES_MAX 4096

struct plain {
    /* All lines so far are single numbers. So this may be a trace in the LIRS format (lirs.c), in
     * which a line "*" is no request. */
    bool only_numbers;
    /* A hint for error messages if the file seems not to be a table at all, such as "it looks like
     * JSON"; or NULL. */
    const char *no_table;
    uint64_t n_requests; /* Requests read so far */
    size_t n_fields_min; /* The fewest fields of any request so far */
    uint64_t n_rows_as_comments;
    struct row_shape shape; /* The field layout of the first request */
    struct op_memo ops;
    struct fields fields;
};

/* Returns r, w or d for an operation's name, or else 0. Numeric codes, such as SCSI opcodes, are
 * refused: they are accepted only where a header or --columns identifies the operation's column. */
static char plain_op(struct text text)
{
    return begins_with_digit(text) ? 0 : op_of_word(text);
}

static int plain_refuse(struct parser *parser, const char *why)
{
    const struct plain *plain = parser->state;
    const char *advice = plain->no_table != NULL ? plain->no_table
                         : plain->fields.n > 1   ? COLUMNS_ADVICE
                                                 : NULL;

    /* Omit the advice after many good lines: the file is then a plain trace with one bad line. */
    return parser_fail_at_line(parser, why, plain->n_requests < SAMPLE_LINES_MAX ? advice : NULL);
}

/* Checks a line with more than three fields, or without a newline. Returns 0 or -1. */
static int plain_check_unusual(struct parser *parser)
{
    const struct plain *plain = parser->state;

    /* Extra fields suggest another format, and cause a warning. But not if the line has a size and
     * a one-letter operation. */
    bool complete = plain->fields.n > 2 && text_trim(plain->fields.at[1]).length > 0 &&
                    text_trim(plain->fields.at[2]).length == 1;
    for (size_t i = 3; i < plain->fields.n && !complete; i++) {
        struct text extra = text_trim(plain->fields.at[i]);
        if (text_begins(extra, "#")) {
            break;
        }
        if (extra.length > 0) {
            parser_doubt(parser, "it has more fields than KEY SIZE OP", COLUMNS_ADVICE);
        }
    }
    if (parser->line_is_open && parser->line.length > OPEN_LINE_BYTES_MAX) {
        return parser_fail_at_line(parser, "the line is too long", NULL);
    }
    if (parser->line_is_open &&
        line_seems_cut(plain->fields.n, plain->n_fields_min, plain->n_requests)) {
        parser_doubt(parser, LINE_CUT_DOUBT, NULL);
    }
    return 0;
}

ALWAYS_INLINE int plain_parse(struct parser *parser, struct trace_record *record)
{
    struct plain *plain = parser->state;
    const struct fields *fields = &plain->fields;

    if (!fields_split_plain(parser->line, &plain->fields)) {
        return parser_fail_at_line(parser, "not text", NULL);
    }
    if (fields->n == 0) {
        return 0;
    }
    struct text key = text_trim(fields->at[0]), size = {0}, op = {0};
    if (key.length == 0) {
        return plain_refuse(parser, "no key");
    }
    if (fields->n > 1) {
        size = text_trim(fields->at[1]);
        op = fields->n > 2 ? text_trim(fields->at[2]) : op;
    } else if (plain->only_numbers && key.length == 1 && key.bytes[0] == '*') {
        return 0;
    }
    plain->only_numbers &= fields->n == 1 && begins_with_digit(key);
    *record = (struct trace_record){
        .key_hash = hash_of_text(key), .size = 1, .op = 'r', .sized = size.length > 0};
    if (size.length > 0 && !number_parse_32(size, &record->size)) {
        return plain_refuse(parser, "the size is not a number below 2^32");
    }
    if (op.length > 0 && (record->op = op_parse(&plain->ops, op, plain_op)) == 0) {
        return plain_refuse(parser, "the operation must be r, w or d");
    }
    if ((fields->n > 3 || parser->line_is_open) && !parser->named &&
        plain_check_unusual(parser) != 0) {
        return -1;
    }
    plain->n_fields_min = fields->n < plain->n_fields_min ? fields->n : plain->n_fields_min;
    plain->n_requests++;
    return 1;
}

/* Counts the lines that begin with # but look like requests, for a warning. A single such line
 * before the first request is taken for a title, and causes no warning. Always returns false: the
 * line stays a comment. */
static bool plain_comment_is_row(struct parser *parser)
{
    struct plain *plain = parser->state;

    (void)fields_split_plain(parser->line, &plain->fields);
    if (row_shape_fits(&plain->shape, parser->line, &plain->fields) &&
        ++plain->n_rows_as_comments + plain->n_requests > 1) {
        parser->traits.n_rows_as_comments = plain->n_rows_as_comments;
    }
    return false;
}

static int plain_start(struct parser *parser)
{
    struct plain *plain = parser->state;
    struct sample sample;

    plain->n_fields_min = 3;
    if (parser->named) {
        return 0;
    }
    parser->traits.guessed = true;
    sample_take(parser_window(parser), &sample);
    plain->only_numbers = true;
    for (size_t i = 0; i < sample.n; i++) {
        plain->only_numbers &= text_is_number(text_trim(sample.lines[i]));
    }
    if (sample.n > 0) {
        (void)fields_split_plain(sample.lines[0], &plain->fields);
        row_shape_take(&plain->fields, 0, &plain->shape);
        parser->comment_is_row = plain_comment_is_row;
    }
    if (parser->separator == ';' || parser->separator == '|') {
        parser_doubt(parser, "its first line names a separator, and no column is named key",
                     COLUMNS_ADVICE);
    }
    plain->no_table = foreign_doubt_lookalike(parser);
    return foreign_refuse_lookalike(parser);
}

static long plain_read(struct parser *parser, struct trace_record *ret_records, size_t n)
{
    return lines_read(parser, ret_records, n, plain_parse);
}

const struct trace_format format_plain = {
    .name = "plain",
    .state_bytes = sizeof(struct plain),
    .traits = {.plain = true, .sizes = true, .ops = true},
    .start = plain_start,
    .read = plain_read,
};
