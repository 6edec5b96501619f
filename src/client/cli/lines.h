/* Shows a reviewer which lines of a value change. */
#ifndef TIERKV_CLIENT_CLI_LINES_H
#define TIERKV_CLIENT_CLI_LINES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

/* Whether the value is too much for the line of its key: it has several lines, or is long and binary. */
bool lines_are_several(const char *value, size_t n);
/* Describes a value, such as "(200 lines, CRLF)". */
void lines_summary_write(FILE *out, const char *value, size_t n);
/* Writes the changed lines with `n_context` lines around them, indented; nothing if a value is binary. An absent value is empty.
 * False: out of memory, and nothing was written. */
bool lines_difference_write(FILE *out, size_t n_context, const char *before, size_t before_len,
                            const char *after, size_t after_len);

#endif
