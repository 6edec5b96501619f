/* Reads a JSON object into a struct in two passes. The first finds the member for each field of the
 * table, and the second converts these members. So a misspelt name is reported before the missing
 * field that it causes. */
#include "document/json/body_fields.h"

#include "base/base64.h"
#include "base/duration.h"
#include "base/number.h"
#include "base/utf8.h"
#include "document/json/body_value.h"
#include "document/json/text.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define ENCODED        "_base64"
#define NAME_BYTES_MAX 40 /* A message quotes at most this much of an unknown name */

union value {
    const struct body_member *member;
    bool flag;
    uint64_t number;
    struct body_slice slice;
};

static const struct {
    size_t size;
    const char *allowed;
} types[] = {
    [BODY_AS_MEMBER] = {sizeof(struct body_member *), "a value"},
    [BODY_AS_FLAG] = {sizeof(bool), "true or false"},
    [BODY_AS_INTEGER] = {sizeof(uint64_t), "a whole number from 0 on"},
    [BODY_AS_DIGITS] = {sizeof(uint64_t), "a whole number from 0 on"},
    [BODY_AS_DURATION] = {sizeof(uint64_t), "a duration such as \"30s\""},
    [BODY_AS_STRING] = {sizeof(char *), "a text without NUL"},
    [BODY_AS_TEXT] = {sizeof(struct body_slice), "a text"},
    [BODY_AS_BASE64] = {sizeof(struct body_slice), "base64"},
    [BODY_AS_BYTES] = {sizeof(struct body_slice), "a text"},
    [BODY_AS_VALUE] = {sizeof(struct body_slice), "a value"},
    [BODY_AS_STRINGS] = {sizeof(struct body_slice), "a list of texts"},
};

bool body_reader_refuse(const struct body_reader *reader, const char *format, ...)
{
    char message[sizeof(reader->error->message)];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(message, sizeof(message), format, arguments);
    va_end(arguments);
    return body_refuse(reader->error, 400, "invalid_body", "%s%s%s", reader->place,
                       reader->place[0] != '\0' ? ": " : "", message);
}

/* ---- Finding the member for each field ---- */

static bool is_named(const struct body_reader *reader, const struct body_member *member,
                     const struct body_field *field)
{
    const size_t n = strlen(field->name);

    if (member->name_len == n) {
        return reader->is_lenient ? strncasecmp(member->name, field->name, n) == 0
                                  : memcmp(member->name, field->name, n) == 0;
    }
    return (field->type == BODY_AS_BYTES || field->type == BODY_AS_VALUE) &&
           member->name_len == n + strlen(ENCODED) && memcmp(member->name, field->name, n) == 0 &&
           memcmp(member->name + n, ENCODED, strlen(ENCODED)) == 0;
}

static bool unknown_refuse(const struct body_reader *reader, const struct body_field *fields,
                           const struct body_member *member)
{
    char known[sizeof(reader->error->message)] = "";

    for (const struct body_field *field = fields; field->name != NULL; field++) {
        const size_t n = strlen(known);
        snprintf(known + n, sizeof(known) - n, "%s%s", n == 0 ? "; known are " : ", ", field->name);
    }
    return body_reader_refuse(
        reader, "unknown member \"%.*s\"%s",
        (int)utf8_prefix(member->name, number_min(member->name_len, NAME_BYTES_MAX)), member->name,
        known);
}

/* Puts the member into `found`, at the index of its field. */
static bool member_assign(const struct body_reader *reader, const struct body_field *fields,
                          const struct body_member *member, const struct body_member **found)
{
    size_t i = 0;

    while (fields[i].name != NULL && !is_named(reader, member, &fields[i])) {
        i++;
    }
    assert(i < BODY_FIELDS_MAX);
    if (fields[i].name == NULL) {
        return reader->skips_unknown || unknown_refuse(reader, fields, member);
    }
    if (member->kind == BODY_NULL && (reader->is_lenient || fields[i].is_nullable)) {
        return true;
    }
    if (found[i] == NULL) {
        found[i] = member;
        return true;
    }
    if (reader->is_lenient && found[i]->value_len == member->value_len &&
        memcmp(found[i]->value, member->value, member->value_len) == 0) {
        return true;
    }
    return body_reader_refuse(reader, "%s is given twice, %s", fields[i].name,
                              reader->is_lenient ? "with different values"
                                                 : "as text and as base64");
}

