/* Writes a string of JSON or YAML in quotes, or as a block. No I/O.
 *
 * A *placeholder* is text that a program may replace before it parses the file, such as ${PW} or
 * <%= pw %>. The quotes around it decide what a backslash or a quote in the replacement means. So a
 * string with a placeholder keeps the quoting that it had in its YAML file. */
#ifndef TIERKV_DOCUMENT_TREE_QUOTING_H
#define TIERKV_DOCUMENT_TREE_QUOTING_H

#include "base/text.h"

/* The marks in stored arrays contain these numbers (see tree.h), so they must not change. */
enum quoting {
    QUOTING_DEFAULT, /* Double quotes, unless they would break Ruby code */
    QUOTING_SINGLE,
    QUOTING_BLOCK,
    QUOTING_FLOW, /* No quotes, inside [] or {}, where a comma in the replacement separates items */
};

/* In a name, this byte stands for a slash that does not separate levels. Valid UTF-8 never contains
 * it. */
#define QUOTING_INNER_SLASH '\xff'

bool quoting_has_placeholder(const char *text, size_t n);
/* Whether quoting_write() writes the text as a block, where it may. */
bool quoting_is_block(const char *text, size_t n, enum quoting wanted);
/* Writes the text in double quotes, with escapes that JSON and YAML share. */
void quoting_write_double(struct text *out, const char *text, size_t n);
/* Writes a YAML string as `wanted`, as far as that fits the text. The lines of a block are indented
 * by `indent` spaces, which must be two more than its name or dash has. With 0, no block is
 * written. A NUL must follow the text, at once or later. */
void quoting_write(struct text *out, const char *text, size_t n, enum quoting wanted,
                   size_t indent);

#endif
