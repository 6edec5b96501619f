/* Classifies the unquoted texts of YAML. See bare_text.h. */
#include "document/tree/bare_text.h"

#include "base/utf8.h"
#include "document/flat/format_flags.h"
#include "document/flat/unicode.h"
#include "document/tree/scalar.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define NAME_BYTES_MAX 128

bool bare_text_is_printable(uint32_t c)
{
    return c >= ' ' && (c < 0x7f || c >= 0xa0) && c != 0x2028 && c != 0x2029 && c != 0xfeff &&
           c != 0xfffe && c != 0xffff;
}

/* Whether the text has a <%= without its %>. */
static bool has_open_code(const char *text)
{
    const char *code = strstr(text, "<%=");
    return code != NULL && strstr(code, "%>") == NULL;
}

/* Whether YAML's block style reads the text back without quotes. */
static bool can_stand_bare(const char *text, size_t n)
{
    if (n == 0 || utf8_prefix(text, n) < n) {
        return false;
    }
    for (const char *at = text; at < text + n;) {
        if (!bare_text_is_printable(unicode_next(&at))) {
            return false;
        }
    }
    struct settings_format_error ignored;
    if (has_open_code(text) || !syntax_check_yaml_scalar(text, 1, &ignored)) {
        return false;
    }
    const bool is_indicator = strchr(" ,[]{}#&*!|>'\"%@`", *text) != NULL ||
                              (strchr("-?:", *text) != NULL && (n == 1 || text[1] == ' '));
    return !is_indicator && strspn(text, "<=") < n && strchr(": ", text[n - 1]) == NULL &&
           strstr(text, ": ") == NULL && strstr(text, " #") == NULL;
}

/* Whether the text is ordinary words, a path or an address, which mean the same in quotes. Ruby
 * reads 1,000 as a number. */
static bool is_inert(const char *text, size_t n)
{
    return strchr("_:(=+", *text) == NULL && strpbrk(text, "$%<>{}\\\"") == NULL &&
           !(strchr(text, ',') != NULL && strspn(text, SYNTAX_DIGITS "-,.") == n);
}

bool bare_text_is_active(const char *text, size_t n)
{
    return !is_inert(text, n) && can_stand_bare(text, n) && !format_hint_is_typed(text, n);
}

bool bare_text_has_name_placeholder(const char *name, size_t n)
{
    return memmem(name, n, "${", 2) != NULL || memmem(name, n, "<%", 2) != NULL;
}

bool bare_text_is_active_name(const char *name, size_t n)
{
    char text[NAME_BYTES_MAX + 1];

    if (n > NAME_BYTES_MAX) {
        return false;
    }
    memcpy(text, name, n);
    text[n] = '\0';
    return (*text == ':' || bare_text_has_name_placeholder(text, n)) && strchr(text, '/') == NULL &&
           strspn(text, "-.") < 3 && can_stand_bare(text, n);
}

/* Whether the text is a number in base 60, such as 12:30. */
static bool is_sexagesimal(const char *text)
{
    const char *at = text + strspn(text, SYNTAX_DIGITS "_");

    if (*at != ':') {
        return false;
    }
    while (*at == ':') {
        const size_t n = strspn(at + 1, SYNTAX_DIGITS);
        if (n == 0 || n > 2 || (n == 2 && at[1] > '5')) {
            return false;
        }
        at += 1 + n;
    }
    return *at == '\0' || *at == '.';
}

bool bare_text_is_ambiguous(const char *text, size_t n)
{
    if (!format_hint_is_typed(text, n) || scalar_yaml_word(text, n) != NULL ||
        scalar_is_json(text, n)) {
        return false;
    }
    const char *digits = text + (*text == '-' || *text == '+');
    const bool has_base = *digits == '0' && (digits[1] == 'o' || digits[1] == 'b');
    const char *rest = has_base ? digits + 2 : digits;
    const bool is_infinite_or_nan = *digits == '.' && isalpha((unsigned char)digits[1]);
    char *end;
    (void)strtod(text, &end);
    return format_hint_is_word(text, n) || is_infinite_or_nan || *end == '\0' ||
           rest[strspn(rest, SYNTAX_DIGITS "_.")] == '\0' || is_sexagesimal(digits);
}
