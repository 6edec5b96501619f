/* Guesses from a key's name and text whether it holds a single value or a whole configuration file.
 * See value_heuristics.h. */
#include "document/schema/value_heuristics.h"

#include "base/utf8.h"
#include "document/flat/syntax.h"

static bool has_extension(const struct document_key *key, const char *name)
{
    const size_t n = strlen(name);

    return key->key_len > n && key->key[key->key_len - n - 1] == '.' &&
           strncasecmp(key->key + key->key_len - n, name, n) == 0;
}

static const char *skip(const char *at, const char *end, const char *characters)
{
    while (at < end && *at != '\0' && strchr(characters, *at) != NULL) {
        at++;
    }
    return at;
}

/* Returns whether the line looks like part of a document, such as "name: value", "name=value" or
 * the start of a JSON object. Similar single values do not count: "-Dx=1", a URL, Base64 with '='
 * padding, or "{time}". */
static bool line_is_member(enum document_syntax syntax, const char *at, const char *end)
{
    const bool is_flat = syntax == DOCUMENT_PROPERTIES || syntax == DOCUMENT_ENV;

    at = skip(at, end, "[ \t");
    at += is_flat && text_begins(at, (size_t)(end - at), "export ") ? strlen("export ") : 0;
    const char *name = skip(at, end, "{ \t\r");
    const char *sign = skip(skip(name, end, SYNTAX_LETTERS SYNTAX_DIGITS "_.-\"'"), end, " \t");
    if (at < end && *at == '{') {
        return sign == end || sign == name || *name == '"' || *sign == ':';
    }
    if (sign == name || sign == end || *name == '-') {
        return false;
    }
    if (*sign == '=') {
        return is_flat && skip(sign, end, "=\r") < end;
    }
    return *sign == ':' && (*name == '"' || (syntax != DOCUMENT_JSON &&
                                             (sign + 1 == end || (unsigned char)sign[1] <= ' ')));
}

size_t value_heuristics_name_find(const char *line, const char *end, const char **ret_name)
{
    const size_t word = text_begins(line, (size_t)(end - line), "export ") ? strlen("export ") : 0;
    const char *name = skip(line + word, end, "{ \t\"'");
    const char *name_end = skip(name, end, SYNTAX_LETTERS SYNTAX_DIGITS "_.-");
    const char *sign = skip(name_end, end, " \t\"'");

    if (sign == end || (*sign != ':' && *sign != '=') ||
        text_begins(sign, (size_t)(end - sign), "://")) {
        return 0;
    }
    *ret_name = name;
    return (size_t)(name_end - name);
}

bool value_heuristics_is_file(const struct document_rule *rule, const struct document_key *key)
{
    const size_t n = key->value_len;
    const char *at = n > 0 ? key->value : "";

    return has_extension(key, document_syntax_name(rule->syntax)) ||
           (rule->syntax == DOCUMENT_YAML && has_extension(key, "yml")) ||
           utf8_mark_bytes(at, n) > 0 || syntax_is_web_page(at, n) ||
           (*at == '<' && memmem(at, n, "</", 2) != NULL);
}

bool value_heuristics_is_value(const struct document_rule *rule, const struct document_key *key)
{
    const size_t n = key->value_len;
    const char *at = n > 0 ? key->value : "", *end = at + n, *line_end = memchr(at, '\n', n);
    const bool is_array =
        *at == '[' && document_text_check(DOCUMENT_JSON, NULL, at, n,
                                          &(struct document_fault){0}) == DOCUMENT_FITS;

    if (*rule->suffix != '\0') {
        return (is_array || line_end == NULL || line_end + 1 == end) && utf8_prefix(at, n) == n;
    }
    if (n == 0 || value_heuristics_is_file(rule, key)) {
        return false;
    }
    return is_array || (line_end != NULL ? text_begins(at, n, "-----BEGIN ")
                                         : !line_is_member(rule->syntax, at, end));
}
