/* Parses a JSON body, checks the objects whose fields Consul defines, and converts these fields.
 * Their names match regardless of letter case and underscores, so two spellings are one field. Some
 * clients send both with the same value, which is unambiguous. Objects such as Meta have the
 * client's own names, and are left alone. */
#include "api/consul/decode.h"

#include "api/consul/scope.h"
#include "base/duration.h"
#include "document/json/tree.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define BODY_BYTES_MAX (512 * 1024)
/* Buffer size for a field's name. A longer name is none of Consul's. */
#define NAME_BYTES 48

/* ---- Checking the names of fields ---- */

/* Writes the name in lower case and without underscores. Returns false if it does not fit. */
static bool name_fold(const char *name, char ret_folded[NAME_BYTES])
{
    size_t n = 0;

    for (; *name != '\0' && n < NAME_BYTES - 1; name++) {
        if (*name != '_') {
            ret_folded[n++] = (char)tolower((unsigned char)*name);
        }
    }
    ret_folded[n] = '\0';
    return *name == '\0';
}

/* Whether the field holds objects whose fields Consul defines. */
static bool has_fields(const char *folded)
{
    static const char *const names[] = {"service",    "check",   "checks", "servicechecks",
                                        "definition", "weights", "connect"};

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (strcmp(folded, names[i]) == 0) {
            return true;
        }
    }
    return false;
}

static void value_check(struct builder *builder, json_t *value);

/* `seen` has the earlier fields of the object by their folded names, and gets this one. */
static void field_check(struct builder *builder, const char *name, json_t *value, json_t *seen)
{
    char folded[NAME_BYTES];

    if (json_is_null(value) || !name_fold(name, folded)) {
        return;
    }
    const json_t *earlier = json_object_get(seen, folded);
    const char *refusal =
        scope_field_refusal(h2o_iovec_init(folded, strlen(folded)),
                            h2o_iovec_init(json_string_value(value), json_string_length(value)));
    if (earlier != NULL && !json_equal(earlier, value)) {
        builder_fail(builder, 400, DECODE_FAILED "%s is given twice, with different values",
                     folded);
    } else if (json_object_set_nocheck(seen, folded, value) != 0) {
        builder_fail(builder, 500, "out of memory");
    } else if (refusal != NULL) {
        builder_fail(builder, 400, DECODE_FAILED "%s", refusal);
    } else if (has_fields(folded)) {
        value_check(builder, value);
    }
}

/* Checks an object, or the elements of a list. jansson limits the depth. */
static void value_check(struct builder *builder, json_t *value)
{
    for (size_t i = 0; i < json_array_size(value) && builder->status == 0; i++) {
        value_check(builder, json_array_get(value, i));
    }
    json_t *seen = json_is_object(value) ? json_object() : NULL;
    for (void *at = json_object_iter(value); at != NULL && builder->status == 0;
         at = json_object_iter_next(value, at)) {
        field_check(builder, json_object_iter_key(at), json_object_iter_value(at), seen);
    }
    json_decref(seen);
}

/* ---- JSON fields ---- */

static void root_release(void *pointer)
{
    json_decref(*(json_t **)pointer);
}

static json_t *of_type(struct builder *builder, json_t *value, const char *name, json_type type)
{
    static const char *const words[] = {[JSON_OBJECT] = "an object",
                                        [JSON_ARRAY] = "a list",
                                        [JSON_STRING] = "a string",
                                        [JSON_INTEGER] = "an integer",
                                        [JSON_TRUE] = "true or false"};
    if (value == NULL || json_is_null(value) || builder->status != 0) {
        return NULL;
    }
    if ((json_is_false(value) ? JSON_TRUE : json_typeof(value)) != type) {
        builder_fail(builder, 400, DECODE_FAILED "%s has a wrong type: expected %s", name,
                     words[type]);
        return NULL;
    }
    return value;
}

json_t *decode_body(struct builder *builder, h2o_iovec_t body)
{
    if (body.len > BODY_BYTES_MAX) {
        builder_fail(builder, 413, "Request body is too large: the limit is %d bytes",
                     BODY_BYTES_MAX);
    } else if (!json_tree_fits(body.base, body.len)) {
        builder_fail(builder, 413, "Request body is too large: " JSON_TREE_REFUSAL);
    }
    if (body.len == 0 || builder->status != 0) {
        return NULL;
    }
    json_error_t error;
    json_t **root = h2o_mem_alloc_shared(builder->pool, sizeof(*root), root_release);
    builder->root = root;
    *root = json_loadb(body.base, body.len, JSON_DECODE_ANY | JSON_REJECT_DUPLICATES, &error);
    if (*root == NULL) {
        builder_fail(builder, 400, DECODE_FAILED "%s", error.text);
    }
    value_check(builder, *root);
    return of_type(builder, *root, "the body", JSON_OBJECT);
}

static bool is_named(const char *key, const char *name)
{
    for (; *key != '\0'; key++) {
        if (*key != '_' && tolower((unsigned char)*key) != tolower((unsigned char)*name++)) {
            return false;
        }
    }
    return *name == '\0';
}

