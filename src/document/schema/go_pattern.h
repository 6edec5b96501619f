/* Translates a pattern of Go's regexp package into a PCRE2 pattern with the same meaning. Private
 * to this folder. */
#ifndef TIERKV_DOCUMENT_SCHEMA_GO_PATTERN_H
#define TIERKV_DOCUMENT_SCHEMA_GO_PATTERN_H

#include "base/text.h"

/* Appends the translated pattern to `out`, without a NUL. Syntax that only PCRE2 has, such as a
 * lookahead, is copied unchanged. Returns NULL on success, or a static message that says why the
 * pattern cannot be translated. */
const char *go_pattern_translate(const char *pattern, struct text *out);

#endif
