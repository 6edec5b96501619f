/* Decodes the JSON requests of etcd's gateway into structs, as described by the tables of schema.h.
 */
#include "api/etcd/json_read.h"

#include "base/base64.h"
#include "base/utf8.h"
#include "cluster/replica/replica.h"
#include "document/json/tree.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NAME_BYTES 40

void json_fault(struct json_reader *reader, const char *format, ...)
{
    va_list arguments;

    if (reader->code != 0) {
        return;
    }
    reader->code = 3;
    va_start(arguments, format);
    vsnprintf(reader->fault, sizeof(reader->fault), format, arguments);
    va_end(arguments);
}

/* ---- Parsing a request body into a JSON tree ---- */

static size_t blanks(const char *text, size_t n)
{
    size_t at = 0;

    while (at < n && text[at] != '\0' && strchr(" \t\r\n", text[at]) != NULL) {
        at++;
    }
    return at;
}

json_t *json_read_body(struct json_reader *reader, const char *text, size_t n, size_t *ret_used)
{
    json_error_t error;
    json_t *body;

    *ret_used = n;
    if (blanks(text, n) == n) {
        return json_object();
    }
    const size_t mark = utf8_mark_bytes(text, n);
    if (!json_tree_fits(text + mark, n - mark)) {
        json_fault(reader, "%s", etcd_error_text(ETCD_TOO_LARGE));
        return NULL;
    }
    body = json_loadb(text + mark, n - mark,
                      JSON_DISABLE_EOF_CHECK | JSON_DECODE_ANY | JSON_REJECT_DUPLICATES, &error);
    if (body == NULL) {
        /* Cut off the input that jansson quotes in its message, because it may be a password. */
        const char *quote = strstr(error.text, " near '");
        json_fault(reader, "invalid JSON at byte %d: %.*s", error.position,
                   (int)(quote != NULL ? (size_t)(quote - error.text) : strlen(error.text)),
                   error.text);
        return NULL;
    }
    *ret_used = mark + (size_t)error.position;
    *ret_used += blanks(text + *ret_used, n - *ret_used);
    if (json_is_null(body)) {
        return json_object();
    }
    if (!json_is_object(body)) {
        json_fault(reader, "json: cannot unmarshal the body into an object");
        json_decref(body);
        return NULL;
    }
    return body;
}

/* ---- Fields ---- */

/* Converts snake_case to camelCase, such as min_mod_revision to minModRevision. */
static void name_to_camel(const char *name, char ret_name[NAME_BYTES])
{
    size_t n = 0;

    for (; *name != '\0' && n < NAME_BYTES - 1; name++) {
        if (*name == '_' && name[1] != '\0') {
            name++;
            ret_name[n++] = (char)toupper((unsigned char)*name);
        } else {
            ret_name[n++] = *name;
        }
    }
    ret_name[n] = '\0';
}

const json_t *json_member(const json_t *object, const char *name)
{
    const json_t *value = json_object_get(object, name);
    char camel[NAME_BYTES];

    if (value == NULL && strchr(name, '_') != NULL) {
        name_to_camel(name, camel);
        value = json_object_get(object, camel);
    }
    return json_is_null(value) ? NULL : value;
}

/* Like json_member(), but records an error if the two spellings have different values. */
static const json_t *member_take(struct json_reader *reader, const json_t *object, const char *name)
{
    const json_t *snake = json_object_get(object, name);
    char camel[NAME_BYTES];

    if (snake != NULL && strchr(name, '_') != NULL) {
        name_to_camel(name, camel);
        const json_t *other = json_object_get(object, camel);
        if (other != NULL && !json_is_null(other) && !json_equal(snake, other)) {
            json_fault(reader, "\"%s\" is given twice, also as \"%s\"", name, camel);
        }
    }
    return json_member(object, name);
}

static int64_t number_read(struct json_reader *reader, const json_t *value, const char *name)
{
    char *end;

    if (json_is_integer(value)) {
        return json_integer_value(value);
    }
    if (json_is_real(value)) { /* An integer may be written as 1e3 */
        double real = json_real_value(value);
        if (real > -9.2e18 && real < 9.2e18 && (double)(int64_t)real == real) {
            return (int64_t)real;
        }
    }
    if (json_is_string(value) && json_string_length(value) > 0 &&
        !isspace((unsigned char)json_string_value(value)[0])) {
        errno = 0;
        int64_t number = strtoll(json_string_value(value), &end, 10);
        if (*end == '\0' && errno == 0) {
            return number;
        }
    }
    json_fault(reader, "json: cannot unmarshal the value of \"%s\" into a number of 64 bits", name);
    return 0;
}

