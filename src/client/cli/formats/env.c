/* .env files, which have no standard. The reader takes what people write for sh and for the dotenv libraries. The
 * writer uses only the forms on which those agree, so it has no escapes. */
#include "client/cli/formats/syntax.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define BLANKS   " \t"
#define VARIABLE SYNTAX_LETTERS SYNTAX_DIGITS "_"

/* Reads "NAME=" or "export NAME =". `name` may be NULL. */
static bool name_read(struct cursor *cursor, struct text *name)
{
    struct cursor word = *cursor;

    if (cursor_take(&word, "export ") || cursor_take(&word, "export\t")) {
        cursor_skip(&word, BLANKS);
        *cursor = *word.at == '=' ? *cursor : word;
    }
    const char *end = cursor->at + strspn(cursor->at, VARIABLE ".-/:");
    cursor_until(cursor, BLANKS "=\n", name);
    if (cursor->at != end) {
        return false;
    }
    cursor_skip(cursor, BLANKS);
    return cursor_take(cursor, "=");
}

static bool is_line_over(const struct cursor *cursor)
{
    return *cursor->at == '\0' || *cursor->at == '\n' || *cursor->at == '#';
}

/* Backslashes stay, as in C:\temp, unless one continues the line. */
static bool bare_read(struct cursor *cursor, struct text *value)
{
    while (*cursor->at != '\0' && *cursor->at != '\n' &&
           !(*cursor->at == '#' && isblank((unsigned char)cursor->at[-1]))) {
        struct cursor next = *cursor;
        if (cursor_take(&next, "\\\n")) {
            cursor_skip(&next, BLANKS);
            if (!is_line_over(&next)) {
                if (*next.at != '-' && name_read(&next, NULL)) {
                    return syntax_fail(
                        cursor->error, cursor->line,
                        "the last backslash may end the value or continue the line; "
                        "use 'single quotes' to keep it, or \"double quotes\" to continue");
                }
                cursor_advance(cursor, 2);
                continue;
            }
        }
        text_add(value, cursor->at++, 1);
    }
    while (value->n > 0 && isblank((unsigned char)value->bytes[value->n - 1])) {
        value->n--;
    }
    return true;
}

/* Stops at the closing quote. In "C:\new" and "\dir\new" the author hardly meant a line break. */
static bool double_quoted_read(struct cursor *cursor, struct text *value)
{
    const char *begin = cursor->at;
    bool has_control = false;
    bool has_literal =
        isalpha((unsigned char)begin[0]) && strncmp(begin + 1, ":\\", 2) == 0 && begin[3] != '\\';

    for (cursor_until(cursor, "\"\\", value); cursor_take(cursor, "\\");
         cursor_until(cursor, "\"\\", value)) {
        const char c = *cursor->at;
        if (c == 'n' || c == 'r' || c == 't') {
            has_control = true;
            text_add(value, c == 'n' ? "\n" : c == 'r' ? "\r" : "\t", 1);
            cursor->at++;
        } else if (c == '"' || c == '\\' || c == '$' || c == '`') {
            text_add(value, cursor->at++, 1);
        } else if (!cursor_take(cursor, "\n")) {
            has_literal = true;
            text_add(value, "\\", 1);
        }
    }
    return !(has_control && has_literal) ||
           syntax_fail(cursor->error, cursor->line,
                       "\\n, \\r or \\t may be an escape or part of a path here; "
                       "use single quotes, or write a backslash as \\\\");
}

/* Joins adjacent parts, as in sh's 'it'\''s'. */
static bool quoted_read(struct cursor *cursor, struct text *value)
{
    const size_t line = cursor->line;

    while (*cursor->at == '\'' || *cursor->at == '"') {
        const char quote[] = {*cursor->at++, '\0'};
        if (*quote == '\'') {
            cursor_until(cursor, quote, value);
        } else if (!double_quoted_read(cursor, value)) {
            return false;
        }
        if (!cursor_take(cursor, quote)) {
            return syntax_fail(cursor->error, line, "the quote %s is never closed", quote);
        }
        while (cursor_take(cursor, "\\'")) {
            text_add(value, "'", 1);
        }
    }
    cursor_skip(cursor, BLANKS ";");
    return is_line_over(cursor) ||
           syntax_fail(
               cursor->error, line,
               "text follows the closing quote in line %zu; a quote is missing or needs an escape",
               cursor->line);
}

static bool assignment_read(struct cursor *cursor, struct text *name, struct text *value)
{
    if (!name_read(cursor, name)) {
        return syntax_fail(
            cursor->error, cursor->line,
            "expected NAME=value, with a name of ASCII letters, digits and _ . - / :");
    }
    cursor_skip(cursor, BLANKS);
    if (*cursor->at == '`') {
        return syntax_fail(
            cursor->error, cursor->line,
            "a backtick is a quote to Node.js and a command to sh; use 'single quotes'");
    }
    return *cursor->at == '\'' || *cursor->at == '"'
               ? quoted_read(cursor, value)
               : cursor_check_debris(cursor) && bare_read(cursor, value);
}

bool syntax_read_env(struct cursor *cursor, struct settings *settings)
{
    struct text name = {0}, value = {0};
    bool ok = true;

    while (ok && *cursor->at != '\0') {
        cursor_skip(cursor, BLANKS "\n");
        if (!is_line_over(cursor) && *cursor->at != ';') {
            const size_t line = cursor->line;
            name.n = value.n = 0;
            ok = cursor_check_line(cursor) && assignment_read(cursor, &name, &value) &&
                 syntax_add(settings, &name, &value, line, cursor->error);
        }
        cursor_until(cursor, "\n", NULL);
    }
    free(name.bytes);
    free(value.bytes);
    return ok;
}

/* NULL: no quote will do. Within single quotes, Python's dotenv takes \\ and \' as escapes. */
static const char *quote_for(const char *value, size_t n)
{
    if (strspn(value, VARIABLE "%+,-./:=@") == n) {
        return "";
    }
    if (strchr(value, '\'') == NULL && strstr(value, "\\\\") == NULL && value[n - 1] != '\\') {
        return "'";
    }
    return strpbrk(value, "\"\\$`") == NULL ? "\"" : NULL;
}

bool syntax_write_env(const struct settings *settings, struct text *out, struct format_error *error)
{
    for (size_t i = 0; i < settings->n; i++) {
        const struct setting *setting = &settings->list[i];
        if (strspn(setting->name, VARIABLE) < setting->name_len ||
            isdigit((unsigned char)setting->name[0])) {
            return syntax_fail_key(error, setting,
                                   "a name in .env has only letters, digits and _, and no digit "
                                   "first; use another format");
        }
        if (strcspn(setting->value, "\r") < setting->value_len ||
            strstr(setting->value, "\n" SYNTAX_BOM) != NULL) {
            return syntax_fail_key(
                error, setting,
                ".env cannot hold a NUL, carriage return or byte-order mark; use another format");
        }
        const char *quote = quote_for(setting->value, setting->value_len);
        if (quote == NULL) {
            return syntax_fail_key(error, setting,
                                   "sh and dotenv would read its quotes or backslashes "
                                   "differently; use another format");
        }
        const char *parts[] = {setting->name, "=", quote, setting->value, quote, "\n"};
        for (size_t part = 0; part < sizeof(parts) / sizeof(*parts); part++) {
            text_add_string(out, parts[part]);
        }
    }
    return true;
}
