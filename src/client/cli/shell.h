/* The quoting of bash: splits a partly typed command line into words, and quotes text so that the
 * shell takes it literally. */
#ifndef TIERKV_CLIENT_CLI_SHELL_H
#define TIERKV_CLIENT_CLI_SHELL_H

#include <stddef.h>
#include <stdio.h>

#define SHELL_LINE_BYTES_MAX 8192
#define SHELL_WORDS_MAX      256

struct shell_line {
    /* The words, with quotes removed but nothing expanded. words[n] is NULL. */
    char *words[SHELL_WORDS_MAX + 1];
    int n;      /* Number of words. The last word is still being typed, and may be empty. */
    char quote; /* ' or " if the line ends within such quotes; else 0 */
    char bytes[SHELL_LINE_BYTES_MAX + 1];
};

/* Splits a command line into words. Returns false if the line is too long, or has something that
 * makes its quoting uncertain, such as $( or `. */
bool shell_line_read(const char *text, size_t n, struct shell_line *ret_line);

/* Writes the bytes, escaped for a position inside the open quote `quote` (', ", or 0 for none). The
 * same quote is open afterwards. Returns the last byte written, or 0 if there was none. */
char shell_write(FILE *out, const char *bytes, size_t n, char quote);
/* Returns whether the output of shell_write() for these bytes would begin by closing the open
 * quote. */
bool shell_leaves_quotes(const char *bytes, size_t n, char quote);

#endif
