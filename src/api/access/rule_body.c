/* Parses and validates the JSON body of PUT /rules/NAME. A field that is null counts as absent. */
#include "api/access/rule_body.h"

#include "api/access/input.h"
#include "document/json/exact.h"
#include "document/schema/schema_source.h"
#include "front/http/endpoint.h"
#include "state/rules/change.h"

#include <stdlib.h>
#include <string.h>

static_assert(DOCUMENT_SOURCE_BYTES_MAX == RULE_BYTES_MAX,
              "a schema is shortened so that it fits a rule");

struct given {
    struct rule rule;
    const char *name, *format;
    const struct body_member *schema;
};

#define FIELD(name, type, member) BODY_FIELD(name, type, struct given, member), .is_nullable = true
/* An explicit 0 is refused, because the client could mean "allow nothing" as well as "no limit". */
#define LIMIT(name, member)                                                                        \
    FIELD(name, BODY_AS_INTEGER, rule.member),                                                     \
        .min = 1, .max = INT64_MAX, .allowed = "a whole number from 1 on; omit it for no limit"

/* name, team, version and usage are accepted so that a client can send back the response of a GET. */
static const struct body_field fields[] = {
    {FIELD("prefix", BODY_AS_STRING, rule.prefix), .max = RULE_PREFIX_BYTES_MAX,
     .allowed = "a string of at most 2048 bytes, without NUL"},
    {FIELD("suffix", BODY_AS_STRING, rule.suffix), .max = RULE_SUFFIX_BYTES_MAX,
     .allowed = "a string of at most 64 bytes, without NUL"},
    {FIELD("format", BODY_AS_STRING, format), .allowed = DOCUMENT_NAMES},
    {FIELD("schema", BODY_AS_MEMBER, schema)},
    {LIMIT("bytes", bytes_max)},
    {LIMIT("keys", keys_max)},
    {LIMIT("write_bytes_per_second", write_bytes_per_second)},
    {FIELD("secret", BODY_AS_FLAG, rule.is_secret)},
    {FIELD("name", BODY_AS_STRING, name)},
    {.name = "version"},
    {.name = "usage"},
    {.name = "team"},
    {0}};
static_assert(RULE_PREFIX_BYTES_MAX == 2048 && RULE_SUFFIX_BYTES_MAX == 64,
              "the messages name the limits");

/* Stores the optional member "schema" in rule->schema as compact text. Returns false if it has sent
 * an error response. */
static bool schema_read(h2o_req_t *req, struct loop *loop, const struct body_member *schema,
                        struct rule *rule)
{
    if (schema == NULL) {
        return true;
    }
    if (rule->syntax == DOCUMENT_NONE) {
        return input_refuse(req, loop, "a schema needs a format: " DOCUMENT_NAMES);
    }
    if (schema->kind != BODY_BOOLEAN && !body_member_is_object(schema)) {
        return input_refuse(req, loop,
                            "schema must be a JSON Schema itself: an object, true or false");
    }
    json_t *tree = input_tree(req, loop, (struct body_slice){schema->value, schema->value_len},
                              json_exact_load);
    if (tree == NULL) {
        return false;
    }
    rule->schema = input_text(req, loop, document_source_write(tree));
    if (rule->schema == NULL) {
        return false;
    }
    if (strlen(rule->schema) > RULE_BYTES_MAX) {
        return endpoint_refuse(req, loop, 413, "body_too_large",
                               "a schema may have 64 KiB without its white space and annotations");
    }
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
    struct given given = {.name = name};
    struct rule *rule = &given.rule;
    if (input_body(req, loop, fields, &given) == NULL) {
        return false;
    }
    if (strcmp(given.name, name) != 0) {
        return input_refuse(req, loop, "name differs from the name in the path");
    }
    if (rule->prefix == NULL) {
        return input_refuse(req, loop, "a rule needs a prefix; the empty one means all keys");
    }
    rule->prefix_len = strlen(rule->prefix);
    rule->suffix_len = rule->suffix != NULL ? strlen(rule->suffix) : 0;
    rule->syntax = given.format != NULL ? document_syntax_named(given.format) : DOCUMENT_NONE;
    if (given.format != NULL && rule->syntax == DOCUMENT_NONE) {
        return input_refuse(req, loop, "format must be " DOCUMENT_NAMES);
    }
    if (!schema_read(req, loop, given.schema, rule)) {
        return false;
    }
    if (rule_kinds(rule) == 0) {
        return input_refuse(req, loop,
                            "the rule says nothing: give it a format, bytes, keys, "
                            "write_bytes_per_second or secret");
    }
    const char *reason = mismatch_reason(rule);
    if (reason != NULL) {
        return input_refuse(req, loop, "%s", reason);
    }
    *ret_rule = *rule;
    return true;
}
