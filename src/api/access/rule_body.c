/* Parses and validates the JSON body of PUT /rules/NAME. A field that is null counts as absent. */
#include "api/access/rule_body.h"

#include "api/access/form.h"
#include "document/json/exact.h"
#include "document/schema/schema_source.h"
#include "state/rules/change.h"

#include <stdlib.h>
#include <string.h>

/* The fields that the body may have. name, team, version and usage are accepted so that a client
 * can send back the response of a GET. */
#define FIELDS                                                                                     \
    "prefix, suffix, format, schema, bytes, keys, write_bytes_per_second, secret, name, version, " \
    "usage, team"

static_assert(DOCUMENT_SOURCE_BYTES_MAX == RULE_BYTES_MAX,
              "a schema is shortened so that it fits a rule");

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

/* Reads an optional limit; an absent field gives 0, which means no limit. An explicit 0 is refused,
 * because the client could mean "allow nothing" as well as "no limit". */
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

/* Stores the optional field "schema" in rule->schema as compact text. Returns false if it has sent
 * an error response. */
static bool schema_read(const struct body *body, struct rule *rule)
{
    const json_t *schema = field(body, "schema");
    if (schema == NULL) {
        return true;
    }
    if (rule->syntax == DOCUMENT_NONE) {
        return form_refuse(body->req, body->loop, "a schema needs a format: " DOCUMENT_NAMES);
    }
    if (!json_is_object(schema) && !json_is_boolean(schema)) {
        return form_refuse(body->req, body->loop,
                           "schema must be a JSON Schema itself: an object, true or false");
    }
    char *text = document_source_write(json_object_get(body->object, "schema"));
    if (text == NULL) {
        respond_unavailable(body->req, body->loop, "out_of_memory", "out of memory",
                            RESPOND_OUTCOME_NOT_APPLIED);
        return false;
    }
    const h2o_iovec_t copy = h2o_strdup(&body->req->pool, text, SIZE_MAX);
    free(text);
    if (copy.len > RULE_BYTES_MAX) {
        respond_error(body->req, body->loop, 413, "body_too_large",
                      "a schema may have 64 KiB without its white space and annotations",
                      RESPOND_OUTCOME_NOT_APPLIED);
        return false;
    }
    rule->schema = copy.base;
    return true;
}

/* Returns why the rule can match no ordinary key, or NULL. Only requests are checked: the log and
 * the stored rules may have such a rule. */
static const char *mismatch_reason(const struct rule *rule)
{
    if (rule->suffix_len > 0 && rule->suffix[rule->suffix_len - 1] == '/') {
        return "a suffix that ends with / matches only folder markers, and no key in a folder. No "
               "rule stands for each folder: set one for all of them, or one for each prefix";
    }
    if (rule->suffix_len > 0 && rule->suffix[0] == '*') {
        return "* is no wildcard in a suffix: give only the end of the keys, such as .json";
    }
    for (size_t i = 0; i < rule->prefix_len; i++) {
        if (rule->prefix[i] == '*' && (i == 0 || rule->prefix[i - 1] == '/') &&
            (i + 1 == rule->prefix_len || rule->prefix[i + 1] == '/')) {
            return "* is no wildcard in a prefix: end the prefix before it";
        }
    }
    return NULL;
}

bool rule_body_read(h2o_req_t *req, struct loop *loop, const char *name, struct rule *ret_rule)
{
    const struct body body = {req, loop, form_body_by(req, loop, FIELDS, json_exact_load)};
    if (body.object == NULL) {
        return false;
    }
    const json_t *named = field(&body, "name"), *format = field(&body, "format");
    const json_t *secret = field(&body, "secret");
    struct rule rule = {.syntax = is_c_string(format)
                                      ? document_syntax_named(json_string_value(format))
                                      : DOCUMENT_NONE,
                        .is_secret = json_is_true(secret)};
    if (named != NULL && (!is_c_string(named) || strcmp(json_string_value(named), name) != 0)) {
        return form_refuse(req, loop, "name differs from the name in the path");
    }
    if (field(&body, "prefix") == NULL) {
        return form_refuse(req, loop, "a rule needs a prefix; the empty one means all keys");
    }
    if (format != NULL && rule.syntax == DOCUMENT_NONE) {
        return form_refuse(req, loop, "format must be " DOCUMENT_NAMES);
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
    const char *reason = mismatch_reason(&rule);
    if (reason != NULL) {
        return form_refuse(req, loop, "%s", reason);
    }
    *ret_rule = rule;
    return true;
}