/* ---- Converting a member ---- */

static bool duration_read(const struct body_member *member, uint64_t *ret_ms)
{
    char text[32];

    if ((member->kind != BODY_TEXT && member->kind != BODY_NUMBER) ||
        member->value_len >= sizeof(text) - 1 ||
        memchr(member->value, '\0', member->value_len) != NULL) {
        return false;
    }
    snprintf(text, sizeof(text), "%.*s%s", (int)member->value_len, member->value,
             member->kind == BODY_NUMBER ? "s" : "");
    return duration_parse(DURATION_NATIVE, text, ret_ms);
}

/* Takes the `n` bytes that were written to the free part of the buffer, and appends a NUL. */
static struct body_slice buffer_take(struct body_reader *reader, size_t n)
{
    const struct body_slice slice = {reader->buffer, n};

    reader->buffer[n] = '\0';
    reader->buffer += n + 1;
    reader->buffer_bytes -= n + 1;
    return slice;
}

static bool slice_read(struct body_reader *reader, const struct body_member *member,
                       bool is_encoded, struct body_slice *ret_slice)
{
    size_t n = member->value_len;

    assert(n < reader->buffer_bytes);
    if (!is_encoded) {
        memcpy(reader->buffer, member->value, n);
    } else if (!base64_decode(member->value, member->value_len, reader->buffer, &n)) {
        return false;
    }
    *ret_slice = buffer_take(reader, n);
    return true;
}

static bool strings_read(struct body_reader *reader, const struct body_member *list,
                         struct body_slice *ret_strings)
{
    struct body_item item;

    *ret_strings = (struct body_slice){reader->buffer, 0};
    for (const char *at = list->value + 1; body_item_next(at, false, &item); ret_strings->n++) {
        if (*item.value != '"') {
            return false;
        }
        at = body_value_end(item.value);
        assert((size_t)(at - item.value) <= reader->buffer_bytes);
        const struct body_slice string = buffer_take(
            reader, body_string_decode((struct body_range){item.value, at}, reader->buffer));
        if (strlen(string.at) != string.n) {
            return false;
        }
    }
    return true;
}

bool body_strings_all(struct body_slice strings, bool (*is_valid)(const char *string, size_t n))
{
    while (strings.n > 0 && is_valid(strings.at, strlen(strings.at))) {
        strings = (struct body_slice){strings.at + strlen(strings.at) + 1, strings.n - 1};
    }
    return strings.n == 0;
}

static bool value_read(struct body_reader *reader, enum body_type type,
                       const struct body_member *member, union value *ret_value)
{
    const bool is_text = member->kind == BODY_TEXT;

    switch (type) {
    case BODY_AS_MEMBER:
        ret_value->member = member;
        return true;
    case BODY_AS_FLAG:
        ret_value->flag = body_member_is_true(member);
        return member->kind == BODY_BOOLEAN;
    case BODY_AS_INTEGER:
        return !is_text && json_number_read(member->value, member->value_len, &ret_value->number);
    case BODY_AS_DIGITS:
        return json_number_read(member->value, member->value_len, &ret_value->number);
    case BODY_AS_DURATION:
        return duration_read(member, &ret_value->number);
    case BODY_AS_STRING:
        return is_text && memchr(member->value, '\0', member->value_len) == NULL &&
               slice_read(reader, member, false, &ret_value->slice);
    case BODY_AS_STRINGS:
        return body_member_is_array(member) && strings_read(reader, member, &ret_value->slice);
    default:
        return (is_text || type == BODY_AS_VALUE) &&
               slice_read(reader, member, type == BODY_AS_BASE64, &ret_value->slice);
    }
}

