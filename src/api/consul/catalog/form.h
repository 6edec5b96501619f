/* A form translates a request's body into a command for the service catalog. It reads JSON fields
 * as Consul does, and collects the command's steps. A step applies a verb, such as set or remove,
 * to one node, service or check.
 *
 * Field names match regardless of letter case and underscores. A null field counts as absent. The
 * form keeps its first error, and later calls return empty values, so the caller checks `status`
 * only once, at the end. All results are allocated in the pool. Does no I/O.
 */
#ifndef TIERKV_API_CONSUL_CATALOG_FORM_H
#define TIERKV_API_CONSUL_CATALOG_FORM_H

#include "core/kv/write.h"
#include "front/loop/loop.h"
#include "state/catalog/catalog_txn.h"

#include <jansson.h>

#define FORM_OUTPUT_BYTES_MAX 4096

struct form {
    /* The memory pool for all results. The caller sets this field, and zeroes the others. */
    h2o_mem_pool_t *pool;
    const char *client; /* The client's IP address. Must be set before checks are registered. */
    int status;         /* The HTTP status of the first error; 0: no error */
    char error[512];
    H2O_VECTOR(struct kv_change) steps; /* The encoded steps, for kv_catalog_operation() */
    json_t **root;                      /* The parsed body, which is freed with the pool */
};

void form_fail(struct form *form, int status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
const char *form_print(struct form *form, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void form_step(struct form *form, enum catalog_verb verb, const struct catalog_item *item);
enum catalog_verb form_step_verb(const struct form *form, size_t step);
struct catalog_item form_step_item(const struct form *form, size_t step);
/* Returns a copy of a health check's output that is valid UTF-8, and is truncated to about
 * FORM_OUTPUT_BYTES_MAX. */
const char *form_output(struct form *form, const char *text);

/* Parses the body as a JSON object. Returns NULL if it is empty or invalid. All functions below
 * accept NULL as `object`. */
json_t *form_parse(struct form *form, h2o_iovec_t body);
/* Frees the parsed body early, so that a waiting request holds only its steps. Strings that point
 * into the body become invalid. */
void form_release(const struct form *form);
/* Returns the object's field `name`, or NULL if it is absent. A field of another type than `type`
 * sets the form's error. */
json_t *form_member(struct form *form, json_t *object, const char *name, json_type type);
/* Sets the form's error if the object has a field that is not in `names`, a NULL-terminated array.
 */
void form_only(struct form *form, json_t *object, const char *const *names);
/* Returns element `i` of the list, and checks its type. `name` names the list in the error message.
 */
json_t *form_element(struct form *form, const json_t *list, size_t i, const char *name,
                     json_type type);
/* Whether the value contains anything other than null, 0, false, empty strings and empty arrays. */
bool form_is_set(json_t *value);
bool form_has(json_t *object, const char *name);

/* Returns a string field, or `otherwise` if the field is absent or empty. */
const char *form_text(struct form *form, json_t *object, const char *name, const char *otherwise);
bool form_flag(struct form *form, json_t *object, const char *name);
uint16_t form_u16(struct form *form, json_t *object, const char *name);
uint64_t form_duration_ms(struct form *form, json_t *object, const char *name);
struct catalog_texts form_list(struct form *form, json_t *object, const char *name);
/* Reads a field that is an object of strings. Returns key, value, key, value, …, sorted by key. */
struct catalog_texts form_pairs(struct form *form, json_t *object, const char *name);
/* Returns a field that is an object as compact JSON text, or "" if it is absent or empty. */
const char *form_json(struct form *form, json_t *object, const char *name);
struct catalog_texts form_join(struct form *form, const char *const *texts, size_t n);

#endif
