/* Reads and writes .properties files, by the rules of java.util.Properties. Dots in names are kept.
 * The writer emits only ASCII, so the file can be read as either Latin-1 or UTF-8. */
#include "document/flat/unicode.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define BLANKS   " \t\f"
#define ACTIVATE "spring.config.activate."
#define IMPORT   "spring.config.import"

static void blanks_skip(struct syntax_cursor *cursor)
{
    do {
        syntax_skip(cursor, BLANKS);
    } while (syntax_take(cursor, "\\\n"));
}

/* Reads and unescapes a name or a value, up to an unescaped character of `stops`. `stops` must
 * include the backslash. */
static bool part_read(struct syntax_cursor *cursor, const char *stops, struct text *out)
{
    static const char letters[] = "fnrt", meanings[] = "\f\n\r\t";

    for (syntax_until(cursor, stops, out); syntax_take(cursor, "\\");
         syntax_until(cursor, stops, out)) {
        if (syntax_take(cursor, "\n")) {
            syntax_skip(cursor, BLANKS);
        } else if (syntax_take(cursor, "u")) {
            if (!unicode_unescape(cursor, out)) {
                return false;
            }
        } else if (*cursor->at != '\0') {
            const char *letter = strchr(letters, *cursor->at);
            text_add(out, letter != NULL ? &meanings[letter - letters] : cursor->at, 1);
            cursor->at++;
        }
    }
    return true;
}

/* Refuses lines that Java would take for a name, although no writer means them so. */
static bool name_check(const struct syntax_cursor *cursor)
{
    const char *line = cursor->at;

    if (line[0] == '[' && line[strcspn(line, "=\n")] != '=') {
        return syntax_fail(
            cursor->error, cursor->line,
            "this is a [section] of INI or TOML; such files are stored as whole values: "
            "tierkv put KEY < FILE");
    }
    if ((unsigned char)line[0] < ' ') {
        return syntax_fail_at(cursor, "expected a name");
    }
    struct syntax_cursor name_end = *cursor;
    syntax_until(&name_end, "=: \t\n\xc2", NULL);
    return syntax_check_debris(cursor) && syntax_check_debris(&name_end);
}

static bool property_read(struct syntax_cursor *cursor, struct text *name, struct text *value)
{
    if (!part_read(cursor, BLANKS "=:\\\n", name)) {
        return false;
    }
    blanks_skip(cursor);
    if (syntax_take(cursor, "=") || syntax_take(cursor, ":")) {
        blanks_skip(cursor);
    }
    const char *at = cursor->at;
    if (isupper((unsigned char)at[0]) && strncmp(at + 1, ":\\", 2) == 0 &&
        isalnum((unsigned char)at[3])) {
        return syntax_fail(cursor->error, cursor->line,
                           "this path would lose its backslashes; write each as \\\\ or /");
    }
    return syntax_check_debris(cursor) && part_read(cursor, "\\\n", value);
}

static bool name_begins(const char *name, size_t n, const char *begin, bool is_nested)
{
    for (size_t i = 0; begin[i] != '\0'; i++) {
        if (i == n) {
            return false;
        }
        const int c = is_nested && name[i] == '/' ? '.' : tolower((unsigned char)name[i]);
        if (c != begin[i]) {
            return false;
        }
    }
    return true;
}

bool syntax_is_condition(const char *name, size_t n, bool is_nested)
{
    return name_begins(name, n, ACTIVATE, is_nested) ||
           name_begins(name, n, "spring.profiles[", is_nested) ||
           (n == strlen("spring.profiles") && name_begins(name, n, "spring.profiles", is_nested));
}

static bool is_separator(const char *line)
{
    return (strncmp(line, "#---", 4) == 0 || strncmp(line, "!---", 4) == 0) &&
           line[4 + strspn(line + 4, BLANKS)] == '\n';
}

/* Returns whether the file sets one of Spring's activation conditions, such as
 * spring.config.activate.on-profile. Only then does a line "#---" begin a new document; otherwise
 * it is a comment. */
static bool has_condition(struct syntax_cursor cursor)
{
    do {
        syntax_skip(&cursor, BLANKS);
        if (syntax_is_condition(cursor.at, strcspn(cursor.at, BLANKS "=:\n"), false)) {
            return true;
        }
        syntax_until(&cursor, "\n", NULL);
    } while (syntax_take(&cursor, "\n"));
    return false;
}

/* Returns the number of the last line "#---" before `line`, or 0 if there is none. */
static size_t separator_before(struct syntax_cursor cursor, size_t line)
{
    size_t found = 0;

    do {
        if (is_separator(cursor.at)) {
            found = cursor.line;
        }
        syntax_until(&cursor, "\n", NULL);
    } while (syntax_take(&cursor, "\n") && cursor.line < line);
    return found;
}

