/* See body_value.h. A closing bracket follows all that is walked here, so nothing needs a bound. */
#include "base/json/body_value.h"

#include "base/utf8.h"

#include <string.h>

#define QUOTED_BYTES_MAX 80

bool body_document_read(struct body_range text, char *room, struct body_range *ret_value,
                        struct body_error *ret_error)
{
    struct body_error error;

    if (body_value_read(text, room, ret_value, &error)) {
        return true;
    }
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

static const char *gap_end(const char *at)
{
    while ((unsigned char)*at <= ' ' || *at == ',' || *at == ':') {
        at++;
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

    for (size_t depth = 0;
         depth > 0 || ((unsigned char)*at > ' ' && *at != ',' && *at != '}' && *at != ']');) {
        depth += *at == '{' || *at == '[';
        depth -= *at == '}' || *at == ']';
        at = *at == '"' ? string_end(at) : at + 1;
    }
    return at;
}
