/* .properties files, by the rules of java.util.Properties. Dots in names stay dots. The writer emits only ASCII,
 * which means the same to readers of Latin-1 and of UTF-8. */
#include "client/cli/formats/unicode.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define BLANKS " \t\f"

static void blanks_skip(struct cursor *cursor)
{
    do {
        cursor_skip(cursor, BLANKS);
    } while (cursor_take(cursor, "\\\n"));
}

/* Reads a name or a value. `stops` includes the backslash. */
static bool part_read(struct cursor *cursor, const char *stops, struct text *out)
{
    static const char letters[] = "fnrt", meanings[] = "\f\n\r\t";

    out->n = 0;
    for (cursor_until(cursor, stops, out); cursor_take(cursor, "\\");
         cursor_until(cursor, stops, out)) {
        if (cursor_take(cursor, "\n")) {
            cursor_skip(cursor, BLANKS);
        } else if (cursor_take(cursor, "u")) {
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

static bool property_read(struct cursor *cursor, struct text *name, struct text *value)
{
    if (!part_read(cursor, BLANKS "=:\\\n", name)) {
        return false;
    }
    blanks_skip(cursor);
    if (cursor_take(cursor, "=") || cursor_take(cursor, ":")) {
        blanks_skip(cursor);
    }
    const char *at = cursor->at;
    if (isupper((unsigned char)at[0]) && strncmp(at + 1, ":\\", 2) == 0 &&
        isalnum((unsigned char)at[3])) {
        return syntax_fail(cursor->error, cursor->line,
                           "this path would lose its backslashes; write each as \\\\ or /");
    }
    return cursor_check_debris(cursor) && part_read(cursor, "\\\n", value);
}

bool syntax_read_properties(struct cursor *cursor, struct settings *settings)
{
    struct text name = {0}, value = {0};
    size_t separator = 0; /* Its line. To Spring, what follows may be for another profile */
    bool ok = true;

    do {
        if (settings->n > 0 &&
            (strncmp(cursor->at, "#---\n", 5) == 0 || strncmp(cursor->at, "!---\n", 5) == 0)) {
            separator = cursor->line;
        }
        blanks_skip(cursor);
        if (separator != 0 && cursor_take(cursor, "spring.config.activate.")) {
            ok = syntax_fail(cursor->error, separator,
                             "a second document begins; put each in a file of its own");
        } else if (*cursor->at != '\0' && strchr("#!\n", *cursor->at) == NULL) {
            const size_t line = cursor->line;
            ok = cursor_check_line(cursor) && property_read(cursor, &name, &value) &&
                 syntax_add(settings, &name, &value, line, cursor->error);
        }
        cursor_until(cursor, "\n", NULL);
    } while (ok && cursor_take(cursor, "\n"));
    free(name.bytes);
    free(value.bytes);
    return ok;
}

/* A last blank is written as a code, so that no editor trims it. A first ` or < could pass for debris,
 * and C: before an escape for a path. */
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

bool syntax_write_properties(const struct settings *settings, struct text *out,
                             struct format_error *error)
{
    (void)error;
    for (size_t i = 0; i < settings->n; i++) {
        const struct setting *setting = &settings->list[i];
        part_write(out, setting->name, setting->name_len, "\\ =:#!");
        text_add(out, "=", 1);
        part_write(out, setting->value, setting->value_len, "\\");
        text_add(out, "\n", 1);
    }
    return true;
}
