/* See plain.h. */
#include "base/form/plain.h"

#include "base/syntax/syntax.h"
#include "base/utf8.h"

#define EXTENSIONS                                                                                 \
    ".json .yaml .yml .properties .env .toml .ini .conf .cfg .xml .html "                          \
    ".css .js .svg .txt .md .csv .sql .sh .py .lua .tpl .pem .crt "

/* Each extension of the list stands between a dot and a blank. */
static bool has_extension(const struct form_key *key, const char *list)
{
    const char *dot = memrchr(key->key, '.', key->key_len);
    const size_t n = dot != NULL ? (size_t)(key->key + key->key_len - dot) : 0;

    for (; n > 0 && *list != '\0'; list += strcspn(list, " ") + 1) {
        if (strcspn(list, " ") == n && memcmp(list, dot, n) == 0) {
            return true;
        }
    }
    return false;
}

static const char *skip(const char *at, const char *end, const char *characters)
{
    while (at < end && *at != '\0' && strchr(characters, *at) != NULL) {
        at++;
    }
    return at;
}

/* Neither -Dx=1, a URL, the padding of base64 nor {time} is a member. */
static bool line_is_member(enum form_syntax syntax, const char *at, const char *end)
{
    const bool is_flat = syntax == FORM_PROPERTIES || syntax == FORM_ENV;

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
    return *sign == ':' && (*name == '"' || (syntax != FORM_JSON &&
                                             (sign + 1 == end || (unsigned char)sign[1] <= ' ')));
}

bool whole_is_document(enum form_syntax syntax, const struct form_key *key)
{
    static const char *const extensions[] = {[FORM_NONE] = "",
                                             [FORM_JSON] = ".json ",
                                             [FORM_YAML] = ".yaml .yml .json ",
                                             [FORM_PROPERTIES] = ".properties ",
                                             [FORM_ENV] = ".env "};
    const size_t n = key->value_len;
    const char *at = n > 0 ? key->value : "", *end = at + n;

    if (has_extension(key, extensions[syntax]) || utf8_mark_bytes(at, n) > 0 ||
        syntax_is_web_page(at, n) || (*at == '<' && memmem(at, n, "</", 2) != NULL)) {
        return true;
    }
    if (*at == '[' && form_check(FORM_JSON, NULL, at, n, &(struct form_fault){0}) == FORM_FITS) {
        return false;
    }
    const char *line_end = memchr(at, '\n', n);
    if (line_end != NULL && (skip(line_end, end, "\r\n") < end || has_extension(key, EXTENSIONS))) {
        return !text_begins(at, n, "-----BEGIN ");
    }
    return line_is_member(syntax, at, line_end != NULL ? line_end : end);
}

bool whole_is_file(const struct form_key *key)
{
    const size_t n = key->value_len;

    return has_extension(key, EXTENSIONS) ||
           (n > 0 && (memchr(key->value, '\n', n) != NULL || memchr(key->value, '\0', n) != NULL ||
                      utf8_prefix(key->value, n) < n));
}
