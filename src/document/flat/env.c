/* Reads and writes .env files, which have no standard.
 *
 * The reader accepts what people write for sh and for the dotenv libraries. The writer uses a
 * quoting on which sh and these libraries agree, and backslash escapes only if there is no such
 * quoting.
 *
 * Nothing is expanded. References to other variables are written back as references. Any other $
 * that a shell would expand is *doubtful*: it may be meant so, or be part of a password. The reader
 * keeps it as text, and sets setting->loss.
 */
#include "document/flat/syntax.h"
#include "document/flat/unicode.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define BLANKS   " \t"
#define VARIABLE SYNTAX_LETTERS SYNTAX_DIGITS "_"

/* sh starts an expansion if one of these characters follows a $. */
#define EXPANDED VARIABLE "{([$"

/* Counts the $ and ` characters that sh would expand in a value as it is written in the file. */
static size_t count_expansions(const char *at, const char *end)
{
    const bool is_quoted = *at == '"' || *at == '\'';
    size_t n = 0;

    for (char quote = '\0'; at < end; at++) {
        if (is_quoted && (quote == '\0' ? *at == '"' || *at == '\'' : *at == quote)) {
            quote = (char)(quote == '\0' ? *at : '\0');
        } else if (quote != '\'' && *at == '\\') {
            at++;
        } else if (quote != '\'') {
            n += *at == '`' || (*at == '$' && strspn(at + 1, EXPANDED) > 0);
        }
    }
    return n;
}

/* Counts the references $NAME, ${NAME} and ${NAME:-default} in a value. Returns 0 if the value has
 * anything else that a shell would expand within double quotes, such as a command. */
static size_t references_count(const char *value)
{
    size_t n = 0, depth = 0;

    for (const char *at = value; *at != '\0'; at++) {
        if (*at == '`' || (depth > 0 && strchr("\"'\\{", *at) != NULL)) {
            return 0;
        }
        depth -= depth > 0 && *at == '}';
        if (*at != '$') {
            continue;
        }
        const bool has_brace = at[1] == '{';
        at += has_brace;
        if (strspn(at + 1, SYNTAX_LETTERS "_") == 0) {
            return 0;
        }
        at += strspn(at + 1, VARIABLE);
        if (has_brace && at[1] != '}' && strspn(at + 1 + (at[1] == ':'), "-+?") == 0) {
            return 0;
        }
        depth += has_brace;
        n++;
    }
    return depth == 0 ? n : 0;
}

/* Sets the bits in setting->shape that say how to write the setting back: whether its name keeps
 * its letter case, and whether its value has references. Sets setting->loss if a
 * shell would expand anything else. The range from `written` to `end` is the value's source text, with
 * any quotes. */
static void shape_find(struct setting *setting, const char *written, const char *end)
{
    const size_t n_active = count_expansions(written, end);

    if (strspn(setting->name, VARIABLE) == setting->name_len &&
        strpbrk(setting->name, "abcdefghijklmnopqrstuvwxyz") != NULL) {
        setting->shape |= SETTING_VARIABLE;
    }
    if (*written != '"' && *written != '\'' && strstr(setting->value, "\\$") != NULL) {
        setting->loss = "has a $ after a backslash without quotes, and a shell would drop the "
                        "backslash. Put the text in 'single quotes', as it is meant";
    } else if (n_active > 0 && n_active == references_count(setting->value)) {
        setting->shape |= SETTING_REFERENCES;
    } else if (n_active > 0) {
        setting->loss =
            "has a $ or ` that is no reference, and a shell might expand the value. Put "
            "text in 'single quotes'. Beside a reference, give such text a variable of "
            "its own, as in END='$' and A=\"${B}${END}\"";
    }
}

/* Reads "NAME=" or "export NAME =". `name` may be NULL. */
static bool name_read(struct syntax_cursor *cursor, struct text *name)
{
    struct syntax_cursor word = *cursor;

    if (syntax_take(&word, "export ") || syntax_take(&word, "export\t")) {
        syntax_skip(&word, BLANKS);
        *cursor = *word.at == '=' ? *cursor : word;
    }
    const char *end = cursor->at + strspn(cursor->at, VARIABLE ".-/:");
    syntax_until(cursor, BLANKS "=\n", name);
    if (cursor->at != end) {
        cursor->at = end;
        return false;
    }
    syntax_skip(cursor, BLANKS);
    return syntax_take(cursor, "=");
}

static bool is_line_over(const struct syntax_cursor *cursor)
{
    return *cursor->at == '\0' || *cursor->at == '\n' || *cursor->at == '#';
}

/* Reads an unquoted value up to a comment or the end of the line. Backslashes are kept, as in
 * C:\temp, except for one that continues the line. */