json_t *decode_find(json_t *object, const char *name)
{
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at)) {
        if (is_named(json_object_iter_key(at), name) && !json_is_null(json_object_iter_value(at))) {
            return json_object_iter_value(at);
        }
    }
    return NULL;
}

json_t *decode_member(struct builder *builder, json_t *object, const char *name, json_type type)
{
    return of_type(builder, decode_find(object, name), name, type);
}

void decode_only(struct builder *builder, json_t *object, const char *const *names)
{
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at)) {
        const char *key = json_object_iter_key(at);
        size_t i = 0;
        while (names[i] != NULL && !is_named(key, names[i])) {
            i++;
        }
        if (names[i] == NULL) {
            builder_fail(builder, 400, DECODE_FAILED "json: unknown field \"%s\"", key);
        }
    }
}

json_t *decode_element(struct builder *builder, const json_t *list, size_t i, const char *name,
                       json_type type)
{
    return of_type(builder, json_array_get(list, i), name, type);
}

bool decode_is_set(json_t *value)
{
    for (void *at = json_object_iter(value); at != NULL; at = json_object_iter_next(value, at)) {
        if (decode_is_set(json_object_iter_value(at))) {
            return true;
        }
    }
    return json_is_true(value) || json_string_length(value) > 0 || json_array_size(value) > 0 ||
           json_number_value(value) != 0;
}

bool decode_has(json_t *object, const char *name)
{
    return decode_is_set(decode_find(object, name));
}

/* ---- Converting JSON fields to C values ---- */

static const char *text_or(const json_t *value, const char *otherwise)
{
    return json_string_length(value) > 0 ? json_string_value(value) : otherwise;
}

const char *decode_text(struct builder *builder, json_t *object, const char *name,
                        const char *otherwise)
{
    return text_or(decode_member(builder, object, name, JSON_STRING), otherwise);
}

bool decode_flag(struct builder *builder, json_t *object, const char *name)
{
    return decode_is_set(decode_member(builder, object, name, JSON_TRUE));
}

uint16_t decode_u16(struct builder *builder, json_t *object, const char *name)
{
    const json_int_t number =
        json_integer_value(decode_member(builder, object, name, JSON_INTEGER));
    if (number < 0 || number > UINT16_MAX) {
        builder_fail(builder, 400, "Invalid %s: it must be between 0 and %d", name, UINT16_MAX);
    }
    return (uint16_t)number;
}

/* Reads a duration, which is a string such as "10s", or a number of nanoseconds. */
uint64_t decode_duration_ms(struct builder *builder, json_t *object, const char *name)
{
    const json_t *value = decode_find(object, name);
    uint64_t ms = 0;
    if (json_is_number(value)) {
        if (!duration_of_ns(json_number_value(value), &ms)) {
            builder_fail(builder, 400, DECODE_FAILED "%s is too long a time", name);
        }
    } else {
        const char *text = decode_text(builder, object, name, "0");
        if (!duration_parse(DURATION_GO, text, &ms)) {
            builder_fail(builder, 400, DECODE_FAILED "time: invalid duration \"%s\"", text);
        }
    }
    return ms < CATALOG_TIME_MS_MAX ? ms : CATALOG_TIME_MS_MAX;
}

struct catalog_texts decode_list(struct builder *builder, json_t *object, const char *name)
{
    const json_t *list = decode_member(builder, object, name, JSON_ARRAY);
    const size_t n = json_array_size(list);
    const char **texts = h2o_mem_alloc_pool(builder->pool, (n + 1) * sizeof(*texts));
    for (size_t i = 0; i < n; i++) {
        texts[i] = text_or(decode_element(builder, list, i, name, JSON_STRING), "");
    }
    return builder_join(builder, texts, n);
}

static int pair_compare(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

struct catalog_texts decode_pairs(struct builder *builder, json_t *object, const char *name)
{
    json_t *pairs = decode_member(builder, object, name, JSON_OBJECT);
    const char **texts =
        h2o_mem_alloc_pool(builder->pool, (2 * json_object_size(pairs) + 1) * sizeof(*texts));
    size_t n = 0;
    for (void *at = json_object_iter(pairs); at != NULL; at = json_object_iter_next(pairs, at)) {
        texts[n++] = json_object_iter_key(at);
        texts[n++] = text_or(of_type(builder, json_object_iter_value(at), name, JSON_STRING), "");
    }
    qsort(texts, n / 2, 2 * sizeof(*texts), pair_compare);
    return builder_join(builder, texts, n);
}

const char *decode_json(struct builder *builder, json_t *object, const char *name)
{
    json_t *value = decode_member(builder, object, name, JSON_OBJECT);
    if (json_object_size(value) == 0) {
        return "";
    }
    char *text = json_dumps(value, JSON_COMPACT | JSON_SORT_KEYS);
    if (text == NULL) {
        builder_fail(builder, 500, "out of memory");
        return "";
    }
    const char *copy = h2o_strdup(builder->pool, text, SIZE_MAX).base;
    free(text);
    return copy;
}
