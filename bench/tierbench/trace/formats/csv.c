/* Reads CSV traces in two modes: with --columns, or as the plain format with a header that has a
 * field `key`.
 *
 * The plain mode is lenient: a row may lack fields at its end, each row may have commas or blanks,
 * a quote need not be closed, and an unreadable time or TTL is skipped. With --columns these are
 * errors.
 *
 * In plain mode a row that begins with # is a comment, even if it looks like a request; such rows
 * are counted for a warning. With --columns such a row is a request.
 */
#include "tierbench/trace/formats/columns.h"
#include "tierbench/trace/formats/foreign.h"
#include "tierbench/trace/formats/table.h"
#include "tierbench/trace/formats/twitter.h"

#include <stdio.h>

#define HEADER_BYTES_MAX 4096

struct csv {
    struct columns columns;
    bool lenient;
    size_t n_fields_needed;
    size_t n_fields_max; /* A row with more fields causes a warning */
    struct row_shape shape;
    char header[HEADER_BYTES_MAX]; /* Kept because concatenated files repeat the header */
    size_t header_length;          /* 0 if the header is missing or too long */

    uint64_t n_requests;
    size_t n_fields_min; /* The fewest fields of any request so far */
    uint64_t time_us;    /* Time of the last request */
    struct op_memo ops;
    struct fields fields;
    /* Buffer for a key after unescaping its quotes. */
    char key[INPUT_KEPT_BYTES_MAX + INPUT_PIECE_BYTES + TABLE_ROW_MORE_BYTES];
};

static bool csv_recognises(struct text head)
{
    struct columns columns;

    return columns_of_header(head, &columns);
}

ALWAYS_INLINE bool has(const struct csv *csv, enum column column)
{
    return csv->columns.at[column] < csv->fields.n;
}

ALWAYS_INLINE struct text field(const struct csv *csv, enum column column)
{
    return text_trim(csv->fields.at[csv->columns.at[column]]);
}

/* Replaces each "" in a quoted key by one quote character. */
static void unescape_key(struct csv *csv, struct text line)
{
    if (!has(csv, COLUMN_KEY)) {
        return;
    }
    struct text *key = &csv->fields.at[csv->columns.at[COLUMN_KEY]];
    if (key->bytes == line.bytes || key->bytes[-1] != '"' ||
        memchr(key->bytes, '"', key->length) == NULL) {
        return;
    }
    size_t n = 0;
    for (size_t i = 0; i < key->length; i += 1 + (key->bytes[i] == '"')) {
        csv->key[n++] = key->bytes[i];
    }
    *key = (struct text){csv->key, n};
}

/* If the key was quoted in the line, widens the key's field to include the two quotes, which
 * splitting the line has stripped. */
static void requote_key(struct csv *csv, struct text line)
{
    if (!has(csv, COLUMN_KEY)) {
        return;
    }
    struct text *key = &csv->fields.at[csv->columns.at[COLUMN_KEY]];
    if (key->bytes != line.bytes && key->bytes[-1] == '"') {
        *key = (struct text){key->bytes - 1, key->length + 2};
    }
}

/* Whether the line has an unclosed quote that belongs to its key. Such a row does not continue on
 * the next line. */
static bool key_opens_quote(struct csv *csv, struct text line)
{
    if (table_split(line, csv->columns.separator, &csv->fields) != NULL) {
        return false;
    }
    (void)fields_split_plain(line, &csv->fields);
    return has(csv, COLUMN_KEY) && text_begins(field(csv, COLUMN_KEY), "\"");
}

/* Whether two tabs in a row only align the columns. The size's field is then empty, and the size
 * appears in the operation's field. */
ALWAYS_INLINE bool tabs_align(const struct csv *csv)
{
    return csv->columns.separator == '\t' && csv->columns.bare && has(csv, COLUMN_SIZE) &&
           has(csv, COLUMN_OP) && field(csv, COLUMN_SIZE).length == 0 &&
           text_is_number(field(csv, COLUMN_OP));
}

