/* Validates stored JSON documents, which may have comments, and scans their objects and arrays. See
 * body_value.h.
 *
 * The scanning functions need no bounds checks. They run only within a validated object or array,
 * so they always reach a closing bracket.
 */
#include "document/json/body_value.h"

#include "base/plain_text.h"
#include "base/utf8.h"

#include <stdlib.h>
#include <string.h>

#define QUOTED_BYTES_MAX 80

/* Returns the end of the comment that starts at `at`. Returns `at` if no comment starts there, or
 * if the comment is never closed. */
static char *comment_find(char *at, char *end)
{
    if (end - at < 2 || at[0] != '/' || (at[1] != '/' && at[1] != '*')) {
        return at;
    }
    const size_t n = (size_t)(end - at) - 2;
    char *close = at[1] == '/' ? memchr(at + 2, '\n', n) : memmem(at + 2, n, "*/", 2);
    if (at[1] == '/') {
        return close != NULL ? close : end;
    }
    return close != NULL ? close + 2 : at;
}

/* Overwrites comments and trailing commas with spaces. Keeps newlines, so that line numbers stay
 * the same. */
static void blank_out_extensions(char *at, char *end)
{
    char *comma = NULL, last = ',';

    while (at < end) {
        const char *close = comment_find(at, end);
        if (close == at && (unsigned char)*at > ' ') {
            if (comma != NULL && (*at == '}' || *at == ']')) {
                *comma = ' ';
            }
            comma = *at == ',' && last != '{' && last != '[' ? at : NULL;
            last = *at;
        }
        if (*at == '"') {
            for (at++; at < end - 1 && *at != '"'; at++) {
                at += *at == '\\';
            }
        }
        at += close <= at && at < end;
        for (; at < close; at++) {
            *at = *at == '\n' ? '\n' : ' ';
        }
    }
}

/* Tries the text as strict JSON first. If that fails, validates a copy in which comments and
 * trailing commas are blanked out. Offsets are the same in both texts. */
bool body_document_read(struct body_range text, char *buffer, struct body_range *ret_value,
                        struct body_error *ret_error)
{
    struct body_error error;

    if (body_value_read(text, buffer, ret_value, &error)) {
        return true;
    }
    const size_t n = body_range_bytes(text);
    if (n > 0) {
        char *strict = malloc(n);
        if (strict == NULL) {
            return body_refuse(ret_error, 503, "out_of_memory", "out of memory");
        }
        struct body_range value;
        blank_out_extensions(memcpy(strict, text.at, n), strict + n);
        const bool is_json =
            body_value_read((struct body_range){strict, strict + n}, buffer, &value, &error);
        if (is_json) {
            *ret_value =
                (struct body_range){text.at + (value.at - strict), text.at + (value.end - strict)};
        }
        free(strict);
        if (is_json) {
            return true;
        }
    }
    plain_text_character_hide(error.message);
    const char *place = strstr(error.message, " at line ");
    return body_refuse(ret_error, 409, "not_json", "the key's value is not JSON%s",
                       place != NULL ? place : "");
}

bool body_document_ambiguous(struct body_range name, struct body_error *ret_error)
{
    const size_t n = body_range_bytes(name);

    return body_refuse(
        ret_error, 409, "not_json", "the key's value has the name %.*s twice in one object",
        (int)utf8_prefix(name.at, n < QUOTED_BYTES_MAX ? n : QUOTED_BYTES_MAX), name.at);
}

/* Returns the end of the comment at `at`. In validated text, every slash outside a string begins a
 * comment. */
static const char *comment_end(const char *at)
{
    const bool is_line = at[1] == '/';

    at += 2;
    while (is_line ? *at != '\n' : at[0] != '*' || at[1] != '/') {
        at++;
    }
    return is_line ? at : at + 2;
}

static const char *gap_end(const char *at)
{
    while ((unsigned char)*at <= ' ' || *at == ',' || *at == ':' || *at == '/') {
        at = *at == '/' ? comment_end(at) : at + 1;
    }
    return at;
}

static const char *string_end(const char *at)
{
    for (at++; *at != '"'; at++) {
        at += *at == '\\';
    }
    return at + 1;
}

bool body_item_next(const char *at, bool has_name, struct body_item *item)
{
    const char *first = gap_end(at);

    item->gap = (struct body_range){at, first};
    if (*first == '}' || *first == ']') {
        return false;
    }
    item->name = (struct body_range){first, has_name ? string_end(first) : first};
    item->value = gap_end(item->name.end);
    return true;
}

const char *body_value_end(const char *value)
{
    const char *at = value;

    for (size_t depth = 0; depth > 0 || ((unsigned char)*at > ' ' && *at != ',' && *at != '}' &&
                                         *at != ']' && *at != '/');) {
        depth += *at == '{' || *at == '[';
        depth -= *at == '}' || *at == ']';
        at = *at == '"' ? string_end(at) : *at == '/' ? comment_end(at) : at + 1;
    }
    return at;
}
