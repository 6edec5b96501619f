/* Reads the JSON fields of a request to the service catalog by Consul's rules, and collects the
 * steps of the resulting command. A struct builder holds these steps and the first error.
 *
 * builder.h defines the terms.
 */
#include "api/consul/catalog/builder.h"

#include "api/consul/json_body.h"
#include "base/duration.h"
#include "base/utf8.h"
#include "document/json/tree.h"

#include <assert.h>
#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BODY_BYTES_MAX (512 * 1024)
/* The most steps in one request: one for each health check, one each for the node and the service,
 * and two that remove old checks for ?replace-existing-checks. */
#define STEPS_MAX (CATALOG_CHECKS_MAX + 4)

void builder_fail(struct builder *builder, int status, const char *format, ...)
{
    if (builder->status != 0) {
        return;
    }
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(builder->error, sizeof(builder->error), format, arguments);
    va_end(arguments);
    builder->error[utf8_prefix(builder->error, strlen(builder->error))] = '\0';
    builder->status = status;
}

const char *builder_print(struct builder *builder, const char *format, ...)
{
    char *text;
    va_list arguments;
    va_start(arguments, format);
    const int n = vasprintf(&text, format, arguments);
    va_end(arguments);
    if (n < 0) {
        builder_fail(builder, 500, "out of memory");
        return "";
    }
    const char *copy = h2o_strdup(builder->pool, text, (size_t)n).base;
    free(text);
    return copy;
}

void builder_step(struct builder *builder, enum catalog_verb verb, const struct catalog_item *item)
{
    const size_t n = catalog_item_size(item);
    if (strlen(item->node) > CATALOG_NODE_BYTES_MAX) {
        builder_fail(builder, 400, "A node's name has at most %d bytes", CATALOG_NODE_BYTES_MAX);
    } else if (item->id != NULL && strlen(item->id) > CATALOG_ID_BYTES_MAX) {
        builder_fail(builder, 400, "An ID has at most %d bytes", CATALOG_ID_BYTES_MAX);
    } else if (n > CATALOG_ITEM_BYTES_MAX) {
        builder_fail(builder, 413, "A node, service or check is too large: the limit is %d bytes",
                     CATALOG_ITEM_BYTES_MAX);
    } else if (builder->steps.size == STEPS_MAX && (item->flags & CATALOG_LIMIT) == 0) {
        builder_fail(builder, 400, "A request has at most %d checks", CATALOG_CHECKS_MAX);
    }
    if (builder->status != 0) {
        return;
    }
    unsigned char *bytes = h2o_mem_alloc_pool(builder->pool, 1 + n);
    bytes[0] = (unsigned char)verb;
    catalog_item_encode(item, bytes + 1);
    h2o_vector_reserve(builder->pool, &builder->steps, builder->steps.size + 1);
    const bool needs_room = verb == CATALOG_SET || verb == CATALOG_ADD || verb == CATALOG_DEFINE ||
                            verb == CATALOG_PROBE;
    builder->steps.entries[builder->steps.size++] =
        (struct kv_change){.type = needs_room ? KV_CHANGE_PUT : KV_CHANGE_DELETE,
                           .key = {(char *)bytes, 1},
                           .value = {(char *)bytes + 1, n}};
}

enum catalog_verb builder_step_verb(const struct builder *builder, size_t step)
{
    assert(step < builder->steps.size);
    return *(const unsigned char *)builder->steps.entries[step].key.at;
}

struct catalog_item builder_step_item(const struct builder *builder, size_t step)
{
    struct catalog_item item = {
        .node = "", .id = "", .name = "", .address = "", .service = "", .output = ""};
    assert(step < builder->steps.size);
    const struct kv_change *op = &builder->steps.entries[step];
    (void)catalog_item_decode(op->value.at, op->value.n, &item);
    return item;
}

const char *builder_output(struct builder *builder, const char *text)
{
    const size_t whole = strlen(text), n = strnlen(text, BUILDER_OUTPUT_BYTES_MAX);
    char *copy = h2o_strdup(builder->pool, text, n).base;
    utf8_repair(copy, n);
    if (n == whole) {
        return copy;
    }
    return builder_print(builder, "%s ... (captured %zu of %zu bytes)", copy, n, whole);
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
        builder_fail(builder, 400, "Request decode failed: expected %s in %s", words[type], name);
        return NULL;
    }
    return value;
}

json_t *builder_parse(struct builder *builder, h2o_iovec_t body)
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
    *root = json_body_load(body, &error);
    if (*root == NULL) {
        builder_fail(builder, 400, "Request decode failed: %s", error.text);
    }
    return of_type(builder, *root, "the body", JSON_OBJECT);
}

