/* Checks and describes text that a person has written, such as a configuration file or the body of
 * a request. *Plain text* is UTF-8 without a NUL byte. It may begin with one byte-order mark. No
 * I/O. */
#ifndef TIERKV_BASE_PLAIN_TEXT_H
#define TIERKV_BASE_PLAIN_TEXT_H

#include <stddef.h>
#include <stdint.h>

/* The one message for bytes that are not plain text. */
#define PLAIN_TEXT_NOT_UTF8                                                                        \
    "this is not UTF-8, or has a NUL byte; save the text as UTF-8, not UTF-16"

/* Both count from 1. Columns count characters, and a leading byte-order mark takes none. */
struct plain_text_place {
    size_t line, column;
};

/* Returns the place of the byte at offset `at`, which is at most `n`. LF, CRLF and CR end a line. */
struct plain_text_place plain_text_place(const char *text, size_t n, size_t at);

/* Returns whether the bytes are plain text. If not, gives the place of the first wrong byte. */
bool plain_text_check(const char *bytes, size_t n, struct plain_text_place *ret_place);

/* Returns the code point of a well-formed sequence of `n` bytes. */
uint32_t plain_text_code_point(const char *sequence, size_t n);

/* Whether the character makes a display differ from the text around it: a control character, a
 * separator of lines, or one that changes the direction of the following text, such as U+202E. */
bool plain_text_is_misleading(uint32_t character);

/* Appends the first character of `text` to a message in a buffer of `size` bytes: " (at 'x')", or
 * " (at U+00A0)" for an invisible one. Appends nothing if the `n` bytes begin with no character. */
void plain_text_character_append(char *message, size_t size, const char *text, size_t n);
/* Removes an appended character again, unless it is invisible. Call it for a message about a stored
 * value, which may be a secret. */
void plain_text_character_hide(char *message);

#endif
