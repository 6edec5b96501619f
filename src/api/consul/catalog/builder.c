/* Collects the steps of a command for the service catalog, and the first error. See builder.h. */
#include "api/consul/catalog/builder.h"

#include "base/utf8.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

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
    const bool may_grow = verb == CATALOG_SET || verb == CATALOG_ADD || verb == CATALOG_DEFINE ||
                          verb == CATALOG_PROBE;
    builder->steps.entries[builder->steps.size++] =
        (struct kv_change){.type = may_grow ? KV_CHANGE_PUT : KV_CHANGE_DELETE,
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

void builder_release(const struct builder *builder)
{
    if (builder->root != NULL) {
        json_decref(*builder->root);
        *builder->root = NULL;
    }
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
