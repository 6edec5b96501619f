/* Reads the JSON Schemas that the cluster has for the keys under a prefix. When these keys are
 * written into a JSON or YAML file, the schemas decide each value's type (such as string or number)
 * and nesting. */
#include "client/cli/rules/field_types.h"

#include "base/text.h"
#include "client/cli/access/access.h"
#include "client/cli/overlays/overlay_format.h"
#include "client/cli/rules/rulebook.h"
#include "client/library/call.h"

#include <stdlib.h>

/* Whether the command's output format has types or nesting. Environment variables, templates and
 * folders use each value as a plain string. */
static bool output_has_types(const struct cli *cli)
{
    const struct overlay_format *format = cli->format != NULL ? overlay_format_named(cli->format)
                                          : cli->to != NULL && cli_delivery_options.template == NULL
                                              ? overlay_format_of_path(cli->to)
                                              : NULL;
    return format != NULL && format != overlay_format_named("env");
}

/* Compiles the schemas that may apply to keys under `prefix`. */
static void schemas_read(struct field_types *field_types, const json_t *rules, const char *prefix)
{
    for (size_t i = 0; i < json_array_size(rules); i++) {
        const json_t *rule = json_array_get(rules, i);
        const struct document_rule document_rule = rulebook_document_rule(rule);
        if (json_object_get(rule, "schema") != NULL &&
            (text_begins(prefix, strlen(prefix), document_rule.prefix) ||
             text_begins(document_rule.prefix, strlen(document_rule.prefix), prefix))) {
            (void)rulebook_document_rule_read(rule, &field_types->document_rules[i]);
        }
    }
}

int field_types_read(struct cli *cli, const char *prefix, struct field_types *field_types)
{
    const struct call call = {
        .method = "GET", .target = "/rules", .anywhere = cli->level == TIERKV_LEVEL_STALE};
    if (!output_has_types(cli)) {
        return 0;
    }
    const int status = access_call(cli, &call, &field_types->answer);
    if (status != 0) {
        return status == TIERKV_NOT_FOUND || status == TIERKV_REFUSED ? 0 : status;
    }
    json_t *rules = json_object_get(field_types->answer, "rules");
    field_types->document_rules =
        calloc(json_array_size(rules) + 1, sizeof(*field_types->document_rules));
    if (field_types->document_rules == NULL) {
        return TIERKV_NO_MEMORY;
    }
    field_types->n = json_array_size(rules);
    field_types->index = rule_index_new(rules);
    if (field_types->index == NULL) {
        return TIERKV_NO_MEMORY;
    }
    schemas_read(field_types, rules, prefix);
    return 0;
}

void field_types_free(struct field_types *field_types)
{
    for (size_t i = 0; i < field_types->n; i++) {
        document_schema_free(field_types->document_rules[i].schema);
    }
    free(field_types->document_rules);
    rule_index_free(field_types->index);
    json_decref(field_types->answer);
}

static void field_types_apply(const struct document_rule *document_rule,
                              const struct tierkv_row *row, struct setting *setting)
{
    const struct document_key key = rulebook_key(row);
    fields_type_apply(document_rule, &key, setting);
}

/* Returns the next schema of a search that belongs to a team, or to an administrator. Returns NULL
 * at the end. */
static const struct document_rule *schema_rule_next(const struct field_types *field_types,
                                                    struct rule_index_search *search, bool of_teams)
{
    while (rule_index_next(search)) {
        const struct document_rule *document_rule = &field_types->document_rules[search->number];
        if (document_rule->schema != NULL &&
            (json_object_get(search->rule, "team") != NULL) == of_teams) {
            return document_rule;
        }
    }
    return NULL;
}

static bool is_named_by_admin(const struct field_types *field_types, const struct tierkv_row *row)
{
    const struct document_key key = rulebook_key(row);
    struct rule_index_search search = rule_index_search(field_types->index, row->key, row->key_len);
    const struct document_rule *document_rule;

    while ((document_rule = schema_rule_next(field_types, &search, false)) != NULL) {
        if (document_rule_names(document_rule, &key)) {
            return true;
        }
    }
    return false;
}

void field_types_apply_all(const struct field_types *field_types, const struct tierkv_row *row,
                           struct setting *setting)
{
    struct rule_index_search admins = rule_index_search(field_types->index, row->key, row->key_len);
    struct rule_index_search teams = admins;
    const struct document_rule *document_rule;

    while ((document_rule = schema_rule_next(field_types, &admins, false)) != NULL) {
        field_types_apply(document_rule, row, setting);
    }
    document_rule = schema_rule_next(field_types, &teams, true);
    if (document_rule == NULL || is_named_by_admin(field_types, row)) {
        return;
    }
    for (; document_rule != NULL; document_rule = schema_rule_next(field_types, &teams, true)) {
        field_types_apply(document_rule, row, setting);
    }
}