static bool bool_read(struct json_reader *reader, const json_t *value, const char *name)
{
    if (!json_is_boolean(value)) {
        json_fault(reader, "json: cannot unmarshal the value of \"%s\" into Go value of type bool",
                   name);
    }
    return json_is_true(value);
}

static struct kv_bytes bytes_read(struct json_reader *reader, const json_t *value, const char *name)
{
    static const char alphabet[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/-_=\r\n";
    struct kv_bytes bytes = {0};

    if (!json_is_string(value)) {
        json_fault(reader,
                   "json: cannot unmarshal the value of \"%s\" into Go value of type []uint8",
                   name);
        return bytes;
    }
    char *text = arena_copy(reader->arena, json_string_value(value), json_string_length(value));
    bytes.at = text;
    if (text == NULL) {
        json_fault(reader, "out of memory");
    } else if (!base64_decode_in_place(text, json_string_length(value), &bytes.n)) {
        json_fault(reader, "illegal base64 data at input byte %zu",
                   strspn(json_string_value(value), alphabet));
    }
    return bytes;
}

static struct kv_bytes text_read(struct json_reader *reader, const json_t *value, const char *name)
{
    if (!json_is_string(value)) {
        json_fault(reader,
                   "json: cannot unmarshal the value of \"%s\" into Go value of type string", name);
    }
    if (json_string_length(value) == 0) {
        return (struct kv_bytes){0};
    }
    const char *text =
        arena_copy(reader->arena, json_string_value(value), json_string_length(value));
    if (text == NULL) {
        json_fault(reader, "out of memory");
    }
    return (struct kv_bytes){text, text != NULL ? json_string_length(value) : 0};
}

/* Returns the enum value that `value` gives by name or by number, or -1 if there is none. */
static int enum_find(const struct etcd_enum *values, const json_t *value)
{
    for (int i = 0; values->names[i] != NULL; i++) {
        if (json_is_string(value) ? strcmp(json_string_value(value), values->names[i]) == 0
                                  : json_is_integer(value) && json_integer_value(value) == i) {
            return i;
        }
    }
    return -1;
}

static void enum_refuse(struct json_reader *reader, const json_t *value, const char *name)
{
    json_fault(reader, "unknown value \"%.40s\" for enum %s",
               json_is_string(value) ? json_string_value(value) : "", name);
}

static unsigned enum_read(struct json_reader *reader, const json_t *value,
                          const struct etcd_field *field)
{
    const int found = enum_find(field->values, value);

    if (found >= 0 || field->values->error == ETCD_OK) {
        return found >= 0 ? (unsigned)found : 0;
    }
    if (json_is_string(value)) {
        enum_refuse(reader, value, field->name);
        return 0;
    }
    const int64_t number = number_read(reader, value, field->name);
    if (number < 0 || number >= etcd_enum_n(field->values)) {
        json_fault(reader, "unknown value %" PRId64 " for enum %s", number, field->name);
        return 0;
    }
    return (unsigned)number;
}

static void flags_read(struct json_reader *reader, const json_t *list,
                       const struct etcd_field *field, bool *flags)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const int found = enum_find(field->values, json_array_get(list, i));
        if (found >= 0) {
            flags[found] = true;
        } else {
            enum_refuse(reader, json_array_get(list, i), field->name);
        }
    }
}

/* ---- Messages ---- */

static void fields_read(struct json_reader *reader, const struct etcd_message *type,
                        const json_t *json, char *object);

