/* String helpers for reports and help. Names from users may contain any bytes, but JSON accepts
 * only UTF-8. */
#ifndef TIERKV_BENCH_TIERBENCH_BASE_TEXT_H
#define TIERKV_BENCH_TIERBENCH_BASE_TEXT_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

/* Like snprintf(), but cuts a long text only between two UTF-8 characters. `size` is at least 1. */
__attribute__((format(printf, 3, 4))) void text_format(char *text, size_t size, const char *format,
                                                       ...);

/* Returns a copy with U+FFFD for each byte that is not UTF-8. The caller frees it. NULL if out of
 * memory. */
char *text_utf8(const char *text);

struct text_count {
    char text[64];
};

/* Returns "1 key" or "2 keys". `noun` is a singular with a regular plural, such as "access" or
 * "policy". */
struct text_count text_count(uint64_t n, const char *noun);

/* Puts commas between the thousands of each number in the text, as far as `size` has room. */
void text_group_digits(char *text, size_t size);

/* Returns the length of the control character at the start of a text that is not empty, or 0 if
 * there is none. Characters that change the direction of text, such as U+202E, count too. */
size_t text_control_bytes(const char *text);

/* Replaces each byte of a control character by '?', so that the text cannot send escape sequences to a
 * terminal. */
void text_make_printable(char *text);

/* Prints `text` wrapped at 80 columns, and a newline. The current line already has `indent`
 * columns, and further lines are indented as much. Breaks only at blanks, and not before a %. */
void text_wrap(FILE *out, size_t indent, const char *text);

/* Writes a field of CSV, quoted as in RFC 4180. A text that a spreadsheet would run as a formula gets
 * an apostrophe in front. */
void text_write_csv(FILE *out, const char *text);

/* Writes a word for a POSIX shell, in quotes if it needs them. */
void text_write_quoted(FILE *out, const char *word);

/* Like text_write_quoted(), but the output is always printable UTF-8. A word with other bytes is
 * written in the form $'\012'. */
void text_write_shell_word(FILE *out, const char *word);

#endif
