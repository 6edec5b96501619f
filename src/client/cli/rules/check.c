/* Implements `tierkv check`, which uses a dry run to test whether the cluster would accept a file
 * as the value of a key. The cluster's *rules* may demand a format, such as JSON, and a schema for
 * the keys under a prefix. */
#include "client/cli/changes/changes.h"
#include "client/cli/input_file.h"
#include "client/cli/key.h"
#include "client/cli/rows.h"
#include "client/cli/rules/rulebook.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <stdlib.h>
#include <string.h>

/* Returns whether the rule's format or schema applies to this key. Also warns about syntax that the
 * format allows, but common parsers reject. */
static bool syntax_look(const json_t *rule, const struct document_key *key, const char *path)
{
    struct document_rule document_rule;
    if (!rulebook_may_check(rule, key->key, key->key_len) ||
        rulebook_document_rule_read(rule, &document_rule) != CLI_OK) {
        return false;
    }
    const bool is_setting = document_rule_is_setting(&document_rule, key);
    const bool is_document = !is_setting && rulebook_matches(rule, key->key, key->key_len);
    if (is_document) {
        document_doubt(document_rule.syntax, key->value, key->value_len, rulebook_warner(path));
    }
    document_schema_free(document_rule.schema);
    return is_setting || is_document;
}

/* Prints the result of a passed check; with --json it names the rules that apply. Adds a note if no
 * rule demands a format, because any value would pass under a mistyped key. */
static int verdict_print(struct cli *cli, const struct tierkv_operation *put, const char *path)
{
    const char *key = put->key;
    const struct document_key checked = {.key = key,
                                         .key_len = put->key_len,
                                         .value = put->value,
                                         .value_len = put->value_len,
                                         .flags = put->flags};
    const json_t *rules = rulebook_read(cli);
    json_t *verdict = json_pack("{s[]}", "rules"), *names = json_object_get(verdict, "rules");
    bool good = verdict != NULL && row_bytes_set(verdict, "key", key, strlen(key));
    bool has_format = false;
    for (size_t i = 0; i < json_array_size(rules) && good; i++) {
        const json_t *rule = json_array_get(rules, i);
        const bool is_checked =
            syntax_look(rule, &checked, strcmp(path, "-") == 0 ? "standard input" : path);
        has_format = has_format || is_checked;
        if (is_checked || rulebook_matches(rule, key, strlen(key))) {
            good = json_array_append(names, json_object_get(rule, "name")) == 0;
        }
    }
    if (rules != NULL && !has_format) {
        fputs("tierkv: note: no rule demands a format for this key\n", stderr);
    }
    if (good && cli->json) {
        return cli_print_json_new(verdict);
    }
    json_decref(verdict);
    if (!good) {
        return cli_no_memory();
    }
    return cli_print_text("ok");
}

int cli_run_check(struct cli *cli, char **arguments, int)
{
    struct tierkv_operation put = {.key = arguments[0], .key_len = strlen(arguments[0])};
    char *value = NULL;
    uint64_t revision;

    int code = input_file_read(arguments[1], INPUT_FILE_VALUE, &value, &put.value_len);
    if (code != CLI_OK) {
        goto done;
    }
    /* Keep the stored key's format flags, as `tierkv put` does. They mark the key as one field of
     * an imported file. */
    char query[40] = "";
    const struct cli_key_write write = {
        .key = arguments[0], .body = value, .body_len = put.value_len};
    code = cli_key_shape_keep(cli, &write, query, sizeof(query));
    if (code != CLI_OK) {
        goto done;
    }
    put.value = value;
    put.flags = *query != '\0' ? strtoull(query + strlen("?flags="), NULL, 10) : 0;
    const int status = step_put_alone(cli->client, &put, NULL, CALL_DRY, &revision);
    if (status != 0) {
        code = cli_report(cli, status);
        goto done;
    }
    code = verdict_print(cli, &put, arguments[1]);
done:
    free(value);
    return code;
}
