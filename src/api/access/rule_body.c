/* See rule_body.h. A field that is null counts as absent. */
#include "api/access/rule_body.h"

#include "api/access/form.h"
#include "state/rules/change.h"

#include <stdlib.h>
#include <string.h>

/* The last three are there so that a client can send back what it has read. */
#define FIELDS                                                                                     \
    "prefix, suffix, format, schema, bytes, keys, write_bytes_per_second, secret, name, version, " \
    "usage"

struct body {
    h2o_req_t *req;
    struct loop *loop;
    const json_t *object;
};

static const json_t *field(const struct body *body, const char *name)
{
    const json_t *value = json_object_get(body->object, name);
    return json_is_null(value) ? NULL : value;
}

static bool is_c_string(const json_t *value)
{
    return json_is_string(value) && strlen(json_string_value(value)) == json_string_length(value);
}

static bool text_read(const struct body *body, const char *name, size_t bytes_max, char **ret_text,
                      size_t *ret_n)
{
    const json_t *value = field(body, name);
    if (value != NULL && (!is_c_string(value) || json_string_length(value) > bytes_max)) {
        return form_refuse(body->req, body->loop,
                           "%s must be a string of at most %zu bytes, without NUL", name,
                           bytes_max);
    }
    *ret_text = form_text(value).base;
    *ret_n = form_text(value).len;
    return true;
}

/* 0 is refused: it could mean "nothing" as well as "no limit". */
static bool limit_read(const struct body *body, const char *name, uint64_t *ret_limit)
{
    const json_t *value = field(body, name);
    if (value != NULL && json_integer_value(value) < 1) {
        return form_refuse(body->req, body->loop,
                           "%s must be a whole number from 1 on; omit it for no limit", name);
    }
    *ret_limit = (uint64_t)json_integer_value(value);
    return true;
}

/* With 15 digits, 0.1 stays 0.1. Other numbers need 17. From malloc; NULL: out of memory. */
static char *schema_write(const json_t *schema)
{
    const size_t flags = JSON_COMPACT | JSON_ENCODE_ANY;
    char *text = json_dumps(schema, flags | JSON_REAL_PRECISION(15));
    json_t *again = text != NULL ? json_loads(text, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL) : NULL;
    if (!json_equal(again, schema)) {
        free(text);
        text = json_dumps(schema, flags);
    }
    json_decref(again);
    return text;
}

static bool schema_read(const struct body *body, struct rule *rule)
{
    const json_t *schema = field(body, "schema");
    if (schema == NULL) {
        return true;
    }
    if (rule->syntax == FORM_NONE) {
        return form_refuse(body->req, body->loop, "a schema needs a format: " FORM_NAMES);
    }
    if (!json_is_object(schema) && !json_is_boolean(schema)) {
        return form_refuse(body->req, body->loop,
                           "schema must be a JSON Schema itself: an object, true or false");
    }
    char *text = schema_write(schema);
    if (text == NULL) {
        respond_unavailable(body->req, body->loop, "out_of_memory", "out of memory",
                            OUTCOME_NOT_APPLIED);
        return false;
    }
    const h2o_iovec_t copy = h2o_strdup(&body->req->pool, text, SIZE_MAX);
    free(text);
    if (copy.len > RULE_BYTES_MAX) {
        respond_error(body->req, body->loop, 413, "body_too_large",
                      "a schema may have 64 KiB without its white space", OUTCOME_NOT_APPLIED);
        return false;
    }
    rule->schema = copy.base;
    return true;
}

bool rule_body_read(h2o_req_t *req, struct loop *loop, const char *name, struct rule *ret_rule)
{
    const struct body body = {req, loop, form_body(req, loop, FIELDS)};
    if (body.object == NULL) {
        return false;
    }
    const json_t *named = field(&body, "name"), *format = field(&body, "format");
    const json_t *secret = field(&body, "secret");
    struct rule rule = {.syntax = is_c_string(format) ? form_syntax_named(json_string_value(format))
                                                      : FORM_NONE,
                        .is_secret = json_is_true(secret)};
    if (named != NULL && (!is_c_string(named) || strcmp(json_string_value(named), name) != 0)) {
        return form_refuse(req, loop, "name differs from the name in the path");
    }
    if (field(&body, "prefix") == NULL) {
        return form_refuse(req, loop, "a rule needs a prefix; the empty one means all keys");
    }
    if (format != NULL && rule.syntax == FORM_NONE) {
        return form_refuse(req, loop, "format must be " FORM_NAMES);
    }
    if (secret != NULL && !json_is_boolean(secret)) {
        return form_refuse(req, loop, "secret must be true or false");
    }
    if (!text_read(&body, "prefix", RULE_PREFIX_BYTES_MAX, &rule.prefix, &rule.prefix_len) ||
        !text_read(&body, "suffix", RULE_SUFFIX_BYTES_MAX, &rule.suffix, &rule.suffix_len) ||
        !limit_read(&body, "bytes", &rule.bytes_max) ||
        !limit_read(&body, "keys", &rule.keys_max) ||
        !limit_read(&body, "write_bytes_per_second", &rule.write_bytes_per_second) ||
        !schema_read(&body, &rule)) {
        return false;
    }
    if (rule_kinds(&rule) == 0) {
        return form_refuse(req, loop,
                           "the rule says nothing: give it a format, bytes, keys, "
                           "write_bytes_per_second or secret");
    }
    *ret_rule = rule;
    return true;
}
