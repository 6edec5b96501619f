/* The steps of reading a configuration file that all formats share: checks the encoding,
 * normalizes line endings, and rejects duplicate names. See syntax.h. */
#include "base/utf8.h"
#include "document/flat/unicode.h"

#include <stdlib.h>

/* Makes every line end with \n. */
static void lines_normalize(struct text *text)
{
    const char *in = text->bytes;
    char *out = text->bytes;

    while (*in != '\0') {
        if (*in == '\r') {
            in += strncmp(in, "\r\r\n", 3) == 0 ? 3 : in[1] == '\n' ? 2 : 1;
            *out++ = '\n';
        } else {
            *out++ = *in++;
        }
    }
    *out = '\0';
    text->n = (size_t)(out - text->bytes);
}

/* Fails if a line begins with a byte-order mark. It would become part of a name, and in YAML it
 * would indent the line. */
static bool marks_check(const char *text, struct settings_format_error *error)
{
    for (const char *at = text; (at = strstr(at, SYNTAX_BOM)) != NULL; at++) {
        if (at == text || at[-1] == '\n') {
            syntax_fail(error, syntax_line_at(text, (size_t)(at - text)),
                        "a byte-order mark may only begin the text (at U+FEFF)");
            error->column = 1;
            return false;
        }
    }
    return true;
}

bool syntax_file_decode(const char *bytes, size_t n, bool may_be_latin1, struct text *out,
                        struct settings_format_error *error)
{
    if (!unicode_decode(bytes, n, may_be_latin1, out, error)) {
        return false;
    }
    lines_normalize(out);
    return marks_check(out->bytes, error);
}

bool syntax_text_read(syntax_reader *read, const struct text *text, struct settings *settings,
                      struct settings_format_error *error)
{
    error->at = NULL;
    if (read(&(struct syntax_cursor){text->bytes, 1, error}, settings)) {
        return true;
    }
    /* The error may lie in another text, such as the copy of a YAML scalar. */
    const uintptr_t offset = (uintptr_t)error->at - (uintptr_t)text->bytes;
    if (offset <= text->n) {
        error->column = plain_text_place(text->bytes, text->n, offset).column;
    }
    error->at = NULL;
    return false;
}

static bool sort_distinct(struct settings *settings, struct settings_format_error *error)
{
    const struct setting *again = settings_sort(settings);

    return again == NULL || syntax_fail_duplicate(error, again->name, again[-1].line, again->line);
}

bool syntax_file_read(syntax_reader *read, bool may_be_latin1, const char *bytes, size_t n,
                      struct settings *ret_settings, struct settings_format_error *ret_error)
{
    struct text text = {0};
    struct settings settings = {0};
    const bool ok = syntax_file_decode(bytes, n, may_be_latin1, &text, ret_error) &&
                    syntax_text_read(read, &text, &settings, ret_error) &&
                    sort_distinct(&settings, ret_error);

    free(text.bytes);
    if (ok) {
        *ret_settings = settings;
    } else {
        settings_free(&settings);
    }
    return ok;
}

/* Whether the file has enough separators for too many names. Each format needs one between two. */
static bool may_have_too_many_names(const char *bytes, size_t n)
{
    size_t n_separators = 0;

    for (size_t i = 0; i < n; i++) {
        n_separators += (size_t)((bytes[i] == '\n') | (bytes[i] == '\r') | (bytes[i] == ','));
    }
    return n_separators >= SETTINGS_NAMES_MAX;
}

bool syntax_file_names_check(syntax_reader *read, char *bytes, size_t n,
                             struct settings_format_error *ret_error)
{
    if (!may_have_too_many_names(bytes, n)) {
        return true;
    }
    /* Decoding would need a copy. The count does not depend on the characters outside of ASCII. */
    const size_t mark = utf8_mark_bytes(bytes, n);
    struct text text = {.bytes = bytes + mark, .n = n - mark};
    for (size_t i = mark; i < n; i++) {
        bytes[i] = (unsigned char)bytes[i] < 0x80 ? bytes[i] : 'x';
    }
    if (memchr(text.bytes, '\r', text.n) != NULL) {
        lines_normalize(&text);
    }
    struct settings settings = {.only_counts = true};
    struct settings_format_error error = {0};
    (void)syntax_text_read(read, &text, &settings, &error);
    settings_free(&settings);
    if (error.has_too_many_names) {
        *ret_error = error;
    }
    return !error.has_too_many_names;
}
