/* See document.h. */
#include "client/cli/rules/document.h"

#include "client/cli/rules/rulebook.h"
#include "client/library/row.h"

#include <stdlib.h>
#include <string.h>

#define ADVICE "To store the file as one value, import its folder, or use tierkv put KEY < FILE\n"

static const char *name_of(const struct input *input)
{
    return strcmp(input->path, "-") == 0 ? "the document on standard input" : input->path;
}

static int rule_check(const json_t *rule, const struct input *input)
{
    struct rulebook_form form = {0};
    struct form_fault fault;
    const int code = rulebook_form_read(rule, &form);
    if (code != CLI_OK) {
        return code;
    }
    const enum form_result result =
        form_check(form.syntax, form.schema, input->document, input->document_len, &fault);
    form_schema_free(form.schema);
    if (result == FORM_NO_MEMORY) {
        return cli_no_memory();
    }
    if (result == FORM_BROKEN) {
        fprintf(stderr, "tierkv: %s breaks rule \"%s\"", name_of(input), row_text(rule, "name"));
        rulebook_fault_write(stderr, &fault);
        fprintf(stderr,
                "tierkv: the rule is for %s files under '%s'. An import checks such a document "
                "as a whole, before it splits it into keys\n",
                row_text(rule, "suffix"), row_text(rule, "prefix"));
        return CLI_REFUSED;
    }
    fprintf(
        stderr,
        "tierkv: warning: %s fits rule \"%s\", but becomes one key for each setting, and the rule "
        "does not guard those. " ADVICE,
        name_of(input), row_text(rule, "name"));
    return CLI_OK;
}

int document_check(struct cli *cli, const struct input *input)
{
    char *key = NULL;
    if (input->document == NULL) {
        return CLI_OK;
    }
    /* Standard input has no name, but it has a format. */
    const bool has_name = strcmp(input->path, "-") != 0 || cli->format == NULL;
    if (asprintf(&key, "%s%s%s", input->prefix != NULL ? input->prefix : "", has_name ? "" : ".",
                 has_name ? basename(input->path) : cli->format) < 0) {
        return cli_no_memory();
    }
    const json_t *rules = rulebook_read(cli);
    int code = CLI_OK;
    for (size_t i = 0; i < json_array_size(rules) && code == CLI_OK; i++) {
        const json_t *rule = json_array_get(rules, i);
        if (*row_text(rule, "suffix") != '\0' &&
            form_syntax_named(row_text(rule, "format")) != FORM_NONE &&
            rulebook_matches(rule, key, strlen(key))) {
            code = rule_check(rule, input);
        }
    }
    free(key);
    return code;
}

void document_explain(const struct input *input)
{
    if (input->document != NULL) {
        fprintf(
            stderr,
            "tierkv: %s becomes one key for each setting, and a rule checks each alone. " ADVICE,
            name_of(input));
    }
}
