/* The plain format: `KEY [SIZE [OP]]` on each line, or the columns that a first line names. */
#include "tierbench/trace/formats/values.h"

enum { COLUMN_KEY, COLUMN_SIZE, COLUMN_OP, COLUMNS };

struct plain {
    size_t columns[COLUMNS];
    struct op_memo ops;
    struct fields fields;
};

static char plain_op(struct text text)
{
    return text_is_among(text, "r read get ")        ? 'r'
           : text_is_among(text, "w write put set ") ? 'w'
           : text_is_among(text, "d delete ")        ? 'd'
                                                     : 0;
}

static bool plain_split(struct text line, struct fields *fields)
{
    if (fields_split_words(line, fields)) {
        return true;
    }
    fields_split_trimmed(line, ',', fields);
    return memchr(line.bytes, '\0', line.length) == NULL;
}

static struct text plain_field(const struct plain *plain, size_t column)
{
    size_t i = plain->columns[column];

    return i < plain->fields.n ? plain->fields.at[i] : (struct text){"", 0};
}

static int plain_parse(struct parser *parser, struct trace_record *record)
{
    struct plain *plain = parser->state;

    if (parser->line_is_open && parser->line.length > 4096) {
        return parser_fail_at_line(parser, "the line is too long", NULL);
    }
    if (!plain_split(parser->line, &plain->fields)) {
        return parser_fail_at_line(parser, "not text", NULL);
    }
    if (plain->fields.n == 0) {
        return 0;
    }
    struct text key = plain_field(plain, COLUMN_KEY), size = plain_field(plain, COLUMN_SIZE);
    struct text op = plain_field(plain, COLUMN_OP);
    if (key.length == 0) {
        return parser_fail_at_line(parser, "no key", NULL);
    }
    *record =
        (struct trace_record){hash_of_text(key), .size = 1, .op = 'r', .sized = size.length > 0};
    if (record->sized && !number_parse_32(size, &record->size)) {
        return parser_fail_at_line(parser, "the size is not a number below 2^32", NULL);
    }
    if (op.length > 0 && (record->op = op_parse(&plain->ops, op, plain_op)) == 0) {
        return parser_fail_at_line(parser, "the operation must be r, w or d", NULL);
    }
    return 1;
}

static int plain_start(struct parser *parser)
{
    static const char *const names[COLUMNS] = {"key", "size", "op"};
    struct plain *plain = parser->state;
    struct text rest = {parser->input.at, (size_t)(parser->input.end - parser->input.at)}, line;
    uint64_t n_lines = 0;

    if (line_peek(&rest, true, &line, &n_lines)) {
        (void)plain_split(line, &plain->fields);
    }
    for (size_t column = 0; column < COLUMNS; column++) {
        plain->columns[column] = FIELDS_MAX;
        for (size_t i = 0; i < plain->fields.n; i++) {
            if (text_is(plain->fields.at[i], names[column])) {
                plain->columns[column] = i;
            }
        }
    }
    if (plain->columns[COLUMN_KEY] != FIELDS_MAX) {
        parser->input.at = parser->input.end - rest.length;
        parser->line_number = n_lines;
        return 0;
    }
    for (size_t column = 0; column < COLUMNS; column++) {
        plain->columns[column] = column;
    }
    return 0;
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
