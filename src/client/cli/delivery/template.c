/* Fills in the templates of tierkv render, line by line. A field is {{key}} or {{key:-default}}. */
#include "client/cli/delivery/template.h"

#include "client/cli/input_file.h"
#include "client/cli/rows.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

/* Finds the two-byte string `pair` between `at` and `end`. Returns `end` if it is absent. */
static const char *pair_find(const char *at, const char *end, const char *pair)
{
    const char *found = at < end ? memmem(at, (size_t)(end - at), pair, 2) : NULL;
    return found != NULL ? found : end;
}

static const char *blanks_before(const char *start, const char *end)
{
    while (end > start && isblank((unsigned char)end[-1])) {
        end--;
    }
    return end;
}

/* Writes the value of one field, whose text between the braces runs from `name` to `end`. Returns
 * NULL, or the words for a fault, which the field's text completes. */
static const char *field_write(FILE *out, const char *name, const char *end,
                               const struct settings *settings)
{
    name += strspn(name, " \t");
    end = blanks_before(name, end);
    const char *mark = pair_find(name, end, ":-");
    const struct setting *found =
        settings_find(settings, name, (size_t)(blanks_before(name, mark) - name));
    if (found != NULL && settings_format_has_references(found)) {
        return "a template cannot expand variables. Use --format env or exec, or import the value "
               "in 'single quotes' if it is text:";
    }
    if (found != NULL && found->value_len > 0) {
        fwrite(found->value, 1, found->value_len, out);
    } else if (mark < end) {
        fwrite(mark + 2, 1, (size_t)(end - mark - 2), out);
    }
    return found != NULL || mark < end ? NULL : "there is no key for";
}

/* Finds the "}}" that closes a field, or returns `end`. Balanced braces belong to the default, as
 * in {{v:-${X}}}. If the default's braces are unbalanced, the first "}}" closes the field. */
static const char *close_find(const char *name, const char *end)
{
    const char *first = pair_find(name, end, "}}"), *mark = pair_find(name, first, ":-");
    size_t depth = 0;
    if (blanks_before(name, mark) == name) {
        return first;
    }
    for (const char *at = mark; at < end; at++) {
        if (*at == '{') {
            depth++;
        } else if (*at == '}' && depth > 0) {
            depth--;
        } else if (*at == '}' && at >= first) {
            return at + 1 < end && at[1] == '}' ? at : first;
        }
    }
    return first;
}

static bool line_write(FILE *out, const char *at, const char *end, const struct settings *settings,
                       const char *path, size_t line)
{
    for (const char *open; (open = pair_find(at, end, "{{")) < end;) {
        open += strspn(open, "{") - 2;
        fwrite(at, 1, (size_t)(open - at), out);
        const char *close = close_find(open + 2, end);
        if (close == end) {
            fprintf(stderr, "tierkv: %s:%zu: {{ is not closed; {{:-{{}} writes two braces\n", path,
                    line);
            return false;
        }
        at = close + 2;
        const char *fault = field_write(out, open + 2, close, settings);
        if (fault != NULL) {
            fprintf(stderr, "tierkv: %s:%zu: %s %.*s\n", path, line, fault, (int)(at - open), open);
            return false;
        }
    }
    fwrite(at, 1, (size_t)(end - at), out);
    return true;
}

char *template_read(const char *path)
{
    char *text = NULL;
    size_t n = 0;
    if (input_file_read(path, INPUT_FILE_TEMPLATE, &text, &n) != CLI_OK) {
        return NULL;
    }
    if (n == 0 || strlen(text) < n) {
        fprintf(stderr, "tierkv: %s: the template %s\n", path,
                n == 0 ? "is empty" : "has a NUL; save it as UTF-8");
        free(text);
        return NULL;
    }
    return text;
}

int template_fill(const char *path, const char *text, const struct settings *settings,
                  char **ret_text, size_t *ret_n)
{
    FILE *out = open_memstream(ret_text, ret_n);
    bool is_filled = out != NULL;
    size_t line = 1;
    for (const char *at = text, *end; is_filled && *at != '\0'; at = end) {
        end = strchrnul(at, '\n');
        end += *end == '\n';
        is_filled = line_write(out, at, end, settings, path, line++);
    }
    const bool is_short = out != NULL && ferror(out);
    if (out == NULL || fclose(out) != 0 || is_short) {
        return cli_no_memory();
    }
    return is_filled ? CLI_OK : CLI_NO;
}
