/* Splits CSV rows byte by byte. This is the slow path, for headers and for rows with quotes. */
#include "tierbench/trace/formats/table.h"

#include "tierbench/trace/formats/values.h"

static bool separates(char byte, char separator)
{
    return byte == '\n' || (separator == ' ' ? is_blank(byte) : byte == separator);
}

static const char *skip_blanks(const char *at, const char *end, char separator)
{
    while (at < end && is_blank(*at) && (separator == ' ' || *at != separator)) {
        at++;
    }
    return at;
}

/* Returns the quote that closes the one at `at`, or NULL. */
static const char *find_closing_quote(const char *at, const char *end)
{
    for (at++; at < end; at++) {
        if (*at == '"') {
            if (at + 1 == end || at[1] != '"') {
                return at;
            }
            at++;
        }
    }
    return NULL;
}

/* Reads the field at `at`. Returns its separator or `end`; or NULL if its quote is not closed. */
static const char *take_field(const char *at, const char *end, char separator,
                              struct text *ret_field)
{
    if (at < end && *at == '"') {
        const char *quote = find_closing_quote(at, end);
        if (quote == NULL) {
            return NULL;
        }
        const char *next = separator == ' ' ? quote + 1 : skip_blanks(quote + 1, end, separator);
        if (next == end || separates(*next, separator)) {
            *ret_field = (struct text){at + 1, (size_t)(quote - at - 1)};
            return next;
        }
        /* Text follows the closing quote, so read the field as an unquoted one. */
    }
    const char *next = at;
    while (next < end && !separates(*next, separator)) {
        next++;
    }
    *ret_field = text_trim((struct text){at, (size_t)(next - at)});
    return next;
}

const char *table_split(struct text text, char separator, struct fields *ret_fields)
{
    const char *at = text.bytes, *end = text_end(text);

    for (ret_fields->n = 0;; at++) {
        at = skip_blanks(at, end, separator);
        if (separator == ' ' && (at == end || *at == '\n')) {
            return at;
        }
        at = take_field(at, end, separator, &ret_fields->at[ret_fields->n]);
        if (at == NULL) {
            return NULL;
        }
        ret_fields->n += ret_fields->n < FIELDS_MAX;
        if (at == end || *at == '\n') {
            return at;
        }
    }
}

/* Splits the sampled first lines of a file at `separator`, and counts the rows with n fields in
 * counts[n]. Returns the total number of rows. */
static size_t count_rows(const struct sample *sample, char separator, size_t counts[FIELDS_MAX + 1])
{
    const char *end = sample->lines[0].bytes;
    struct fields fields;
    size_t n_rows = 0;

    for (size_t i = 0; i < sample->n; i++) {
        const char *start = sample->lines[i].bytes;
        if (start >= end) {
            /* Split up to the end of the sample, because a quoted field may continue on later
             * lines. */
            end = table_split(text_from(sample->lines[sample->n - 1], start), separator, &fields);
            end = end == NULL ? start : end;
            counts[fields.n]++;
            n_rows++;
        }
    }
    return n_rows;
}

char table_guess_separator(const struct sample *sample, size_t n_fields_min)
{
    size_t best_lines = 0, best_fields = 0;
    char best = ' ';

    /* Choose the separator that gives the most lines the same number of fields. In a tie, more
     * fields win. */
    for (const char *separator = "\t;,|"; *separator != '\0'; separator++) {
        size_t n_lines[FIELDS_MAX + 1] = {0};
        size_t n_rows = count_rows(sample, *separator, n_lines);
        /* Skip a separator that most rows lack. Use | only if no other separator fits, because it
         * is more often a part of keys. */
        if (2 * (n_lines[0] + n_lines[1]) > n_rows || (*separator == '|' && best != ' ')) {
            continue;
        }
        for (size_t n = n_fields_min > 2 ? n_fields_min : 2; n <= FIELDS_MAX; n++) {
            if (n_lines[n] > best_lines ||
                (n_lines[n] == best_lines && best_lines > 0 && n > best_fields && best != '\t')) {
                best = *separator;
                best_lines = n_lines[n];
                best_fields = n;
            }
        }
    }
    return best;
}

int table_split_line(struct parser *parser, char separator, struct fields *ret_fields)
{
    if (table_split(parser->line, separator, ret_fields) != NULL) {
        return 1;
    }
    if (line_need_more(parser, TABLE_ROW_MORE_BYTES) != 0) {
        return -1;
    }
    struct text more = parser_window(parser);
    bool whole = parser->input.ended && more.length <= TABLE_ROW_MORE_BYTES;
    more.length = whole ? more.length : TABLE_ROW_MORE_BYTES;
    const char *start = parser->line.bytes;
    const char *end = table_split(text_from(more, start), separator, ret_fields);
    if (end == NULL || (end == text_end(more) && !whole)) {
        return 0;
    }
    line_advance_to(parser, end);
    parser->line = (struct text){start, (size_t)(end - start)};
    return 1;
}

bool field_is_missing(struct text field)
{
    return field.length == 0 || text_is_among(field, "- null none nil na n/a nan \\N ");
}

void row_shape_take(const struct fields *row, size_t key, struct row_shape *ret_shape)
{
    *ret_shape = (struct row_shape){.n_fields = row->n};
    for (size_t i = 0; i < row->n; i++) {
        ret_shape->numbers[i] = i != key && begins_with_digit(text_trim(row->at[i]));
    }
}

bool row_shape_fits(const struct row_shape *shape, struct text line, const struct fields *fields)
{
    if (line.length < 2 || is_blank(line.bytes[1]) || fields->n != shape->n_fields) {
        return false;
    }
    /* Rulers such as #---- and the line #!/bin/sh are comments. */
    if (fields->n == 1 && strchr("#-=*!", line.bytes[1]) != NULL) {
        return false;
    }
    for (size_t i = 0; i < fields->n; i++) {
        struct text field = text_trim(fields->at[i]);
        if (shape->numbers[i] && !begins_with_digit(field) && !field_is_missing(field)) {
            return false;
        }
    }
    return true;
}
