/* Renders a rule as JSON. A rule sets quotas and a value format for the keys under a prefix. */
#include "security/rule_json.h"

static int limit_add(json_t *object, const char *name, uint64_t limit)
{
    if (limit == 0) {
        return 0;
    }
    return json_object_set_new(object, name, json_integer((json_int_t)limit));
}

json_t *rule_json(const struct rule *rule)
{
    json_t *object =
        json_pack("{ss ss% ss* ss* ss*}", "name", rule->name, "prefix", rule->prefix,
                  rule->prefix_len, "suffix", rule->suffix_len > 0 ? rule->suffix : NULL, "format",
                  rule->syntax != DOCUMENT_NONE ? document_syntax_name(rule->syntax) : NULL, "team",
                  rule_team_is_set(&rule->team) ? rule->team.role : NULL);
    if (limit_add(object, "bytes", rule->bytes_max) != 0 ||
        limit_add(object, "keys", rule->keys_max) != 0 ||
        limit_add(object, "write_bytes_per_second", rule->write_bytes_per_second) != 0 ||
        (rule->is_secret && json_object_set_new(object, "secret", json_true()) != 0)) {
        json_decref(object);
        return NULL;
    }
    return object;
}
