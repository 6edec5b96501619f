/* Formats an error message into the caller's buffer. Any thread may call. */
#ifndef TIERKV_BASE_ERROR_TEXT_H
#define TIERKV_BASE_ERROR_TEXT_H

#include <stddef.h>

/* Writes a message, cut off at `size` bytes. Does nothing if `text` is NULL or `size` is 0.
 * Returns -1, like file_explain(). */
__attribute__((format(printf, 3, 4))) int error_text_print(char *text, size_t size,
                                                           const char *format, ...);
/* Like error_text_print, but appends ": " and the cause from errno. Returns that errno value. */
__attribute__((format(printf, 3, 4))) int error_text_errno(char *text, size_t size,
                                                           const char *format, ...);

#endif
