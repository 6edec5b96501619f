/* Collects remarks during an import or export, and prints them as a summary in its last line of
 * output. */
#include "client/cli/migrate/summary.h"

#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define CLAUSES_MAX 24

struct clauses {
    char texts[CLAUSES_MAX][512];
    size_t n;
};

static struct clauses omitted, notes;

__attribute__((format(printf, 2, 0))) static void clause_add(struct clauses *clauses,
                                                             const char *format, va_list arguments)
{
    if (clauses->n == CLAUSES_MAX) {
        return;
    }
    char *text = clauses->texts[clauses->n];
    vsnprintf(text, sizeof(clauses->texts[0]), format, arguments);
    for (char *c = text; *c != '\0'; c++) {
        /* Replace control characters, because the text may contain names from another store. */
        if ((unsigned char)*c < ' ' || *c == 0x7f) {
            *c = '?';
        }
    }
    size_t at = 0;
    while (strcmp(clauses->texts[at], text) != 0) {
        at++;
    }
    clauses->n += at == clauses->n;
}

void summary_omit(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    clause_add(&omitted, format, arguments);
    va_end(arguments);
}

void summary_note(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    clause_add(&notes, format, arguments);
    va_end(arguments);
}

static void member_print(const char *name, const struct clauses *clauses)
{
    printf(",\"%s\":[", name);
    for (size_t i = 0; i < clauses->n; i++) {
        json_t *text = json_string(clauses->texts[i]);
        fputs(i > 0 ? "," : "", stdout);
        if (json_dumpf(text, stdout, JSON_ENCODE_ANY) != 0) { /* The text is not valid UTF-8 */
            fputs("\"?\"", stdout);
        }
        json_decref(text);
    }
    putchar(']');
}

void summary_print(bool as_json)
{
    if (as_json) {
        member_print("not_copied", &omitted);
        member_print("notes", &notes);
        return;
    }
    for (size_t i = 0; i < omitted.n; i++) {
        printf("%s%s", i == 0 ? "; not copied: " : ", ", omitted.texts[i]);
    }
    for (size_t i = 0; i < notes.n; i++) {
        printf("; %s", notes.texts[i]);
    }
}
