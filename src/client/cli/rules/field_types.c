/* Reads the JSON Schemas that the cluster has for the keys under a prefix. When these keys are
 * written into a JSON or YAML file, the schemas decide each value's type (such as string or number)
 * and nesting. */
#include "client/cli/rules/field_types.h"

#include "base/text.h"
#include "client/cli/access/access.h"
#include "client/cli/formats/formats.h"
#include "client/cli/rules/rulebook.h"
#include "client/library/call.h"

#include <stdlib.h>

/* Whether the command's output format has types or nesting. Environment variables, templates and
 * folders use each value as a plain string. */
static bool output_has_types(const struct cli *cli)
{
    const struct format *format = cli->format != NULL ? format_named(cli->format)
                                  : cli->to != NULL && cli_delivery_options.template == NULL
                                      ? format_of_path(cli->to)
                                      : NULL;
    return format != NULL && format != format_named("env");
}

static void forms_add(struct field_types *field_types, const json_t *rules, const char *prefix,
                      bool of_teams)
{
    for (size_t i = 0; i < json_array_size(rules); i++) {
        const json_t *rule = json_array_get(rules, i);
        const struct form_rule form = rulebook_form(rule);
        if (json_object_get(rule, "schema") != NULL &&
            (json_object_get(rule, "team") != NULL) == of_teams &&
            (text_begins(prefix, strlen(prefix), form.prefix) ||
             text_begins(form.prefix, strlen(form.prefix), prefix))) {
            field_types->n +=
                rulebook_form_read(rule, &field_types->forms[field_types->n]) == CLI_OK;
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
    const json_t *rules = json_object_get(field_types->answer, "rules");
    field_types->forms = calloc(json_array_size(rules) + 1, sizeof(*field_types->forms));
    if (field_types->forms == NULL) {
        return TIERKV_NO_MEMORY;
    }
    forms_add(field_types, rules, prefix, false);
    field_types->n_of_admins = field_types->n;
    forms_add(field_types, rules, prefix, true);
    return 0;
}

void field_types_free(struct field_types *field_types)
{
    for (size_t i = 0; i < field_types->n; i++) {
        form_schema_free(field_types->forms[i].schema);
    }
    free(field_types->forms);
    json_decref(field_types->answer);
}

void field_types_apply(const struct form_rule *form, const struct tierkv_row *row,
                       struct setting *setting)
{
    const struct form_key key = rulebook_key(row);
    fields_type_apply(form, &key, setting);
}

void field_types_apply_all(const struct field_types *field_types, const struct tierkv_row *row,
                           struct setting *setting)
{
    const struct form_key key = rulebook_key(row);
    size_t n = field_types->n;

    for (size_t i = 0; i < n; i++) {
        field_types_apply(&field_types->forms[i], row, setting);
        if (i < field_types->n_of_admins && n > field_types->n_of_admins &&
            form_rule_names(&field_types->forms[i], &key)) {
            n = field_types->n_of_admins;
        }
    }
}
