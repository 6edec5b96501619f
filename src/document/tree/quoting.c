/* Chooses and writes the quotes of a string. See quoting.h. */
#include "document/tree/quoting.h"

#include "document/flat/unicode.h"
#include "document/tree/bare_text.h"
#include "document/tree/ruby_code.h"

#include <string.h>

/* Covers $NAME, ${NAME}, <%= code %>, %NAME%, {{ name }}, __NAME__ and @name@. */
bool quoting_has_placeholder(const char *text, size_t n)
{
    return memchr(text, '$', n) != NULL || memchr(text, '%', n) != NULL ||
           memmem(text, n, "{{", 2) != NULL || memmem(text, n, "__", 2) != NULL ||
           memchr(text, '@', n) != memrchr(text, '@', n);
}

void quoting_write_double(struct text *out, const char *text, size_t n)
{
    text_add(out, "\"", 1);
    for (const char *at = text; at < text + n;) {
        if (*at == QUOTING_INNER_SLASH) {
            text_add(out, "/", 1);
            at++;
            continue;
        }
        const char *begin = at;
        const uint32_t c = unicode_next(&at);
        if (c == '"' || c == '\\') {
            text_add(out, "\\", 1);
        }
        if (bare_text_is_printable(c)) {
            text_add(out, begin, (size_t)(at - begin));
        } else {
            unicode_escape(out, c);
        }
    }
    text_add(out, "\"", 1);
}

/* Whether the text has a character that only double quotes can express. */
static bool needs_escapes(const char *text, size_t n)
{
    for (const char *at = text; at < text + n;) {
        if (*at == QUOTING_INNER_SLASH || *at == '\n' || *at == '\t') {
            at++;
        } else if (!bare_text_is_printable(unicode_next(&at))) {
            return true;
        }
    }
    return false;
}

/* Returns the quoting that fits the text. QUOTING_DEFAULT then means double quotes. */
static enum quoting choose(const char *text, size_t n, enum quoting wanted)
{
    if (!quoting_has_placeholder(text, n) || needs_escapes(text, n)) {
        return QUOTING_DEFAULT;
    }
    if (wanted == QUOTING_BLOCK) {
        return QUOTING_BLOCK;
    }
    if (wanted != QUOTING_SINGLE && !ruby_code_has_any(text, n, "\"\\\n\t")) {
        return QUOTING_DEFAULT;
    }
    const bool fits_single = memchr(text, '\n', n) == NULL && !ruby_code_has_any(text, n, "'");
    return fits_single ? QUOTING_SINGLE : QUOTING_BLOCK;
}

bool quoting_is_block(const char *text, size_t n, enum quoting wanted)
{
    return choose(text, n, wanted) == QUOTING_BLOCK;
}

static void single_write(struct text *out, const char *text, size_t n)
{
    text_add_string(out, "'");
    for (const char *at = text; at < text + n; at++) {
        text_add(out, *at == QUOTING_INNER_SLASH ? "/" : at, 1);
        if (*at == '\'') {
            text_add_string(out, "'");
        }
    }
    text_add_string(out, "'");
}

/* Writes a literal block without its last line feed. The text has at least one visible character.
 */
static void block_write(struct text *out, const char *text, size_t n, size_t indent)
{
    text_add_string(out, strchr(" \t\n", *text) != NULL ? "|2" : "|");
    if (text[n - 1] != '\n') {
        text_add_string(out, "-");
    } else if (text[n - 2] == '\n') {
        text_add_string(out, "+");
    }
    for (size_t at = 0; at < n;) {
        const size_t line_len = strcspn(text + at, "\n");
        text_add_string(out, "\n");
        for (size_t i = 0; line_len > 0 && i < indent; i++) {
            text_add_string(out, " ");
        }
        text_add(out, text + at, line_len);
        at += line_len + 1;
    }
}

void quoting_write(struct text *out, const char *text, size_t n, enum quoting wanted, size_t indent)
{
    const enum quoting quoting = choose(text, n, wanted);

    if (quoting == QUOTING_SINGLE) {
        single_write(out, text, n);
    } else if (quoting == QUOTING_BLOCK && indent > 0) {
        block_write(out, text, n, indent);
    } else {
        quoting_write_double(out, text, n);
    }
}
