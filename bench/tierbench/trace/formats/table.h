/* Splits the rows of a CSV file, with the quotes of RFC 4180. */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_TABLE_H
#define TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_TABLE_H

#include "tierbench/trace/formats/lines.h"

/* The most bytes by which a quoted field may extend a row beyond its first line. */
#define TABLE_ROW_MORE_BYTES ((size_t)1 << 16)

/* The separator of a table with one column: a line is one field. */
#define TABLE_ONE_COLUMN '\n'

/* Splits the first row of `text` at `separator`; a blank stands for runs of blanks and tabs. Quoted
 * fields lose their outer quotes; doubled quotes stay. Other fields are trimmed. Returns the end of
 * the row, which is a newline or the end of the text; or NULL if a quote is not closed. */
const char *table_split(struct text text, char separator, struct fields *ret_fields);

/* Guesses the field separator from `sample`, the first lines of a file (at least one). The
 * separator must give rows of at least `n_fields_min` fields. Returns a blank if no other fits. */
char table_guess_separator(const struct sample *sample, size_t n_fields_min);

/* table_split() for the current line, which grows if a quoted field has line breaks. Returns 1, 0
 * if a quote is not closed, or -1. */
int table_split_line(struct parser *parser, char separator, struct fields *ret_fields);

/* The layout of a typical row. It is used to decide whether a line that begins with # is a row or a
 * comment. */
struct row_shape {
    size_t n_fields;
    bool numbers[FIELDS_MAX]; /* The field begins with a digit, and is not the key */
};

void row_shape_take(const struct fields *row, size_t key, struct row_shape *ret_shape);

/* Whether a line that begins with # looks like a row: it has this shape, and no blank follows the
 * #. `fields` are the line's fields. */
bool row_shape_fits(const struct row_shape *shape, struct text line, const struct fields *fields);

/* Whether the field is empty, or a placeholder such as null or n/a. */
bool field_is_missing(struct text field);

#endif
