/* Keeps control characters in users' text away from the terminal, where they could run as commands.
 *
 * Everything that tierkv prints passes a filter, also on its way to a pipe or a file. Newlines,
 * tabs, CR LF and printable UTF-8 pass. Other control characters, and those that change the
 * direction of text, become \uXXXX, so that JSON keeps its meaning. Bytes that are not UTF-8 become
 * \xXX. Code that must write exact bytes uses the descriptor.
 *
 * On standard error, only a format can end a line. A newline in an argument is printed as \n, so
 * the name of a key cannot forge a line of a log.
 *
 * Output to a terminal first erases the progress line. So a message on standard error needs no
 * progress_clear(). */
#ifndef TIERKV_CLIENT_CLI_OUTPUT_FILTER_H
#define TIERKV_CLIENT_CLI_OUTPUT_FILTER_H

#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

/* The longest format of a message on standard error, with its NUL. */
#define OUTPUT_FILTER_FORMAT_BYTES_MAX 2048

/* Replaces stdout and stderr with filtering streams. Call this before anything is printed. Returns
 * false if out of memory. */
bool output_filter_open(void);

/* Returns the length of the UTF-8 character at the start of n > 0 bytes, or 0 if it is invalid or
 * not printable. */
size_t output_filter_printable(const void *bytes, size_t n);

/* Like fprintf() and vfprintf(), but on stderr they escape the newlines of the arguments, and cut a
 * message after 16 KiB. They allocate no memory. */
__attribute__((format(printf, 2, 3))) int output_filter_fprintf(FILE *out, const char *format, ...);
__attribute__((format(printf, 2, 0))) int output_filter_vfprintf(FILE *out, const char *format,
                                                                 va_list arguments);

/* A stream cannot tell an argument from the format. So these replace the library's functions in all
 * files that include cli.h, and no message can forget the escaping. */
#undef fprintf
#undef vfprintf
#define fprintf(...)  output_filter_fprintf(__VA_ARGS__)
#define vfprintf(...) output_filter_vfprintf(__VA_ARGS__)

#endif
