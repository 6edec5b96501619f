/* Tells which unquoted ("bare") texts of YAML would change their meaning in quotes. No I/O.
 *
 * Besides the numbers and booleans of format_hint_is_typed(), that is *active* text: text that a
 * program may replace before it parses the file, such as ${PORT} or <%= port %>, or that only some
 * parsers know, such as Ruby's :symbol. */
#ifndef TIERKV_DOCUMENT_TREE_BARE_TEXT_H
#define TIERKV_DOCUMENT_TREE_BARE_TEXT_H

#include <stddef.h>
#include <stdint.h>

/* Whether the character needs no escape sequence. YAML forbids the others, or treats them as line
 * breaks. */
bool bare_text_is_printable(uint32_t c);
/* Whether the text is active, and YAML's block style reads it back without quotes. A NUL must
 * follow the text. */
bool bare_text_is_active(const char *text, size_t n);
/* Whether one part of a key's name has ${NAME} or <% %>. */
bool bare_text_has_name_placeholder(const char *name, size_t n);
/* Like bare_text_is_active(), for one part of a key's name. Only symbols, ${NAME} and <% %> count. */
bool bare_text_is_active_name(const char *name, size_t n);
/* Whether some YAML parser reads the bare text as a boolean or number that JSON spells otherwise,
 * as with no or 0644. A NUL must follow the text. */
bool bare_text_is_ambiguous(const char *text, size_t n);

#endif
