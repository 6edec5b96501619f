/* Reads the JSON body of a session or a registration as Consul does. Field names match regardless
 * of letter case and underscores, and a null field counts as absent. The builder
 * (catalog/builder.h) gets the first error, and its pool owns all results. Does no I/O. */
#ifndef TIERKV_API_CONSUL_DECODE_H
#define TIERKV_API_CONSUL_DECODE_H

#include "api/consul/catalog/builder.h"

/* How Consul begins a message about a malformed body. */
#define DECODE_FAILED "Request decode failed: "

/* Parses the body as a JSON object. Returns NULL if it is empty or invalid, has a field twice, or
 * chooses a scope that this server lacks (scope.h). All functions below accept NULL as `object`. */
json_t *decode_body(struct builder *builder, h2o_iovec_t body);
/* Returns the object's field `name`, whatever its type is, or NULL if it is absent. */
json_t *decode_find(json_t *object, const char *name);
/* Returns the object's field `name`, or NULL if it is absent. A field of another type than `type`
 * sets the builder's error. */
json_t *decode_member(struct builder *builder, json_t *object, const char *name, json_type type);
/* Sets the builder's error if the object has a field that is not in `names`, a NULL-terminated
 * array. */
void decode_only(struct builder *builder, json_t *object, const char *const *names);
/* Returns element `i` of the list, and checks its type. `name` names the list in the error message.
 */
json_t *decode_element(struct builder *builder, const json_t *list, size_t i, const char *name,
                       json_type type);
/* Whether the value contains anything other than null, 0, false, empty strings and empty arrays. */
bool decode_is_set(json_t *value);
bool decode_has(json_t *object, const char *name);

/* Returns a string field, or `otherwise` if the field is absent or empty. */
const char *decode_text(struct builder *builder, json_t *object, const char *name,
                        const char *otherwise);
bool decode_flag(struct builder *builder, json_t *object, const char *name);
uint16_t decode_u16(struct builder *builder, json_t *object, const char *name);
uint64_t decode_duration_ms(struct builder *builder, json_t *object, const char *name);
struct catalog_texts decode_list(struct builder *builder, json_t *object, const char *name);
/* Reads a field that is an object of strings. Returns key, value, key, value, …, sorted by key. */
struct catalog_texts decode_pairs(struct builder *builder, json_t *object, const char *name);
/* Returns a field that is an object as compact JSON text, or "" if it is absent or empty. */
const char *decode_json(struct builder *builder, json_t *object, const char *name);

#endif
