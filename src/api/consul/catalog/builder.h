/* A builder collects the steps of a command for the service catalog, while a request is parsed. A
 * step applies a verb, such as set or remove, to one node, service or check.
 *
 * The builder keeps its first error, and later calls return empty values, so the caller checks
 * `status` only once, at the end. All results are allocated in the pool. Does no I/O.
 */
#ifndef TIERKV_API_CONSUL_CATALOG_BUILDER_H
#define TIERKV_API_CONSUL_CATALOG_BUILDER_H

#include "core/kv/write.h"
#include "front/loop/loop.h"
#include "state/catalog/catalog_txn.h"

#include <jansson.h>

#define BUILDER_OUTPUT_BYTES_MAX 4096

struct builder {
    /* The memory pool for all results. The caller sets this field, and zeroes the others. */
    h2o_mem_pool_t *pool;
    const char *client; /* The client's IP address. Must be set before checks are registered. */
    int status;         /* The HTTP status of the first error; 0: no error */
    char error[512];
    H2O_VECTOR(struct kv_change) steps; /* The encoded steps, for kv_catalog_operation() */
    json_t **root;                      /* The parsed body, which is freed with the pool */
};

void builder_fail(struct builder *builder, int status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
const char *builder_print(struct builder *builder, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void builder_step(struct builder *builder, enum catalog_verb verb, const struct catalog_item *item);
enum catalog_verb builder_step_verb(const struct builder *builder, size_t step);
struct catalog_item builder_step_item(const struct builder *builder, size_t step);
/* Returns a copy of a health check's output that is valid UTF-8, and is truncated to about
 * BUILDER_OUTPUT_BYTES_MAX. */
const char *builder_output(struct builder *builder, const char *text);
/* Frees the parsed body early, so that a waiting request holds only its steps. Strings that point
 * into the body become invalid. */
void builder_release(const struct builder *builder);
/* Copies the strings into one block. */
struct catalog_texts builder_join(struct builder *builder, const char *const *texts, size_t n);

#endif