static bool is_within_limits(const struct body_field *field, const union value *value)
{
    const uint64_t amount = field->type >= BODY_AS_STRING ? value->slice.n : value->number;

    return amount >= field->min && (field->max == 0 || amount <= field->max);
}

static bool field_read(struct body_reader *reader, const struct body_field *field,
                       const struct body_member *member, char *ret_struct)
{
    const enum body_type type =
        member->name_len == strlen(field->name) ? field->type : BODY_AS_BASE64;
    union value value = {.slice = {0}};

    assert(field->size == types[type].size);
    if (type == BODY_AS_VALUE && member->kind == BODY_NULL) {
        return body_reader_refuse(reader, "%s must not be null", field->name);
    }
    if (value_read(reader, type, member, &value) && is_within_limits(field, &value)) {
        memcpy(ret_struct + field->at, &value, field->size);
        return true;
    }
    /* A value that is not even Base64 has no bytes to which field->allowed could apply. */
    const bool is_undecoded = type == BODY_AS_BASE64 && value.slice.at == NULL;
    body_reader_refuse(reader, "%.*s must be %s", (int)member->name_len, member->name,
                       field->allowed == NULL || is_undecoded ? types[type].allowed
                                                              : field->allowed);
    if (field->code != NULL) {
        reader->error->code = field->code;
    }
    return false;
}

bool body_fields_read(struct body_reader *reader, const struct body_field *fields,
                      const struct body_object *object, void *ret_struct)
{
    const struct body_member *found[BODY_FIELDS_MAX] = {0};

    for (size_t i = 0; i < object->n; i++) {
        if (!member_assign(reader, fields, &object->members[i], found)) {
            return false;
        }
    }
    for (size_t i = 0; fields[i].name != NULL; i++) {
        if (found[i] == NULL && fields[i].is_required) {
            return body_reader_refuse(reader, "%s is missing%s%s", fields[i].name,
                                      fields[i].allowed != NULL ? ": it must be " : "",
                                      fields[i].allowed != NULL ? fields[i].allowed : "");
        }
        if (found[i] != NULL && fields[i].type != BODY_AS_OTHER &&
            !field_read(reader, &fields[i], found[i], ret_struct)) {
            return false;
        }
    }
    return true;
}

/* ---- Arrays of objects ---- */

static bool element_read(struct body_reader *reader, struct body_range text,
                         body_element_read *read, void *context)
{
    struct body_object element;

    if (*text.at != '{') {
        return body_reader_refuse(reader, "must be an object");
    }
    if (!body_object_read(text.at, body_range_bytes(text), BODY_FIELDS_MAX, &element,
                          reader->error)) {
        return false;
    }
    const bool is_valid = read(reader, &element, context);
    body_object_free(&element);
    return is_valid;
}

bool body_elements_read(struct body_reader *reader, const struct body_member *list,
                        body_element_read *read, void *context)
{
    char outer[sizeof(reader->place)];
    struct body_item item;
    size_t i = 0;

    if (list == NULL) {
        return true;
    }
    const int name_len = (int)list->name_len;
    if (!body_member_is_array(list)) {
        return body_refuse(reader->error, 400, "invalid_body", "%.*s: must be an array", name_len,
                           list->name);
    }
    memcpy(outer, reader->place, sizeof(outer));
    for (const char *at = list->value + 1; body_item_next(at, false, &item); i++) {
        snprintf(reader->place, sizeof(reader->place), "%.*s[%zu]", name_len, list->name, i);
        at = body_value_end(item.value);
        if (!element_read(reader, (struct body_range){item.value, at}, read, context)) {
            memcpy(reader->error->place, reader->place, sizeof(reader->error->place));
            return false;
        }
    }
    memcpy(reader->place, outer, sizeof(outer));
    return true;
}
