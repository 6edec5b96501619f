/* Translates a regular expression from Go's syntax to PCRE2's. See go_pattern.h.
 *
 * The pattern is read item by item, where an item is a character, an escape or a named class. Most
 * items are copied unchanged. Most syntax errors are left for PCRE2 to find.
 */
#include "document/schema/go_pattern.h"

#include <ctype.h>

#define DIGITS "0123456789"

struct translation {
    struct text *out;
    bool is_in_class;
    bool follows_set;  /* The previous item was a predefined class, such as \w or [:alpha:] */
    bool ignores_case; /* The flag (?i) occurs somewhere in the pattern */
    bool names_case;   /* The pattern has \p{Lu}, \p{Ll} or \p{Lt} */
};

/* Returns the length of the POSIX class [:name:] at `at`, or 0 if there is none. */
static size_t named_set_bytes(const char *at)
{
    const size_t n = strncmp(at, "[:", 2) == 0 ? 2 + strspn(at + 2, "^abcdefghilmnoprstuwx") : 0;
    return n > 0 && strncmp(at + n, ":]", 2) == 0 ? n + 2 : 0;
}

static bool is_set(const char *at)
{
    return (at[0] == '\\' && at[1] != '\0' && strchr("dDsSwWpP", at[1]) != NULL) ||
           named_set_bytes(at) > 0;
}

/* Returns whether the '{' at `at` starts a repetition in Go: {n}, {n,} or {n,m}. Go takes other
 * braces literally, such as {,2}, {1, 2} and {01}. */
static bool is_repeat(const char *at)
{
    for (int number = 0; number < 2; number++) {
        const size_t n = strspn(++at, DIGITS);
        if ((n == 0 && number == 0) || (n > 1 && *at == '0')) {
            return false;
        }
        at += n;
        if (*at != ',') {
            break;
        }
    }
    return *at == '}';
}

/* Translates the backslash escape at `at`. Returns the number of input bytes consumed. */
static size_t escape_write(struct translation *translation, const char *at)
{
    struct text *out = translation->out;
    const char letter = at[1];
    const bool has_braces = letter != '\0' && strchr("pPxugkoN", letter) != NULL && at[2] == '{';
    size_t n = letter != '\0' ? 2 : 1;

    if (has_braces || letter == 'Q') {
        const char *mark = has_braces ? "}" : "\\E", *end = strstr(at + 2, mark);
        n = end != NULL ? (size_t)(end - at) + strlen(mark) : strlen(at);
    }
    if (has_braces && tolower(letter) == 'p') {
        const char *name = at + 3 + (at[3] == '^');
        translation->names_case |= name[0] == 'L' && islower((unsigned char)name[1]) &&
                                   strchr("ult", name[1]) != NULL && name[2] == '}';
    }
    if (letter == 'v') {
        /* In Go, \v is only the vertical tab, and \s excludes it. In PCRE2, \v is any vertical
         * space, and \s includes the vertical tab. */
        text_add_string(out, "\\x0B");
    } else if (letter == 's') {
        text_add_string(out, translation->is_in_class ? "\\t\\n\\f\\r\\x20" : "[\\t\\n\\f\\r ]");
    } else if (letter == 'S') {
        text_add_string(out, translation->is_in_class ? "\\S\\x0B" : "[\\S\\x0B]");
    } else if (letter == 'u' && has_braces) { /* Also accept JavaScript's \u{X...} and \uXXXX. */
        text_add_string(out, "\\x");
        text_add(out, at + 2, n - 2);
    } else if (letter == 'u' && strspn(at + 2, DIGITS "abcdefABCDEF") >= 4) {
        text_add_string(out, "\\x{");
        text_add(out, at + 2, 4);
        text_add_string(out, "}");
        n = 6;
    } else {
        text_add(out, at, n);
    }
    return n;
}

/* Translates one item inside a character class. Returns the number of input bytes consumed. */
static size_t class_item_write(struct translation *translation, const char *at)
{
    const size_t named = named_set_bytes(at), n = named > 0 ? named : 1;

    /* Escape a hyphen beside a predefined class, which PCRE2 would reject. Escape '[' too, because
     * PCRE2 reads "[." and "[=" as POSIX syntax. */
    if ((*at == '-' && (translation->follows_set || is_set(at + 1))) || (*at == '[' && n == 1)) {
        text_add_string(translation->out, "\\");
    }
    translation->is_in_class = *at != ']';
    text_add(translation->out, at, n);
    return n;
}

/* Translates one item outside a character class. Returns the number of input bytes consumed. */
static size_t item_write(struct translation *translation, const char *at)
{
    size_t n = 1;

    if (*at == '[') {
        n += at[1] == '^';
        translation->is_in_class = true;
        if (at[n] != '\0' && strchr("]:.=", at[n]) != NULL) {
            /* Go takes these characters literally at the start of a class, so escape them. */
            text_add(translation->out, at, n);
            text_add(translation->out, (const char[]){'\\', at[n]}, 2);
            return n + 1;
        }
    } else if (*at == '{' && !is_repeat(at)) {
        text_add_string(translation->out, "\\");
    } else if (strncmp(at, "(?", 2) == 0) {
        translation->ignores_case |= at[2 + strspn(at + 2, "msU")] == 'i';
    }
    text_add(translation->out, at, n);
    return n;
}

const char *go_pattern_translate(const char *pattern, struct text *out)
{
    struct translation translation = {.out = out};

    for (const char *at = pattern; *at != '\0';) {
        const bool at_set = translation.is_in_class && is_set(at);
        if (strncmp(at, "\\x", 2) == 0 && at[2] != '{' &&
            !(isxdigit((unsigned char)at[2]) && isxdigit((unsigned char)at[3]))) {
            return "\\x needs two hexadecimal digits, or braces";
        }
        size_t n;
        if (*at == '\\') {
            n = escape_write(&translation, at);
        } else if (translation.is_in_class) {
            n = class_item_write(&translation, at);
        } else {
            n = item_write(&translation, at);
        }
        if (at_set && tolower(at[1]) == 'p' && n == 2 && at[2] != '\0') {
            /* Copy the one-letter property name, as in \pL. */
            text_add(out, at + n++, 1);
        }
        translation.follows_set = at_set;
        at += n;
    }
    /* Reject (?i) together with \p{Lu} and the like: Go would match both letter cases, and PCRE2
     * only one. */
    return translation.ignores_case && translation.names_case
               ? "the flag i does not work with \\p{Lu}, \\p{Ll} and \\p{Lt}: write \\pL"
               : NULL;
}
