/* Reads the JSON fields of a request to the service catalog by Consul's rules, and collects the
 * steps of the resulting command. A struct form holds these steps and the first error.
 *
 * form.h defines the terms.
 */
#include "api/consul/catalog/form.h"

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

void form_fail(struct form *form, int status, const char *format, ...)
{
    if (form->status != 0) {
        return;
    }
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(form->error, sizeof(form->error), format, arguments);
    va_end(arguments);
    form->error[utf8_prefix(form->error, strlen(form->error))] = '\0';
    form->status = status;
}

const char *form_print(struct form *form, const char *format, ...)
{
    char *text;
    va_list arguments;
    va_start(arguments, format);
    const int n = vasprintf(&text, format, arguments);
    va_end(arguments);
    if (n < 0) {
        form_fail(form, 500, "out of memory");
        return "";
    }
    const char *copy = h2o_strdup(form->pool, text, (size_t)n).base;
    free(text);
    return copy;
}

void form_step(struct form *form, enum catalog_verb verb, const struct catalog_item *item)
{
    const size_t n = catalog_item_size(item);
    if (strlen(item->node) > CATALOG_NODE_BYTES_MAX) {
        form_fail(form, 400, "A node's name has at most %d bytes", CATALOG_NODE_BYTES_MAX);
    } else if (item->id != NULL && strlen(item->id) > CATALOG_ID_BYTES_MAX) {
        form_fail(form, 400, "An ID has at most %d bytes", CATALOG_ID_BYTES_MAX);
    } else if (n > CATALOG_ITEM_BYTES_MAX) {
        form_fail(form, 413, "A node, service or check is too large: the limit is %d bytes",
                  CATALOG_ITEM_BYTES_MAX);
    } else if (form->steps.size == STEPS_MAX && (item->flags & CATALOG_LIMIT) == 0) {
        form_fail(form, 400, "A request has at most %d checks", CATALOG_CHECKS_MAX);
    }
    if (form->status != 0) {
        return;
    }
    unsigned char *bytes = h2o_mem_alloc_pool(form->pool, 1 + n);
    bytes[0] = (unsigned char)verb;
    catalog_item_encode(item, bytes + 1);
    h2o_vector_reserve(form->pool, &form->steps, form->steps.size + 1);
    const bool needs_room = verb == CATALOG_SET || verb == CATALOG_ADD || verb == CATALOG_DEFINE ||
                            verb == CATALOG_PROBE;
    form->steps.entries[form->steps.size++] =
        (struct kv_change){.type = needs_room ? KV_CHANGE_PUT : KV_CHANGE_DELETE,
                           .key = {(char *)bytes, 1},
                           .value = {(char *)bytes + 1, n}};
}

enum catalog_verb form_step_verb(const struct form *form, size_t step)
{
    assert(step < form->steps.size);
    return *(const unsigned char *)form->steps.entries[step].key.at;
}

struct catalog_item form_step_item(const struct form *form, size_t step)
{
    struct catalog_item item = {
        .node = "", .id = "", .name = "", .address = "", .service = "", .output = ""};
    assert(step < form->steps.size);
    const struct kv_change *op = &form->steps.entries[step];
    (void)catalog_item_decode(op->value.at, op->value.n, &item);
    return item;
}

const char *form_output(struct form *form, const char *text)
{
    const size_t whole = strlen(text), n = strnlen(text, FORM_OUTPUT_BYTES_MAX);
    char *copy = h2o_strdup(form->pool, text, n).base;
    utf8_repair(copy, n);
    if (n == whole) {
        return copy;
    }
    return form_print(form, "%s ... (captured %zu of %zu bytes)", copy, n, whole);
}

/* ---- JSON fields ---- */

static void root_release(void *pointer)
{
    json_decref(*(json_t **)pointer);
}

static json_t *of_type(struct form *form, json_t *value, const char *name, json_type type)
{
    static const char *const words[] = {[JSON_OBJECT] = "an object",
                                        [JSON_ARRAY] = "a list",
                                        [JSON_STRING] = "a string",
                                        [JSON_INTEGER] = "an integer",
                                        [JSON_TRUE] = "true or false"};
    if (value == NULL || json_is_null(value) || form->status != 0) {
        return NULL;
    }
    if ((json_is_false(value) ? JSON_TRUE : json_typeof(value)) != type) {
        form_fail(form, 400, "Request decode failed: expected %s in %s", words[type], name);
        return NULL;
    }
    return value;
}

json_t *form_parse(struct form *form, h2o_iovec_t body)
{
    if (body.len > BODY_BYTES_MAX) {
        form_fail(form, 413, "Request body is too large: the limit is %d bytes", BODY_BYTES_MAX);
    } else if (!json_tree_fits(body.base, body.len)) {
        form_fail(form, 413, "Request body is too large: " JSON_TREE_REFUSAL);
    }
    if (body.len == 0 || form->status != 0) {
        return NULL;
    }
    json_error_t error;
    json_t **root = h2o_mem_alloc_shared(form->pool, sizeof(*root), root_release);
    form->root = root;
    *root = json_body_load(body, &error);
    if (*root == NULL) {
        form_fail(form, 400, "Request decode failed: %s", error.text);
    }
    return of_type(form, *root, "the body", JSON_OBJECT);
}