static bool is_import(const struct setting *setting)
{
    return name_begins(setting->name, setting->name_len, IMPORT, false) &&
           strchr("[.", setting->name[strlen(IMPORT)]) != NULL;
}

/* Reports where it matters that a file without a condition was read as one document, although
 * Spring splits it at "#---". Fails if a name is on both sides of such a line. */
static bool separators_check(struct syntax_cursor start, struct settings *settings)
{
    const size_t last =
        settings->n > 0 ? separator_before(start, settings->list[settings->n - 1].line) : 0;
    if (last == 0) {
        return true;
    }
    for (size_t i = 0; i < settings->n && settings->list[i].line < last; i++) {
        if (is_import(&settings->list[i])) {
            settings->list[i].loss =
                "comes before a line #---, which is read as a comment, because the file has no "
                "spring.config.activate.*. So the imported file also overrides the settings after "
                "that line. To prevent that, import each document into a prefix of its own";
        }
    }
    const struct setting *again = settings_sort(settings);
    const size_t between = again != NULL ? separator_before(start, again->line) : 0;
    if (again == NULL || between < again[-1].line) {
        return true;
    }
    return syntax_fail(start.error, again->line,
                       "duplicate name \"%.200s\": line %zu sets it too. The #--- in line %zu is "
                       "read as a comment, because the file has no spring.config.activate.*; "
                       "remove one name, or import each document into a prefix of its own",
                       again->name, again[-1].line, between);
}

bool syntax_read_properties(struct syntax_cursor *cursor, struct settings *settings)
{
    struct text name = {0}, value = {0};
    const struct syntax_cursor start = *cursor;
    const bool splits = has_condition(start);
    size_t document = 1, n_before = 0;
    bool ok = true;

    do {
        if (splits && settings->n > n_before && is_separator(cursor->at)) {
            n_before = settings->n;
            document++;
        }
        blanks_skip(cursor);
        if (*cursor->at != '\0' && strchr("#!\n", *cursor->at) == NULL) {
            const size_t line = cursor->line;
            name.n = value.n = 0;
            syntax_document_folder_add(&name, document);
            ok = name_check(cursor) && property_read(cursor, &name, &value) &&
                 syntax_add(settings, &name, &value, line, cursor->error);
        }
        syntax_until(cursor, "\n", NULL);
    } while (ok && syntax_take(cursor, "\n"));
    free(name.bytes);
    free(value.bytes);
    return ok && (splits || separators_check(start, settings));
}

/* Writes a name or a value with escapes. Besides the characters in `special` and all that are not
 * printable ASCII, it escapes:
 * - a trailing space, as \u0020, so that no editor trims it;
 * - a leading space;
 * - a leading ` or <, which our reader could take for debris (syntax.h);
 * - a colon in the second position, because C: before an escape would look like a Windows path. */
static void part_write(struct text *out, const char *bytes, size_t n, const char *special)
{
    for (const char *at = bytes; at < bytes + n;) {
        const char *begin = at;
        const uint32_t c = unicode_next(&at);
        if (c < ' ' || c > '~' || (c == ' ' && at == bytes + n)) {
            unicode_escape(out, c);
            continue;
        }
        if (strchr(special, *begin) != NULL || (begin == bytes + 1 && c == ':') ||
            (begin == bytes && strchr(" `<", *begin) != NULL)) {
            text_add(out, "\\", 1);
        }
        text_add(out, begin, 1);
    }
}

/* Returns whether the settings are written as several documents with a line "#---" between them. They
 * are if settings->is_for_spring is set, or if any setting is one with which Spring activates a
 * document, such as spring.config.activate.on-profile. */
static bool has_documents(const struct settings *settings)
{
    if (settings->is_for_spring) {
        return true;
    }
    for (size_t i = 0; i < settings->n; i++) {
        const struct setting *setting = &settings->list[i];
        const size_t skip = syntax_document_folder_len(setting);
        const char *name = setting->name + skip;
        const size_t n = setting->name_len - skip;
        if (syntax_is_condition(name, n, false)) {
            return true;
        }
    }
    return false;
}

bool syntax_write_properties(const struct settings *settings, struct text *out,
                             struct settings_format_error *error)
{
    struct syntax_run *runs = syntax_runs_new(settings, SYNTAX_BY_DOCUMENT);
    const bool splits = has_documents(settings);

    if (runs == NULL) {
        return syntax_fail_memory(error);
    }
    for (size_t i = 0; i < settings->n; i++) {
        const struct setting *setting = runs[i].first;
        const size_t skip = splits ? syntax_document_folder_len(setting) : 0;
        if (splits && i > 0 && runs[i].document != runs[i - 1].document) {
            text_add_string(out, "#---\n");
        }
        part_write(out, setting->name + skip, setting->name_len - skip, "\\ =:#!");
        text_add(out, "=", 1);
        part_write(out, setting->value, setting->value_len, "\\");
        text_add(out, "\n", 1);
    }
    free(runs);
    return true;
}
