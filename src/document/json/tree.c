/* Estimates the size of a jansson tree before parsing, by counting brackets and commas. See tree.h.
 */
#include "document/json/tree.h"

#include <string.h>

/* Returns the offset of the quote that closes the string starting at `at`, or `n` if the string is
 * never closed. */
static size_t string_skip(const char *text, size_t n, size_t at)
{
    size_t backslashes;
    do {
        const char *quote = memchr(text + at + 1, '"', n - at - 1);
        if (quote == NULL) {
            return n;
        }
        at = (size_t)(quote - text);
        for (backslashes = 0; text[at - 1 - backslashes] == '\\';) {
            backslashes++;
        }
    } while (backslashes % 2 == 1);
    return at;
}

bool json_tree_fits(const char *text, size_t n)
{
    size_t depth = 0, values = 0, containers = 0;
    for (size_t at = 0; at < n; at++) {
        const char c = text[at];
        if (c == '{' || c == '[') {
            depth++;
            containers++;
            values++; /* Count the container's first value, which no comma precedes */
        } else if (c == ' ' || c == '\t' || c == '\r' || c == '\n') {
            continue;
        } else if (depth == 0 || ((c == '}' || c == ']') && --depth == 0)) {
            break;
        } else if (c == '"') {
            at = string_skip(text, n, at);
        } else {
            values += c == ',';
        }
    }
    return values <= JSON_TREE_VALUES_MAX && containers <= JSON_TREE_CONTAINERS_MAX;
}

size_t json_tree_bytes(const char *text, size_t n)
{
    enum { VALUE_BYTES = 128, CONTAINER_BYTES = 256 };
    size_t values = 0, containers = 0;
    for (size_t at = 0; at < n; at++) {
        const char c = text[at];
        containers += (c == '{' || c == '[') && containers < JSON_TREE_CONTAINERS_MAX;
        values += (c == '{' || c == '[' || c == ',') && values < JSON_TREE_VALUES_MAX;
        at = c == '"' ? string_skip(text, n, at) : at;
    }
    return n + values * VALUE_BYTES + containers * CONTAINER_BYTES;
}