void form_release(const struct form *form)
{
    if (form->root != NULL) {
        json_decref(*form->root);
        *form->root = NULL;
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

json_t *form_member(struct form *form, json_t *object, const char *name, json_type type)
{
    return of_type(form, member_find(object, name), name, type);
}

void form_only(struct form *form, json_t *object, const char *const *names)
{
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at)) {
        const char *key = json_object_iter_key(at);
        size_t i = 0;
        while (names[i] != NULL && !is_named(key, names[i])) {
            i++;
        }
        if (names[i] == NULL) {
            form_fail(form, 400, "Request decode failed: json: unknown field \"%s\"", key);
        }
    }
}

json_t *form_element(struct form *form, const json_t *list, size_t i, const char *name,
                     json_type type)
{
    return of_type(form, json_array_get(list, i), name, type);
}

bool form_is_set(json_t *value)
{
    for (void *at = json_object_iter(value); at != NULL; at = json_object_iter_next(value, at)) {
        if (form_is_set(json_object_iter_value(at))) {
            return true;
        }
    }
    return json_is_true(value) || json_string_length(value) > 0 || json_array_size(value) > 0 ||
           json_number_value(value) != 0;
}

bool form_has(json_t *object, const char *name)
{
    return form_is_set(member_find(object, name));
}

/* ---- Converting JSON fields to C values ---- */

static const char *text_or(const json_t *value, const char *otherwise)
{
    return json_string_length(value) > 0 ? json_string_value(value) : otherwise;
}

const char *form_text(struct form *form, json_t *object, const char *name, const char *otherwise)
{
    return text_or(form_member(form, object, name, JSON_STRING), otherwise);
}

bool form_flag(struct form *form, json_t *object, const char *name)
{
    return form_is_set(form_member(form, object, name, JSON_TRUE));
}

uint16_t form_u16(struct form *form, json_t *object, const char *name)
{
    const json_int_t number = json_integer_value(form_member(form, object, name, JSON_INTEGER));
    if (number < 0 || number > UINT16_MAX) {
        form_fail(form, 400, "Invalid %s: it must be between 0 and %d", name, UINT16_MAX);
    }
    return (uint16_t)number;
}

/* Reads a duration, which is a string such as "10s", or a number of nanoseconds. */
uint64_t form_duration_ms(struct form *form, json_t *object, const char *name)
{
    const json_t *value = member_find(object, name);
    uint64_t ms = 0;
    if (json_is_number(value)) {
        if (!duration_of_ns(json_number_value(value), &ms)) {
            form_fail(form, 400, "Request decode failed: %s is too long a time", name);
        }
    } else {
        const char *text = form_text(form, object, name, "0");
        if (!duration_parse(DURATION_GO, text, &ms)) {
            form_fail(form, 400, "Request decode failed: time: invalid duration \"%s\"", text);
        }
    }
    return ms < CATALOG_TIME_MS_MAX ? ms : CATALOG_TIME_MS_MAX;
}

struct catalog_texts form_join(struct form *form, const char *const *texts, size_t n)
{
    size_t size = 1;
    for (size_t i = 0; i < n; i++) {
        size += strlen(texts[i]) + 1;
    }
    char *first = h2o_mem_alloc_pool(form->pool, size), *at = first;
    for (size_t i = 0; i < n; i++) {
        at = stpcpy(at, texts[i]) + 1;
    }
    return (struct catalog_texts){.first = first, .n = n};
}

struct catalog_texts form_list(struct form *form, json_t *object, const char *name)
{
    const json_t *list = form_member(form, object, name, JSON_ARRAY);
    const size_t n = json_array_size(list);
    const char **texts = h2o_mem_alloc_pool(form->pool, (n + 1) * sizeof(*texts));
    for (size_t i = 0; i < n; i++) {
        texts[i] = text_or(form_element(form, list, i, name, JSON_STRING), "");
    }
    return form_join(form, texts, n);
}

static int pair_compare(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

struct catalog_texts form_pairs(struct form *form, json_t *object, const char *name)
{
    json_t *pairs = form_member(form, object, name, JSON_OBJECT);
    const char **texts =
        h2o_mem_alloc_pool(form->pool, (2 * json_object_size(pairs) + 1) * sizeof(*texts));
    size_t n = 0;
    for (void *at = json_object_iter(pairs); at != NULL; at = json_object_iter_next(pairs, at)) {
        texts[n++] = json_object_iter_key(at);
        texts[n++] = text_or(of_type(form, json_object_iter_value(at), name, JSON_STRING), "");
    }
    qsort(texts, n / 2, 2 * sizeof(*texts), pair_compare);
    return form_join(form, texts, n);
}

const char *form_json(struct form *form, json_t *object, const char *name)
{
    json_t *value = form_member(form, object, name, JSON_OBJECT);
    if (json_object_size(value) == 0) {
        return "";
    }
    char *text = json_dumps(value, JSON_COMPACT | JSON_SORT_KEYS);
    if (text == NULL) {
        form_fail(form, 500, "out of memory");
        return "";
    }
    const char *copy = h2o_strdup(form->pool, text, SIZE_MAX).base;
    free(text);
    return copy;
}