/* Splits a line that has a quote or a NUL, or not the usual number of fields. Returns 0 or -1. */
static int split_unusual(struct parser *parser)
{
    struct csv *csv = parser->state;
    char separator = csv->columns.separator;

    if (memchr(parser->line.bytes, '\0', parser->line.length) != NULL) {
        return parser_fail_at_line(parser, "not text", NULL);
    }
    if (csv->columns.bare && csv->columns.n_fields == 1 &&
        (separator == TABLE_ONE_COLUMN || line_is_phrase(parser->line))) {
        csv->columns.separator = TABLE_ONE_COLUMN;
        (void)fields_split(parser->line, TABLE_ONE_COLUMN, &csv->fields);
        return 0;
    }
    if (csv->columns.bare && (separator == ' ' || key_opens_quote(csv, parser->line))) {
        (void)fields_split_plain(parser->line, &csv->fields);
        return 0;
    }
    int result = table_split_line(parser, separator, &csv->fields);
    if (result < 0) {
        return -1;
    }
    if (result == 0 && !csv->lenient) {
        return parser_fail_at_line(parser, "a quote is not closed", NULL);
    }
    bool other_separator = separator == ',' ? csv->fields.n == 1
                           : separator == '\t'
                               ? csv->fields.n != csv->columns.n_fields || tabs_align(csv)
                               : separator == ' ';
    if (csv->lenient && (result == 0 || other_separator)) {
        (void)fields_split_plain(parser->line, &csv->fields);
    } else if (csv->columns.bare) {
        requote_key(csv, parser->line);
    } else {
        unescape_key(csv, parser->line);
    }
    return 0;
}

ALWAYS_INLINE int csv_split(struct parser *parser)
{
    struct csv *csv = parser->state;
    struct text line = parser->line;
    bool simple;

    if (csv->columns.separator != ' ') {
        simple = fields_split(line, csv->columns.separator, &csv->fields);
    } else {
        simple =
            fields_split_words(line, &csv->fields) && memchr(line.bytes, '"', line.length) == NULL;
    }
    if (simple && (csv->fields.n == csv->columns.n_fields || !csv->lenient) && !tabs_align(csv)) {
        return 0;
    }
    return split_unusual(parser);
}

/* Parses a whole size written as a floating-point number, such as 512.0 or 1e+05. */
static bool size_parse_unusual(struct text text, uint32_t *ret_size)
{
    const char *point = memchr(text.bytes, '.', text.length);
    uint64_t millionths;

    /* Refuse ambiguous forms: 1.000 may mean a thousand, and 12e3 may be hexadecimal. */
    if (!text_has(text, "e+") &&
        (point == NULL || !text_is_among(text_from(text, point), ".0 .00 "))) {
        return false;
    }
    if (!duration_parse(text, UNIT_S, &millionths) || millionths % 1000000 != 0 ||
        millionths / 1000000 > UINT32_MAX) {
        return false;
    }
    *ret_size = (uint32_t)(millionths / 1000000);
    return true;
}

/* Parses all fields except the key into the record. Returns NULL, or an error message. */
ALWAYS_INLINE const char *csv_convert(struct csv *csv, struct trace_record *record)
{
    if (has(csv, COLUMN_SIZE)) {
        struct text text = field(csv, COLUMN_SIZE);
        record->sized = text.length > 0 && (number_parse_32(text, &record->size) ||
                                            size_parse_unusual(text, &record->size));
        if (!record->sized && !field_is_missing(text)) {
            return "the size is not a number below 2^32";
        }
    }
    if (has(csv, COLUMN_OP)) {
        struct text text = field(csv, COLUMN_OP);
        char op = csv->columns.n_words > 0 ? columns_op_of(&csv->columns, text) : 0;
        if (text.length > 0) {
            if (op == 0) {
                op = op_parse(&csv->ops, text, op_of_word);
            }
            record->op = op;
            if (op == 0) {
                return "the operation must be r, w or d, or a word such as get, set or delete; "
                       "--columns takes others, as in read=0,write=1";
            }
        }
    }
    if (has(csv, COLUMN_TIME)) {
        struct text text = field(csv, COLUMN_TIME);
        uint64_t time_us;
        if (time_parse(text, csv->columns.time_unit, &time_us)) {
            csv->time_us = time_us;
        } else if (!csv->lenient && (csv->n_requests == 0 || !field_is_missing(text))) {
            return "the time is neither a number in its unit nor ISO 8601";
        }
    }
    record->time_us = csv->time_us;
    if (has(csv, COLUMN_TTL)) {
        struct text text = field(csv, COLUMN_TTL);
        if (text.length > 0 && !ttl_parse(text, csv->columns.ttl_unit, &record->ttl_us) &&
            !csv->lenient && !field_is_missing(text)) {
            return "the TTL is not a number";
        }
        if (has(csv, COLUMN_OP)) {
            ttl_keep_for(field(csv, COLUMN_OP), record);
        }
    }
    return NULL;
}

