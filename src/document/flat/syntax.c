/* Helpers that the parsers and writers of configuration files share: error messages, the order of
 * output, and a text cursor. See syntax.h. */
#include "document/flat/syntax.h"

#include "base/utf8.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

void syntax_message_clean(char *message)
{
    for (char *c = message; *c != '\0'; c++) {
        if (utf8_is_control((const unsigned char *)c)) {
            *c = '?';
        }
    }
    utf8_repair(message, strlen(message));
}

bool syntax_fail(struct settings_format_error *error, size_t line, const char *format, ...)
{
    va_list arguments;

    error->line = line;
    error->column = 0;
    error->at = NULL;
    va_start(arguments, format);
    vsnprintf(error->message, sizeof(error->message), format, arguments);
    va_end(arguments);
    syntax_message_clean(error->message);
    return false;
}

bool syntax_fail_at(const struct syntax_cursor *cursor, const char *message)
{
    struct settings_format_error *error = cursor->error;

    syntax_fail(error, cursor->line, "%s", message);
    plain_text_character_append(error->message, sizeof(error->message), cursor->at,
                                strnlen(cursor->at, 4));
    error->at = cursor->at;
    return false;
}

bool syntax_fail_encoding(struct settings_format_error *error, struct plain_text_place place)
{
    syntax_fail(error, place.line, PLAIN_TEXT_NOT_UTF8);
    error->column = place.column;
    return false;
}

bool syntax_fail_memory(struct settings_format_error *error)
{
    return syntax_fail(error, 0, "out of memory");
}

bool syntax_fail_duplicate(struct settings_format_error *error, const char *name, size_t first_line,
                           size_t line)
{
    return syntax_fail(error, line, "duplicate name \"%.200s\": line %zu sets it too; remove one",
                       name, first_line);
}

bool syntax_fail_key(struct settings_format_error *error, const struct setting *setting,
                     const char *cause)
{
    return syntax_fail(error, 0, "cannot write the key \"%.300s\": %s", setting->name, cause);
}

const char *syntax_error_describe(const struct settings_format_error *error,
                                  char description[static SYNTAX_DESCRIPTION_BYTES])
{
    if (error->line == 0) {
        snprintf(description, SYNTAX_DESCRIPTION_BYTES, "%s", error->message);
    } else if (error->column == 0) {
        snprintf(description, SYNTAX_DESCRIPTION_BYTES, "line %zu: %s", error->line,
                 error->message);
    } else {
        snprintf(description, SYNTAX_DESCRIPTION_BYTES, "line %zu, column %zu: %s", error->line,
                 error->column, error->message);
    }
    return description;
}

bool syntax_fail_names(struct settings_format_error *error, size_t line, size_t n_max)
{
    (void)syntax_fail(error, line, "more than %zu names; split the file", n_max);
    error->has_too_many_names = true;
    return false;
}

bool syntax_add(struct settings *settings, const struct text *name, const struct text *value,
                size_t line, struct settings_format_error *error)
{
    if (name->failed || value->failed) {
        return syntax_fail_memory(error);
    }
    if (name->n == 0) {
        return syntax_fail(error, line, "a value has no name");
    }
    if (settings->only_counts && settings->n > 0) {
        free(settings->list[--settings->n].name);
        settings->n_dropped++;
    }
    const size_t n_max = settings->n_max != 0 ? settings->n_max : SETTINGS_NAMES_MAX;
    if (settings->n_dropped + settings->n == n_max) {
        return syntax_fail_names(error, line, n_max);
    }
    struct setting *setting = settings_add(settings, name->bytes, name->n, value->bytes, value->n);
    if (setting == NULL) {
        return syntax_fail_memory(error);
    }
    setting->line = line;
    setting->place = (uint32_t)settings->n;
    return true;
}

