/* A builder translates a request's body into a command for the service catalog. It reads JSON
 * fields as Consul does, and collects the command's steps. A step applies a verb, such as set or
 * remove, to one node, service or check.
 *
 * Field names match regardless of letter case and underscores. A null field counts as absent. The
 * builder keeps its first error, and later calls return empty values, so the caller checks `status`
 * only once, at the end. All results are allocated in the pool. Does no I/O.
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

/* Parses the body as a JSON object. Returns NULL if it is empty or invalid. All functions below
 * accept NULL as `object`. */
json_t *builder_parse(struct builder *builder, h2o_iovec_t body);
/* Frees the parsed body early, so that a waiting request holds only its steps. Strings that point
 * into the body become invalid. */
void builder_release(const struct builder *builder);
/* Returns the object's field `name`, or NULL if it is absent. A field of another type than `type`
 * sets the builder's error. */
json_t *builder_member(struct builder *builder, json_t *object, const char *name, json_type type);
/* Sets the builder's error if the object has a field that is not in `names`, a NULL-terminated
 * array. */
void builder_only(struct builder *builder, json_t *object, const char *const *names);
/* Returns element `i` of the list, and checks its type. `name` names the list in the error message.
 */
json_t *builder_element(struct builder *builder, const json_t *list, size_t i, const char *name,
                        json_type type);
/* Whether the value contains anything other than null, 0, false, empty strings and empty arrays. */
bool builder_is_set(json_t *value);
bool builder_has(json_t *object, const char *name);

/* Returns a string field, or `otherwise` if the field is absent or empty. */
const char *builder_text(struct builder *builder, json_t *object, const char *name,
                         const char *otherwise);
bool builder_flag(struct builder *builder, json_t *object, const char *name);
uint16_t builder_u16(struct builder *builder, json_t *object, const char *name);
uint64_t builder_duration_ms(struct builder *builder, json_t *object, const char *name);
struct catalog_texts builder_list(struct builder *builder, json_t *object, const char *name);
/* Reads a field that is an object of strings. Returns key, value, key, value, …, sorted by key. */
struct catalog_texts builder_pairs(struct builder *builder, json_t *object, const char *name);
/* Returns a field that is an object as compact JSON text, or "" if it is absent or empty. */
const char *builder_json(struct builder *builder, json_t *object, const char *name);
struct catalog_texts builder_join(struct builder *builder, const char *const *texts, size_t n);

#endif
