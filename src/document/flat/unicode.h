/* Converts between UTF-8, Latin-1 and \uXXXX escapes. No I/O. */
#ifndef TIERKV_DOCUMENT_FLAT_UNICODE_H
#define TIERKV_DOCUMENT_FLAT_UNICODE_H

#include "document/flat/syntax.h"

/* Appends a file to `out` as UTF-8 without its byte-order mark. Adds a NUL that out->n does not
 * count. The file must be plain text (base/plain_text.h), or Latin-1 if `may_be_latin1` is set. */
bool unicode_decode(const char *bytes, size_t n, bool may_be_latin1, struct text *out,
                    struct settings_format_error *error);
/* Returns the code point at *at, and advances *at past it. The text must be well-formed UTF-8. */
uint32_t unicode_next(const char **at);
/* Decodes the four digits after a \u, and the second escape of a surrogate pair, and appends the
 * character as UTF-8. Returns false if they do not form a valid character. */
bool unicode_unescape(struct syntax_cursor *cursor, struct text *out);
/* Appends the character as an escape: \n, \r, \t, \uXXXX, or two \uXXXX for a surrogate pair. */
void unicode_escape(struct text *out, uint32_t character);

#endif