bool syntax_is_web_page(const char *text, size_t n)
{
    static const char *const starts[] = {"<!doctype", "<html", "<head", "<body",
                                         "<?xml",     "<!--",  "<h1",   "<title"};

    for (; n > 0 && (unsigned char)*text <= ' '; n--) {
        text++;
    }
    for (size_t i = 0; i < sizeof(starts) / sizeof(*starts); i++) {
        const size_t len = strlen(starts[i]);
        /* The tag's name must end here, so that <header-name> does not count as <head>. The entries
         * that begin with <! or <? may be followed by anything. */
        if (n > len && strncasecmp(text, starts[i], len) == 0 &&
            (strchr("!?", text[1]) != NULL || text[len] == '>' ||
             (unsigned char)text[len] <= ' ')) {
            return true;
        }
    }
    return false;
}

size_t syntax_document(const char *name, size_t n)
{
    if (n < 4 || n > 9 || strncmp(name, "---", 3) != 0 || name[3] == '0' ||
        strspn(name + 3, SYNTAX_DIGITS) != n - 3) {
        return 0;
    }
    const size_t number = strtoul(name + 3, NULL, 10);
    return number > 1 ? number : 0;
}

size_t syntax_document_of(const struct setting *setting)
{
    const size_t n = strcspn(setting->name, "/");
    return n + 1 < setting->name_len ? syntax_document(setting->name, n) : 0;
}

size_t syntax_document_folder_len(const struct setting *setting)
{
    return syntax_document_of(setting) != 0 ? strcspn(setting->name, "/") + 1 : 0;
}

void syntax_document_folder_add(struct text *name, size_t number)
{
    char folder[32];

    if (number > 1) {
        snprintf(folder, sizeof(folder), "---%zu/", number);
        text_add_string(name, folder);
    }
}

static int by_run(const void *left, const void *right)
{
    const struct syntax_run *a = left, *b = right;

    if (a->document != b->document) {
        return a->document < b->document ? -1 : 1;
    }
    if (a->rank != b->rank) {
        return a->rank < b->rank ? -1 : 1;
    }
    return (a->first > b->first) - (a->first < b->first);
}

void syntax_runs_sort(struct syntax_run *runs, size_t n)
{
    qsort(runs, n, sizeof(*runs), by_run);
}

struct syntax_run *syntax_runs_new(const struct settings *settings, enum syntax_order order)
{
    struct syntax_run *runs = calloc(settings->n + 1, sizeof(*runs));

    if (runs == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < settings->n; i++) {
        const struct setting *one = &settings->list[i];
        runs[i] = (struct syntax_run){
            .first = one,
            .n = 1,
            .document = order == SYNTAX_BY_DOCUMENT ? syntax_document_of(one) : 0,
            .rank = order == SYNTAX_BY_PLACE ? one->place : syntax_rank(one),
        };
    }
    syntax_runs_sort(runs, settings->n);
    return runs;
}

size_t syntax_line_at(const char *text, size_t offset)
{
    size_t line = 1;

    for (size_t i = 0; i < offset; i++) {
        line += text[i] == '\n';
    }
    return line;
}

void syntax_advance(struct syntax_cursor *cursor, size_t n)
{
    cursor->line += syntax_line_at(cursor->at, n) - 1;
    cursor->at += n;
}

void syntax_skip(struct syntax_cursor *cursor, const char *characters)
{
    syntax_advance(cursor, strspn(cursor->at, characters));
}

bool syntax_take(struct syntax_cursor *cursor, const char *word)
{
    const size_t n = strlen(word);

    if (strncmp(cursor->at, word, n) != 0) {
        return false;
    }
    syntax_advance(cursor, n);
    return true;
}

void syntax_until(struct syntax_cursor *cursor, const char *stops, struct text *out)
{
    const size_t n = strcspn(cursor->at, stops);

    if (out != NULL && n > 0) {
        text_add(out, cursor->at, n);
    }
    syntax_advance(cursor, n);
}

bool syntax_check_debris(const struct syntax_cursor *cursor)
{
    static const struct {
        const char *begin, *message;
    } debris[] = {
        {SYNTAX_NBSP, "found a no-break space"},
        {"```", "found three backticks"},
        {"<<<<<<< ", "found an unresolved merge conflict"},
    };

    for (size_t i = 0; i < sizeof(debris) / sizeof(*debris); i++) {
        if (strncmp(cursor->at, debris[i].begin, strlen(debris[i].begin)) == 0) {
            return syntax_fail_at(cursor, debris[i].message);
        }
    }
    return true;
}
