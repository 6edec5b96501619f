/* Prints a line-by-line diff between two versions of a value. */
#ifndef TIERKV_CLIENT_CLI_HISTORY_LINE_DIFF_H
#define TIERKV_CLIENT_CLI_HISTORY_LINE_DIFF_H

#include <stddef.h>
#include <stdio.h>

/* Returns whether the value cannot be shown on one line beside its key: it has several lines, or is
 * long and binary. */
bool line_diff_has_several_lines(const char *value, size_t n);
/* Writes a short description of a value, such as "(200 lines, CRLF)". */
void line_diff_summary_write(FILE *out, const char *value, size_t n);
/* Writes the changed lines, indented, with `n_context` lines around them. Writes nothing if a value
 * is binary. Pass an absent value as an empty one. If out of memory, writes nothing and returns
 * false. */
bool line_diff_write(FILE *out, size_t n_context, const char *before, size_t before_len,
                     const char *after, size_t after_len);

#endif
