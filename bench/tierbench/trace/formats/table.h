/* Splits the rows of a CSV file, with the quotes of RFC 4180. */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_TABLE_H
#define TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_TABLE_H

#include "tierbench/trace/formats/lines.h"

/* A quoted field may go on for so many bytes behind its first line. */
#define TABLE_ROW_MORE_BYTES ((size_t)1 << 16)

/* Splits the first row of `text` at `separator`; a blank stands for runs of blanks and tabs. Quoted
 * fields lose their outer quotes; doubled quotes stay. Other fields are trimmed. Returns the end of
 * the row, which is a newline or the end of the text; or NULL if a quote is not closed. */
const char *table_split(struct text text, char separator, struct fields *ret_fields);

/* Guesses the separator of a sample that is not empty. Its rows have at least `n_fields_min` fields. */
char table_guess_separator(const struct sample *sample, size_t n_fields_min);

/* table_split() for the current line, which grows if a quoted field has line breaks. Returns 1, 0
 * if a quote is not closed, or -1. */
int table_split_line(struct parser *parser, char separator, struct fields *ret_fields);

#endif