/* Fails with the message `why`. But returns 0 for a row of separators alone, which is how
 * spreadsheets write an empty row. */
static int csv_refuse(struct parser *parser, const char *why)
{
    const struct csv *csv = parser->state;

    for (size_t i = 0; i < csv->fields.n; i++) {
        if (text_trim(csv->fields.at[i]).length > 0) {
            return parser_fail_at_line(parser, why, NULL);
        }
    }
    return 0;
}

/* Records a warning about a row with more fields than the header, unless the extra fields are empty
 * or a comment. */
__attribute__((cold)) static void note_wide_row(struct parser *parser)
{
    struct csv *csv = parser->state;

    for (size_t i = csv->columns.n_fields; i < csv->fields.n; i++) {
        struct text extra = text_trim(csv->fields.at[i]);
        if (text_begins(extra, "#")) {
            return;
        }
        if (extra.length == 0) {
            continue;
        }
        if (csv->lenient && csv->columns.n_fields == 1) {
            parser_doubt(parser, "a line such as 'room 101' counts as the key 'room'",
                         "--columns key=key takes the whole line");
        } else {
            parser->traits.wide_line = parser->line_number;
        }
        csv->n_fields_max = FIELDS_MAX;
        return;
    }
}

ALWAYS_INLINE bool is_header(const struct csv *csv, struct text line)
{
    return line.length == csv->header_length && line.bytes[0] == csv->header[0] &&
           memcmp(line.bytes, csv->header, line.length) == 0;
}

static bool csv_comment_is_row(struct parser *parser)
{
    struct csv *csv = parser->state;
    struct text line = parser->line;

    /* The line is a comment if the first column is a size, operation, time or TTL: these never
     * begin with #. */
    for (size_t column = COLUMN_SIZE; column < COLUMNS; column++) {
        if (csv->columns.at[column] == 0) {
            return false;
        }
    }
    (void)table_split(line, csv->columns.separator, &csv->fields);
    if (!row_shape_fits(&csv->shape, line, &csv->fields) ||
        is_header(csv, text_from(line, line.bytes + 1))) {
        return false;
    }
    parser->traits.n_rows_as_comments += csv->lenient && !parser->named;
    return !csv->lenient;
}

ALWAYS_INLINE int csv_parse(struct parser *parser, struct trace_record *record)
{
    struct csv *csv = parser->state;

    /* Skip a repeated header. With one column the same word may be a key, so skip it only where a
     * concatenated file begins. */
    if (is_header(csv, parser->line) &&
        (csv->columns.n_fields > 1 || parser->line_number == parser->joined_line)) {
        return 0;
    }
    if (csv_split(parser) != 0) {
        return -1;
    }
    size_t n = csv->fields.n;
    if (n < csv->n_fields_needed) {
        return csv_refuse(parser, "the line has too few fields for --columns");
    }
    if (n > csv->n_fields_max) {
        note_wide_row(parser);
    }
    if (parser->line_is_open && !parser->named && n < csv->columns.n_fields &&
        line_seems_cut(n, csv->n_fields_min, csv->n_requests)) {
        if (!csv->lenient) {
            return csv_refuse(parser, "the line has fewer fields than all before it");
        }
        parser_doubt(parser, LINE_CUT_DOUBT, NULL);
    }
    struct text key = has(csv, COLUMN_KEY) ? field(csv, COLUMN_KEY) : (struct text){0};
    if (key.length == 0) {
        return csv_refuse(parser, "no key");
    }
    *record = (struct trace_record){.key_hash = hash_of_text(key), .size = 1, .op = 'r'};
    for (enum column part = COLUMN_KEY_2; part <= COLUMN_KEY_4 && has(csv, part); part++) {
        record->key_hash = hash_of_number(record->key_hash) + hash_of_text(field(csv, part));
    }
    const char *why = csv_convert(csv, record);
    if (why != NULL) {
        return csv_refuse(parser, why);
    }
    csv->n_fields_min = n < csv->n_fields_min ? n : csv->n_fields_min;
    csv->n_requests++;
    return 1;
}

