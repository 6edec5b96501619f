/* Finds the part of a JSON text that a JSON Pointer names. See pointer.h. Each object on the path
 * is scanned to its end, because a duplicate name makes the pointer ambiguous, which is an error.
 */
#include "document/json/pointer.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define INDEX_DIGITS_MAX 9

struct descent {
    const char *pointer_end;
    char *buffer; /* A scratch buffer for decoding one name */
    struct body_range found, twice;
};

bool json_pointer_is_valid(struct body_range pointer)
{
    for (const char *at = pointer.at; at < pointer.end; at++) {
        if (*at == '~' && (at + 1 == pointer.end || (at[1] != '0' && at[1] != '1'))) {
            return false;
        }
    }
    return pointer.at == pointer.end || *pointer.at == '/';
}

static bool token_names(struct body_range token, struct body_range name, char *buffer)
{
    const size_t n = body_string_decode(name, buffer);
    size_t i = 0;

    for (const char *at = token.at; at < token.end; at++, i++) {
        const char *meant = at;
        if (*at == '~') {
            at++;
            meant = *at == '0' ? "~" : "/";
        }
        if (i == n || buffer[i] != *meant) {
            return false;
        }
    }
    return i == n;
}

/* Parses a token as an array index. Returns SIZE_MAX if it is not a valid index, such as "01" or
 * "-". */
static size_t token_index(struct body_range token)
{
    const size_t n = body_range_bytes(token);
    size_t index = 0;

    if (n == 0 || n > INDEX_DIGITS_MAX || (n > 1 && *token.at == '0')) {
        return SIZE_MAX;
    }
    for (const char *at = token.at; at < token.end; at++) {
        if (*at < '0' || *at > '9') {
            return SIZE_MAX;
        }
        index = 10 * index + (size_t)(*at - '0');
    }
    return index;
}

static bool has_items(const char *value)
{
    return *value == '{' || *value == '[';
}

/* Follows the rest of the pointer, which begins at `slash`, into the object or array at `value`.
 * Stores the result in descent->found, and a duplicate name in descent->twice. Returns the end of
 * `value`. */
static const char *descend(struct descent *descent, const char *value, const char *slash)
{
    const char *next = memchr(slash + 1, '/', (size_t)(descent->pointer_end - slash - 1));
    const struct body_range token = {slash + 1, next != NULL ? next : descent->pointer_end};
    const size_t index = token_index(token);
    const bool is_object = *value == '{';
    const char *at = value + 1;
    struct body_item item;
    bool was_met = false;

    for (size_t i = 0; body_item_next(at, is_object, &item); i++) {
        const bool fits = is_object ? token_names(token, item.name, descent->buffer) : i == index;
        if (fits && !was_met && next != NULL && has_items(item.value)) {
            at = descend(descent, item.value, next);
        } else {
            at = body_value_end(item.value);
        }
        if (fits && was_met) {
            descent->twice = item.name;
        } else if (fits && next == NULL) {
            descent->found = (struct body_range){item.value, at};
        }
        was_met = was_met || fits;
    }
    return item.gap.end + 1;
}

bool json_pointer_find(struct body_range document, struct body_range pointer,
                       struct body_range *ret_part, struct body_error *ret_error)
{
    struct descent descent = {.pointer_end = pointer.end,
                              .buffer = malloc(body_range_bytes(document) + 1)};
    struct body_range root;

    if (descent.buffer == NULL) {
        return body_refuse(ret_error, 503, "out_of_memory", "out of memory");
    }
    const bool is_json = body_document_read(document, descent.buffer, &root, ret_error);
    if (is_json && pointer.at == pointer.end) {
        descent.found = root;
    } else if (is_json && has_items(root.at)) {
        (void)descend(&descent, root.at, pointer.at);
    }
    free(descent.buffer);
    if (!is_json) {
        return false;
    }
    if (descent.twice.at != NULL) {
        return body_document_ambiguous(descent.twice, ret_error);
    }
    if (descent.found.at == NULL) {
        return body_refuse(ret_error, 404, "no_such_pointer", "the key's value has no such part");
    }
    *ret_part = descent.found;
    return true;
}
