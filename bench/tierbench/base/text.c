/* String helpers for reports: UTF-8 repair, plurals, line wrapping and shell quoting. The UTF-8
 * decoder never reads past the end of a string, because NUL is not a continuation byte. */
#include "tierbench/base/text.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define PLAIN_IN_SHELL "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789%+,-./:=@_"

#define LINE_COLUMNS      80
#define REPLACEMENT       "\xef\xbf\xbd"
#define REPLACEMENT_BYTES 3

/* Returns the length of the character that begins with this byte, or 0 if none does. */
static size_t announced_bytes(unsigned char first)
{
    if (first < 0x80) {
        return 1;
    }
    if (first < 0xc0 || first >= 0xf8) {
        return 0;
    }
    return first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
}

/* Returns the length of the well-formed character at the start of a text, or 0 if there is none. */
static size_t character_bytes(const unsigned char *text)
{
    /* Smallest code point for each length, to reject overlong encodings. */
    static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
    size_t length = announced_bytes(text[0]);
    uint32_t code = length > 1 ? text[0] & (0x7fu >> length) : text[0];

    for (size_t i = 1; i < length; i++) {
        if ((text[i] & 0xc0) != 0x80) {
            return 0;
        }
        code = code << 6 | (text[i] & 0x3f);
    }
    bool surrogate = code >= 0xd800 && code < 0xe000;
    return code < least[length] || surrogate || code > 0x10ffff ? 0 : length;
}

/* Removes an incomplete last character. */
static void trim(char *text)
{
    size_t length = strlen(text), first = length;

    while (first > 0 && length - first < 4) {
        first--;
        if (((unsigned char)text[first] & 0xc0) != 0x80) {
            if (announced_bytes((unsigned char)text[first]) > length - first) {
                text[first] = '\0';
            }
            return;
        }
    }
}

void text_format(char *text, size_t size, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    int n = vsnprintf(text, size, format, arguments);
    va_end(arguments);
    if (n < 0) {
        text[0] = '\0';
    } else if ((size_t)n >= size) {
        trim(text);
    }
}

char *text_utf8(const char *text)
{
    const unsigned char *from = (const unsigned char *)text;
    char *copy = malloc(strlen(text) * REPLACEMENT_BYTES + 1), *to = copy;

    while (copy != NULL && *from != '\0') {
        size_t length = character_bytes(from);
        if (length > 0) {
            memcpy(to, from, length);
            to += length;
            from += length;
        } else {
            memcpy(to, REPLACEMENT, REPLACEMENT_BYTES);
            to += REPLACEMENT_BYTES;
            from++;
        }
    }
    if (copy != NULL) {
        *to = '\0';
    }
    return copy;
}

struct text_count text_count(uint64_t n, const char *noun)
{
    struct text_count count = {{0}};
    int length = (int)strlen(noun);
    const char *ending = n == 1 ? "" : noun[length - 1] == 's' ? "es" : "s";

    if (n != 1 && length > 1 && noun[length - 1] == 'y' &&
        strchr("aeou", noun[length - 2]) == NULL) {
        length--;
        ending = "ies";
    }
    text_format(count.text, sizeof(count.text), "%" PRIu64 " %.*s%s", n, length, noun, ending);
    return count;
}

void text_group_digits(char *text, size_t size)
{
    for (char *at = text; *at != '\0';) {
        size_t digits = strspn(at, "0123456789");
        bool fraction = at > text && at[-1] == '.';
        if (digits <= 3 || fraction || strlen(text) + 1 == size) {
            at += digits > 0 ? digits : 1;
            continue;
        }
        at += (digits - 1) % 3 + 1;
        memmove(at + 1, at, strlen(at) + 1);
        *at++ = ',';
    }
}

size_t text_control_bytes(const char *text)
{
    const unsigned char *at = (const unsigned char *)text;

    if (at[0] < ' ' || at[0] == 0x7f) {
        return 1;
    }
    if (at[0] == 0xc2 && at[1] >= 0x80 && at[1] < 0xa0) {
        return 2;
    }
    bool overrides = at[0] == 0xe2 && at[1] == 0x80 && at[2] >= 0xaa && at[2] <= 0xae;
    bool isolates = at[0] == 0xe2 && at[1] == 0x81 && at[2] >= 0xa6 && at[2] <= 0xa9;
    return overrides || isolates ? 3 : 0;
}

void text_make_printable(char *text)
{
    for (; *text != '\0'; text++) {
        memset(text, '?', text_control_bytes(text));
    }
}

void text_write_csv(FILE *out, const char *text)
{
    const char *quote = strpbrk(text, ",;\"\t\r\n") != NULL ? "\"" : "";
    const char first = text[strspn(text, " \t\r\n")];
    const bool is_formula = first != '\0' && strchr("=+-@", first) != NULL;

    fprintf(out, "%s%s", quote, is_formula ? "'" : "");
    for (; *text != '\0'; text++) {
        fprintf(out, *text == '"' ? "\"%c" : "%c", *text);
    }
    fputs(quote, out);
}

void text_wrap(FILE *out, size_t indent, const char *text)
{
    size_t column = indent;

    while (*text != '\0') {
        size_t word = strcspn(text, " ");
        if (strncmp(text + word, " %", 2) == 0) {
            word += 1 + strcspn(text + word + 1, " ");
        }
        if (column > indent && column + 1 + word > LINE_COLUMNS) {
            fprintf(out, "\n%*s", (int)indent, "");
            column = indent;
        } else if (column > indent) {
            fputc(' ', out);
            column++;
        }
        fwrite(text, 1, word, out);
        column += word;
        text += word + (text[word] == ' ');
    }
    fputc('\n', out);
}

void text_write_quoted(FILE *out, const char *word)
{
    if (word[0] != '\0' && word[strspn(word, PLAIN_IN_SHELL)] == '\0') {
        fputs(word, out);
        return;
    }
    fputc('\'', out);
    for (const char *c = word; *c != '\0'; c++) {
        if (*c == '\'') {
            fputs("'\\''", out);
        } else {
            fputc(*c, out);
        }
    }
    fputc('\'', out);
}

/* Whether the text is valid UTF-8 without control characters. Also returns false if out of memory.
 */
static bool is_printable_utf8(const char *text)
{
    char *copy = text_utf8(text);

    if (copy == NULL) {
        return false;
    }
    text_make_printable(copy);
    bool is_same = strcmp(copy, text) == 0;
    free(copy);
    return is_same;
}

void text_write_shell_word(FILE *out, const char *word)
{
    if (is_printable_utf8(word)) {
        text_write_quoted(out, word);
        return;
    }
    fputs("$'", out);
    for (const char *c = word; *c != '\0'; c++) {
        if (strchr(PLAIN_IN_SHELL, *c) != NULL) {
            fputc(*c, out);
        } else {
            fprintf(out, "\\%03o", (unsigned char)*c);
        }
    }
    fputc('\'', out);
}