static void name_unused_columns(const struct columns *columns, struct trace_traits *traits)
{
    struct fields fields = {0};
    size_t n = 0;

    (void)table_split(columns->header, columns->separator, &fields);
    for (size_t i = 0; i < fields.n && n < sizeof(traits->unused_columns); i++) {
        bool skipped = fields.at[i].length == 0;
        for (size_t column = 0; column < COLUMNS; column++) {
            skipped |= columns->at[column] == i;
        }
        if (!skipped) {
            n += (size_t)snprintf(traits->unused_columns + n, sizeof(traits->unused_columns) - n,
                                  "%s%.*s", n > 0 ? ", " : "", (int)fields.at[i].length,
                                  fields.at[i].bytes);
        }
    }
}

/* Applies the rules of the plain mode: ignores the TTL column unless `plain_ttls` is set, and
 * records warnings about unused columns. */
static void limit_to_plain(struct parser *parser, struct columns *columns)
{
    name_unused_columns(columns, &parser->traits);
    if (columns->at[COLUMN_TTL] != COLUMN_ABSENT && !parser->plain_ttls) {
        columns->at[COLUMN_TTL] = COLUMN_ABSENT;
        parser->traits.unused_ttls = true;
    }
    if (twitter_is_header(columns->header)) {
        parser_doubt(parser, "it has the columns of Twitter's traces",
                     "--trace-format twitter uses them all");
    }
}

static int csv_start(struct parser *parser)
{
    struct csv *csv = parser->state;
    struct columns *columns = &csv->columns;

    csv->lenient = parser->columns == NULL;
    if (csv->lenient && !columns_of_header(parser_window(parser), columns)) {
        line_advance_to(parser, parser->input.at);
        return parser_fail_at_line(parser, "no column is named key", COLUMNS_ADVICE);
    }
    if (!csv->lenient && columns_of_option(parser, columns) != 0) {
        return -1;
    }
    for (size_t column = 0; column < COLUMNS && !csv->lenient; column++) {
        size_t at = columns->at[column];
        if (at != COLUMN_ABSENT && at >= csv->n_fields_needed) {
            csv->n_fields_needed = at + 1;
        }
    }
    if (columns->header.length > 0 && columns->header.length <= HEADER_BYTES_MAX) {
        csv->header_length = columns->header.length;
        memcpy(csv->header, columns->header.bytes, csv->header_length);
    }
    if (csv->lenient) {
        limit_to_plain(parser, columns);
    }
    if (columns->skip != NULL) {
        line_advance_to(parser, columns->skip);
    }
    (void)table_split(columns->first_row, columns->separator, &csv->fields);
    row_shape_take(&csv->fields, columns->at[COLUMN_KEY], &csv->shape);
    csv->shape.n_fields = columns->n_fields;
    bool may_warn = columns->header.length > 0 && !(csv->lenient && parser->named);
    csv->n_fields_max = may_warn ? columns->n_fields : FIELDS_MAX;
    csv->n_fields_min = FIELDS_MAX;
    parser->comment_is_row = csv_comment_is_row;
    parser->separator = columns->separator;
    parser->traits.format = csv->lenient ? format_plain.name : format_csv.name;
    parser->traits.plain = csv->lenient;
    parser->traits.sizes = columns->at[COLUMN_SIZE] != COLUMN_ABSENT;
    parser->traits.ops = columns->at[COLUMN_OP] != COLUMN_ABSENT;
    parser->traits.times = columns->at[COLUMN_TIME] != COLUMN_ABSENT;
    parser->traits.ttls = columns->at[COLUMN_TTL] != COLUMN_ABSENT;
    return 0;
}

static long csv_read(struct parser *parser, struct trace_record *ret_records, size_t n)
{
    return lines_read(parser, ret_records, n, csv_parse);
}

const struct trace_format format_csv = {
    .name = "csv",
    .state_bytes = sizeof(struct csv),
    .recognises = csv_recognises,
    .start = csv_start,
    .read = csv_read,
};