void builder_release(const struct builder *builder)
{
    if (builder->root != NULL) {
        json_decref(*builder->root);
        *builder->root = NULL;
    }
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

static json_t *member_find(json_t *object, const char *name)
{
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at)) {
        if (is_named(json_object_iter_key(at), name) && !json_is_null(json_object_iter_value(at))) {
            return json_object_iter_value(at);
        }
    }
    return NULL;
}

json_t *builder_member(struct builder *builder, json_t *object, const char *name, json_type type)
{
    return of_type(builder, member_find(object, name), name, type);
}

void builder_only(struct builder *builder, json_t *object, const char *const *names)
{
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at)) {
        const char *key = json_object_iter_key(at);
        size_t i = 0;
        while (names[i] != NULL && !is_named(key, names[i])) {
            i++;
        }
        if (names[i] == NULL) {
            builder_fail(builder, 400, "Request decode failed: json: unknown field \"%s\"", key);
        }
    }
}

json_t *builder_element(struct builder *builder, const json_t *list, size_t i, const char *name,
                        json_type type)
{
    return of_type(builder, json_array_get(list, i), name, type);
}

bool builder_is_set(json_t *value)
{
    for (void *at = json_object_iter(value); at != NULL; at = json_object_iter_next(value, at)) {
        if (builder_is_set(json_object_iter_value(at))) {
            return true;
        }
    }
    return json_is_true(value) || json_string_length(value) > 0 || json_array_size(value) > 0 ||
           json_number_value(value) != 0;
}

bool builder_has(json_t *object, const char *name)
{
    return builder_is_set(member_find(object, name));
}

/* ---- Converting JSON fields to C values ---- */

static const char *text_or(const json_t *value, const char *otherwise)
{
    return json_string_length(value) > 0 ? json_string_value(value) : otherwise;
}

const char *builder_text(struct builder *builder, json_t *object, const char *name,
                         const char *otherwise)
{
    return text_or(builder_member(builder, object, name, JSON_STRING), otherwise);
}

bool builder_flag(struct builder *builder, json_t *object, const char *name)
{
    return builder_is_set(builder_member(builder, object, name, JSON_TRUE));
}

uint16_t builder_u16(struct builder *builder, json_t *object, const char *name)
{
    const json_int_t number =
        json_integer_value(builder_member(builder, object, name, JSON_INTEGER));
    if (number < 0 || number > UINT16_MAX) {
        builder_fail(builder, 400, "Invalid %s: it must be between 0 and %d", name, UINT16_MAX);
    }
    return (uint16_t)number;
}

/* Reads a duration, which is a string such as "10s", or a number of nanoseconds. */
uint64_t builder_duration_ms(struct builder *builder, json_t *object, const char *name)
{
    const json_t *value = member_find(object, name);
    uint64_t ms = 0;
    if (json_is_number(value)) {
        if (!duration_of_ns(json_number_value(value), &ms)) {
            builder_fail(builder, 400, "Request decode failed: %s is too long a time", name);
        }
    } else {
        const char *text = builder_text(builder, object, name, "0");
        if (!duration_parse(DURATION_GO, text, &ms)) {
            builder_fail(builder, 400, "Request decode failed: time: invalid duration \"%s\"",
                         text);
        }
    }
    return ms < CATALOG_TIME_MS_MAX ? ms : CATALOG_TIME_MS_MAX;
}

struct catalog_texts builder_join(struct builder *builder, const char *const *texts, size_t n)
{
    size_t size = 1;
    for (size_t i = 0; i < n; i++) {
        size += strlen(texts[i]) + 1;
    }
    char *first = h2o_mem_alloc_pool(builder->pool, size), *at = first;
    for (size_t i = 0; i < n; i++) {
        at = stpcpy(at, texts[i]) + 1;
    }
    return (struct catalog_texts){.first = first, .n = n};
}

struct catalog_texts builder_list(struct builder *builder, json_t *object, const char *name)
{
    const json_t *list = builder_member(builder, object, name, JSON_ARRAY);
    const size_t n = json_array_size(list);
    const char **texts = h2o_mem_alloc_pool(builder->pool, (n + 1) * sizeof(*texts));
    for (size_t i = 0; i < n; i++) {
        texts[i] = text_or(builder_element(builder, list, i, name, JSON_STRING), "");
    }
    return builder_join(builder, texts, n);
}

static int pair_compare(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

struct catalog_texts builder_pairs(struct builder *builder, json_t *object, const char *name)
{
    json_t *pairs = builder_member(builder, object, name, JSON_OBJECT);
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

const char *builder_json(struct builder *builder, json_t *object, const char *name)
{
    json_t *value = builder_member(builder, object, name, JSON_OBJECT);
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
