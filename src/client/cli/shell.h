/* The quoting of bash: reads a command line that is being typed, and writes text so that it stays text. */
#ifndef TIERKV_CLIENT_CLI_SHELL_H
#define TIERKV_CLIENT_CLI_SHELL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#define SHELL_LINE_BYTES_MAX 8192
#define SHELL_WORDS_MAX      256

struct shell_line {
    char *words[SHELL_WORDS_MAX + 1]; /* Without their quoting; nothing is expanded. NULL follows */
    int n;                            /* The last word is being typed, and may be empty */
    char quote;                       /* ' or " if the line ends within such quotes; else 0 */
    char bytes[SHELL_LINE_BYTES_MAX + 1];
};

/* False: the line is too long, or has something that makes its quoting uncertain, such as $( or `. */
bool shell_line_read(const char *text, size_t n, struct shell_line *ret_line);

/* Writes the bytes for a place within these quotes (0: none), which are open again afterwards. Returns the last
 * byte that it has written, or 0. */
char shell_write(FILE *out, const char *bytes, size_t n, char quote);
/* Whether shell_write() begins by closing the quotes. */
bool shell_leaves_quotes(const char *bytes, size_t n, char quote);

#endif
