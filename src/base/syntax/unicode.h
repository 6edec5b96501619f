/* Converts between UTF-8, other encodings and \uXXXX escapes. No I/O. */
#ifndef TIERKV_BASE_SYNTAX_UNICODE_H
#define TIERKV_BASE_SYNTAX_UNICODE_H

#include "base/syntax/syntax.h"

/* Appends a file as UTF-8 without a byte-order mark, and a NUL that out->n does not count. It recognises UTF-8,
 * UTF-16 and UTF-32. */
bool unicode_decode(const char *bytes, size_t n, bool may_be_latin1, struct text *out,
                    struct format_error *error);
/* Returns the character at *at, which is well-formed UTF-8, and moves past it. */
uint32_t unicode_next(const char **at);
/* Reads what follows a \u, with the second escape of a surrogate pair. False: it is no character. */
bool unicode_unescape(struct cursor *cursor, struct text *out);
/* Appends \n, \r, \t, \uXXXX, or a surrogate pair. */
void unicode_escape(struct text *out, uint32_t character);

#endif