static bool bare_read(struct syntax_cursor *cursor, struct text *value)
{
    while (*cursor->at != '\0' && *cursor->at != '\n' &&
           !(*cursor->at == '#' && isblank((unsigned char)cursor->at[-1]))) {
        struct syntax_cursor next = *cursor;
        if (syntax_take(&next, "\\\n")) {
            syntax_skip(&next, BLANKS);
            if (!is_line_over(&next)) {
                if (*next.at != '-' && name_read(&next, NULL)) {
                    return syntax_fail(
                        cursor->error, cursor->line,
                        "the last backslash may end the value or continue the line; "
                        "use 'single quotes' to keep it, or \"double quotes\" to continue");
                }
                syntax_advance(cursor, 2);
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

/* Reads and unescapes the contents of double quotes, and stops at the closing quote. Fails if \n,
 * \r or \t seems to be part of a Windows path, as in "C:\new" or "\dir\new". */
static bool double_quoted_read(struct syntax_cursor *cursor, struct text *value)
{
    const char *begin = cursor->at;
    bool has_control = false;
    bool has_literal =
        isalpha((unsigned char)begin[0]) && strncmp(begin + 1, ":\\", 2) == 0 && begin[3] != '\\';

    for (syntax_until(cursor, "\"\\", value); syntax_take(cursor, "\\");
         syntax_until(cursor, "\"\\", value)) {
        const char c = *cursor->at;
        if (c == 'n' || c == 'r' || c == 't') {
            has_control = true;
            text_add(value, c == 'n' ? "\n" : c == 'r' ? "\r" : "\t", 1);
            cursor->at++;
        } else if (c == '"' || c == '\\' || c == '$' || c == '`') {
            text_add(value, cursor->at++, 1);
        } else if (!syntax_take(cursor, "\n")) {
            has_literal = true;
            text_add(value, "\\", 1);
        }
    }
    return !(has_control && has_literal) ||
           syntax_fail(cursor->error, cursor->line,
                       "\\n, \\r or \\t may be an escape or part of a path here; "
                       "use single quotes, or write a backslash as \\\\");
}

/* Reads a quoted value, and sets *ret_end to its end in the source. Joins adjacent quoted parts, as
 * sh does with 'it'\''s'. */
static bool quoted_read(struct syntax_cursor *cursor, struct text *value, const char **ret_end)
{
    const size_t line = cursor->line;

    while (*cursor->at == '\'' || *cursor->at == '"') {
        const char quote[] = {*cursor->at++, '\0'};
        if (*quote == '\'') {
            syntax_until(cursor, quote, value);
        } else if (!double_quoted_read(cursor, value)) {
            return false;
        }
        if (!syntax_take(cursor, quote)) {
            return syntax_fail(cursor->error, line, "the quote %s is never closed", quote);
        }
        while (syntax_take(cursor, "\\'")) {
            text_add(value, "'", 1);
        }
    }
    *ret_end = cursor->at;
    syntax_skip(cursor, BLANKS ";");
    return is_line_over(cursor) ||
           syntax_fail(
               cursor->error, line,
               "text follows the closing quote in line %zu; a quote is missing or needs an escape",
               cursor->line);
}

static bool assignment_read(struct syntax_cursor *cursor, struct text *name, struct text *value,
                            struct settings *settings)
{
    const size_t line = cursor->line;

    name->n = value->n = 0;
    if (!name_read(cursor, name)) {
        return syntax_fail_at(
            cursor, "expected NAME=value, with a name of ASCII letters, digits and _ . - / :");
    }
    syntax_skip(cursor, BLANKS);
    if (*cursor->at == '`') {
        return syntax_fail(
            cursor->error, cursor->line,
            "a backtick is a quote to Node.js and a command to sh; use 'single quotes'");
    }
    const char *written = cursor->at, *end = NULL;
    if (*written == '\'' || *written == '"') {
        if (!quoted_read(cursor, value, &end)) {
            return false;
        }
    } else if (!syntax_check_debris(cursor) || !bare_read(cursor, value)) {
        return false;
    }
    if (!syntax_add(settings, name, value, line, cursor->error)) {
        return false;
    }
    shape_find(&settings->list[settings->n - 1], written, end != NULL ? end : cursor->at);
    return true;
}

bool syntax_read_env(struct syntax_cursor *cursor, struct settings *settings)
{
    struct text name = {0}, value = {0};
    bool ok = true;

    while (ok && *cursor->at != '\0') {
        syntax_skip(cursor, BLANKS "\n");
        if (!is_line_over(cursor) && *cursor->at != ';') {
            ok = assignment_read(cursor, &name, &value, settings);
        }
        syntax_until(cursor, "\n", NULL);
    }
    free(name.bytes);
    free(value.bytes);
    return ok;
}

/* Returns whether the $ at `at` begins a $word without braces that names none of the settings. Such
 * a "loose word" is doubtful in a file, and text in a key with SETTING_LOOSE_WORDS. */
static bool is_loose_word(const struct settings *settings, const char *at)
{
    return at[1] != '{' && settings_find(settings, at + 1, strspn(at + 1, VARIABLE)) == NULL;
}

void syntax_env_words_judge(struct settings *settings)
{
    for (size_t i = 0; i < settings->n; i++) {
        struct setting *setting = &settings->list[i];
        if ((setting->shape & SETTING_REFERENCES) == 0) {
            continue;
        }
        for (const char *at = setting->value; (at = strchr(at, '$')) != NULL; at++) {
            if (is_loose_word(settings, at)) {
                setting->loss = "has a $word that the file does not define. Write ${word} for a "
                                "reference, or put text in 'single quotes'";
            }
        }
    }
}

/* Whether a character beyond ASCII is a control character or a space, which readers may trim. */
static bool is_invisible(uint32_t c)
{
    return c <= 0xa0 || c == 0x1680 || (c >= 0x2000 && c <= 0x200f) ||
           (c >= 0x2028 && c <= 0x202f) || c == 0x205f || c == 0x3000 || c == 0xfeff;
}

/* Returns whether sh or a dotenv library needs quotes around the value. We avoid needless quotes,
 * because Docker and kubectl keep them as part of the value. In an assignment, sh expands neither
 * globs nor braces, and expands ~ only at the start or after a colon. */
static bool needs_quotes(const char *value, size_t n)
{
    for (const char *at = value; at < value + n;) {
        const uint32_t c = unicode_next(&at);
        if (c <= ' ' || (c > '~' ? is_invisible(c) : strchr("\"#$&'();<>\\`|", (int)c) != NULL)) {
            return true;
        }
    }
    return *value == '~' || strstr(value, ":~") != NULL;
}

/* Returns the quote to write around a value, or "" for none. Prefers single quotes, but not if the
 * value has a single quote, two backslashes in a row or a final backslash. Python's dotenv takes \\
 * and \' as escapes even within single quotes. */
static const char *quote_for(const char *value, size_t n)
{
    if (!needs_quotes(value, n)) {
        return "";
    }
    return strchr(value, '\'') == NULL && strstr(value, "\\\\") == NULL && value[n - 1] != '\\'
               ? "'"
               : "\"";
}

bool settings_format_has_references(const struct setting *setting)
{
    return (setting->shape & SETTING_REFERENCES) != 0 && references_count(setting->value) > 0;
}

static bool has_loose_words(const struct setting *setting)
{
    return (setting->shape & SETTING_LOOSE_WORDS) != 0 && settings_format_has_references(setting);
}

/* Returns the characters that must be escaped with a backslash when this setting's value is
 * written. */
static const char *escaped_in(const struct setting *setting)
{
    if (settings_format_has_references(setting)) {
        return "\"\\";
    }
    return *quote_for(setting->value, setting->value_len) == '"' ? "\"\\$`" : "";
}

bool syntax_env_has_escapes(const struct setting *setting)
{
    return strpbrk(setting->value, escaped_in(setting)) != NULL || has_loose_words(setting);
}

static bool assignment_write(const struct settings *settings, const struct setting *setting,
                             struct text *out, struct settings_format_error *error)
{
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
    const char *quote = settings_format_has_references(setting)
                            ? "\""
                            : quote_for(setting->value, setting->value_len);
    const char *escaped = escaped_in(setting);
    const bool is_mixed = has_loose_words(setting);
    text_add_string(out, setting->name);
    text_add_string(out, "=");
    text_add_string(out, quote);
    for (const char *at = setting->value; *at != '\0'; at++) {
        if (strchr(escaped, *at) != NULL ||
            (is_mixed && *at == '$' && is_loose_word(settings, at))) {
            text_add(out, "\\", 1);
        }
        text_add(out, at, 1);
    }
    text_add_string(out, quote);
    text_add_string(out, "\n");
    return true;
}

bool syntax_write_env(const struct settings *settings, struct text *out,
                      struct settings_format_error *error)
{
    struct syntax_run *runs = syntax_runs_new(settings, SYNTAX_BY_PLACE);
    bool ok = true;

    if (runs == NULL) {
        return syntax_fail_memory(error);
    }
    for (size_t i = 0; ok && i < settings->n; i++) {
        ok = assignment_write(settings, runs[i].first, out, error);
    }
    free(runs);
    return ok;
}