static void list_read(struct json_reader *reader, const json_t *list,
                      const struct etcd_field *field, char *object)
{
    const size_t n = json_array_size(list), size = field->message->size;

    if (!json_is_array(list)) {
        json_fault(reader, "json: cannot unmarshal the value of \"%s\" into a list", field->name);
        return;
    }
    reader->n_items += n;
    if (reader->n_items > 3 * COMMAND_OPS_MAX) {
        json_fault(reader, "%s", etcd_error_text(ETCD_TOO_MANY_OPS));
        return;
    }
    char *items = arena_take_zeros(reader->arena, n, size);
    if (items == NULL) {
        json_fault(reader, "out of memory");
        return;
    }
    memcpy(object + field->offset, &items, sizeof(items));
    *(size_t *)(object + field->second) = n;
    for (size_t i = 0; i < n && reader->code == 0; i++) {
        fields_read(reader, field->message, json_array_get(list, i), items + i * size);
    }
}

static void field_read(struct json_reader *reader, const json_t *json,
                       const struct etcd_field *field, char *object)
{
    void *value = object + field->offset;

    if (field->form == ETCD_FORM_MARKED) {
        *(bool *)(object + field->second) = true;
    }
    if (field->form == ETCD_FORM_LIST) {
        list_read(reader, json, field, object);
    } else if (field->kind == ETCD_FIELD_BYTES) {
        *(struct kv_bytes *)value = bytes_read(reader, json, field->name);
    } else if (field->kind == ETCD_FIELD_TEXT) {
        *(struct kv_bytes *)value = text_read(reader, json, field->name);
    } else if (field->kind == ETCD_FIELD_INT64) {
        *(int64_t *)value = number_read(reader, json, field->name);
    } else if (field->kind == ETCD_FIELD_BOOL) {
        *(bool *)value = bool_read(reader, json, field->name);
    } else if (field->kind == ETCD_FIELD_ENUM) {
        *(unsigned *)value = enum_read(reader, json, field);
    } else if (field->kind == ETCD_FIELD_FLAGS) {
        flags_read(reader, json, field, value);
    } else if (field->message != NULL) {
        fields_read(reader, field->message, json, value);
    }
}

/* Reads the message's protobuf oneof. With ETCD_CHOICE_GIVEN, an enum field of the message, such as
 * a comparison's `target`, says which alternative to read. Otherwise it is the alternative that is
 * present as a JSON object, and a second one is an error. */
static void choice_read(struct json_reader *reader, const struct etcd_message *type,
                        const json_t *json, char *object)
{
    const char *chosen = NULL;

    for (size_t i = 0; i < type->n; i++) {
        const struct etcd_field *field = &type->fields[i];
        const bool is_given = type->choice.rule == ETCD_CHOICE_GIVEN;
        if (field->name == NULL || field->form != ETCD_FORM_CHOICE ||
            (is_given && field->number != etcd_chosen(type, object))) {
            continue;
        }
        const json_t *value = member_take(reader, json, field->name);
        if (is_given ? value == NULL : !json_is_object(value)) {
            continue;
        }
        if (chosen != NULL) {
            json_fault(reader, "\"%s\" and \"%s\" exclude each other", chosen, field->name);
            return;
        }
        chosen = field->name;
        *(unsigned *)(object + type->choice.offset) = field->number - type->choice.first;
        field_read(reader, value, field, object);
    }
    if (chosen == NULL && type->choice.rule == ETCD_CHOICE_REQUIRED) {
        json_fault(reader, "an operation of the transaction has no request");
    }
}

static void fields_read(struct json_reader *reader, const struct etcd_message *type,
                        const json_t *json, char *object)
{
    if (type->is_txn && reader->depth > ETCD_DEPTH_MAX) {
        json_fault(reader, "%s", etcd_error_text(ETCD_NESTED));
    }
    reader->depth += type->is_txn;
    for (size_t i = 0; i < type->n && reader->code == 0; i++) {
        const struct etcd_field *field = &type->fields[i];
        const json_t *value = field->name != NULL && field->form != ETCD_FORM_CHOICE
                                  ? member_take(reader, json, field->name)
                                  : NULL;
        if (value != NULL) {
            field_read(reader, value, field, object);
        }
    }
    reader->depth -= type->is_txn;
    if (type->choice.rule != ETCD_CHOICE_NONE) {
        choice_read(reader, type, json, object);
    }
}

void json_read(struct json_reader *reader, const struct etcd_message *type, const json_t *json,
               void *ret_object)
{
    if (type != NULL) {
        fields_read(reader, type, json, memset(ret_object, 0, type->size));
    }
}
