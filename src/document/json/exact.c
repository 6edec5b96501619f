/* Keeps numbers exact on their way through jansson. Before parsing, each number that jansson would
 * round or reject is wrapped in a string that begins with MARK. After serializing, these strings
 * are unwrapped. See exact.h. */
#include "document/json/exact.h"

#include "base/text.h"

#include <stdio.h>
#include <stdlib.h>

#define MARK "\"\\u0000number "

static const char *string_end(const char *quote, const char *end)
{
    const char *at = quote + 1;

    while (at < end && *at != '"') {
        at += *at == '\\' && at + 1 < end ? 2 : 1;
    }
    return at < end ? at + 1 : end;
}

static const char *number_end(const char *at, const char *end)
{
    while (at < end && *at != '\0' && strchr("0123456789+-.eE", *at) != NULL) {
        at++;
    }
    return at;
}

/* Returns whether the text is a number that jansson cannot hold as an integer. */
static bool needs_mark(const char *text, size_t n)
{
    json_error_t error;
    json_t *number = json_loadb(text, n, JSON_DECODE_ANY, &error);
    const bool needs = number != NULL ? json_is_real(number)
                                      : json_error_code(&error) == json_error_numeric_overflow;

    json_decref(number);
    return needs;
}

json_t *json_exact_load(const char *text, size_t n, size_t flags, json_error_t *ret_error)
{
    struct text marked = {0};
    json_error_t error = {0};

    for (const char *at = text, *end = text + n, *next; at < end; at = next) {
        const bool is_number = *at == '-' || (*at >= '0' && *at <= '9');
        next = *at == '"' ? string_end(at, end) : is_number ? number_end(at, end) : at + 1;
        const bool marks = is_number && needs_mark(at, (size_t)(next - at));
        text_add_string(&marked, marks ? MARK : "");
        text_add(&marked, at, (size_t)(next - at));
        text_add_string(&marked, marks ? "\"" : "");
    }
    flags |= JSON_ALLOW_NUL;
    json_t *json = NULL;
    if (!marked.failed) {
        json = json_loadb(n > 0 ? marked.bytes : "", marked.n, flags, &error);
    }
    free(marked.bytes);
    if (json == NULL && ret_error != NULL) {
        /* The inserted marks have shifted the columns, so parse the original text to get the
         * error's position. */
        json_decref(json_loadb(text, n, flags, ret_error));
        if (marked.failed) {
            snprintf(ret_error->text, sizeof(ret_error->text), "out of memory");
        } else if (json_error_code(ret_error) == json_error_numeric_overflow) {
            *ret_error = error;
        }
    }
    return json;
}

char *json_exact_dump(const json_t *json)
{
    char *text = json_dumps(json, JSON_COMPACT | JSON_ENCODE_ANY), *out = text;

    if (text == NULL) {
        return NULL;
    }
    for (const char *at = text, *end = text + strlen(text), *next; at < end; at = next) {
        next = *at == '"' ? string_end(at, end) : at + 1;
        const bool is_marked = text_begins(at, (size_t)(next - at), MARK) &&
                               number_end(at + strlen(MARK), next) == next - 1;
        const char *from = is_marked ? at + strlen(MARK) : at;
        const size_t n = (size_t)(next - from) - is_marked;
        out = (char *)memmove(out, from, n) + n;
    }
    *out = '\0';
    return text;
}
