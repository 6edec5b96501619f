/* Checks an import against the cluster's *rules* before anything is written. A rule may demand a
 * format and a schema for the keys with a given prefix and suffix. An import splits a file into one
 * key for each field. For each rule that applies:
 *
 * - The server judges the imported fields together with the stored ones that stay (server_check.h).
 * - This file checks what the server never sees: the name and the text of the file, and fields that go
 *   into a folder of which the schema knows nothing.
 *
 * A violation stops the import. So does a document that cannot be checked, unless --force is given.
 */
#include "client/cli/rules/document.h"

#include "client/cli/overlays/shape.h"
#include "client/cli/rules/rulebook.h"
#include "client/cli/rules/server_check.h"
#include "client/library/row.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define ADVICE "To store the file as one value, import its folder, or use tierkv put KEY < FILE\n"

/* The rows of the input that have a rule's prefix. */
struct reach {
    const struct input *input;
    struct input_span span;
    bool may_check; /* The rule's format may apply to one of them */
};

static const char *name_of(const struct input *input)
{
    return strcmp(input->path, "-") == 0 ? "the document on standard input" : input->path;
}

static bool is_document(const json_t *rule, const struct input *input, const struct tierkv_row *row)
{
    return !input->has_shapes && rulebook_may_check(rule, row->key, row->key_len) &&
           rulebook_matches(rule, row->key, row->key_len);
}

/* Whether the schema names one of the input's keys. */
static bool names_any(const struct document_rule *document_rule, const struct reach *reach)
{
    struct input_cursor cursor;
    bool names = false;
    for (input_cursor_open_span(&cursor, reach->input, &reach->span); cursor.row != NULL && !names;
         input_cursor_next(&cursor)) {
        names = document_rule_names(
            document_rule,
            &(struct document_key){.key = cursor.row->key, .key_len = cursor.row->key_len});
    }
    (void)input_cursor_close(&cursor, CLI_OK);
    return names;
}

/* Whether the import goes into a subfolder of the rule's prefix for which the schema has no
 * property. */
static bool is_astray(const struct document_rule *document_rule, const struct reach *reach)
{
    const struct input *input = reach->input;
    return input->prefix != NULL &&
           document_rule_folder(document_rule, input->prefix, input->prefix_len) <
               input->prefix_len &&
           !names_any(document_rule, reach);
}

/* Prints advice on the likely cause of a schema violation, if there is any. */
static void print_schema_advice(const struct document_rule *document_rule,
                                const struct reach *reach, const struct document_fault *fault)
{
    if (is_astray(document_rule, reach)) {
        fprintf(stderr,
                "tierkv: the schema's root is '%s', not '%s'. Set the rule on the prefix of the "
                "import\n",
                document_rule->prefix, reach->input->prefix);
    } else if (strstr(fault->message, "the required property") != NULL) {
        fputs("tierkv: if this prefix only overlays another, give it a schema without `required`, "
              "and try the rendered file with tierkv check\n",
              stderr);
    }
}

/* Prints a violation. The string `how` follows the name of the input. Returns CLI_REFUSED. */
static int violation_refuse(const json_t *rule, const struct input *input, const char *how,
                            const struct document_fault *fault)
{
    fprintf(stderr, "tierkv: %s%s breaks rule \"%s\"", name_of(input), how, row_text(rule, "name"));
    rulebook_fault_write(stderr, fault);
    return CLI_REFUSED;
}

/* Validates the text of the imported file. */
static int text_check(const json_t *rule, const struct document_rule *document_rule,
                      const struct input *input)
{
    struct document_fault fault;
    const enum document_result result = document_text_check(
        document_rule->syntax, document_rule->schema, input->document, input->document_len, &fault);
    if (result == DOCUMENT_BROKEN) {
        return violation_refuse(rule, input, "", &fault);
    }
    if (result != DOCUMENT_FITS) {
        return cli_no_memory();
    }
    return CLI_OK;
}

/* ---- Having the fields checked as they will be after the import ---- */

static int unchecked_refuse(const struct cli *cli, const json_t *rule, const char *cause)
{
    if (cli->force) {
        return CLI_OK;
    }
    return cli_fail(CLI_REFUSED,
                    "nothing was written: under rule \"%s\", %s\ntierkv: with --force, the rule "
                    "checks only each field alone",
                    row_text(rule, "name"), cause);
}

/* A message may name a YAML document by its line and by its number. The lines of a file that the server
 * has assembled do not match the user's file. */
static void line_remove(char *message)
{
    char *line = strstr(message, " (in the document");
    const char *number = line != NULL ? strstr(line, "is document ") : NULL;
    if (number != NULL) {
        memmove(line + strlen(" (in "), number + strlen("is "), strlen(number + strlen("is ")) + 1);
    }
}

/* Has the server validate the file that `tierkv render` would write after the import. Under a rule
 * with a suffix, the imported file has that suffix, so all its keys count as fields. */
static int check_rendered_file(struct cli *cli, const json_t *rule,
                               const struct document_rule *document_rule, const struct reach *reach)
{
    const struct input *input = reach->input;
    struct server_check_schema check = {.document_rule = document_rule,
                                        .rule = row_text(rule, "name"),
                                        .replaced = cli->delete ? input->prefix : NULL,
                                        .takes_all = *document_rule->suffix != '\0',
                                        .is_typed = input->has_shapes};
    struct input_cursor cursor;
    for (input_cursor_open_span(&cursor, input, &reach->span); cursor.row != NULL;
         input_cursor_next(&cursor)) {
        const struct tierkv_row *row = cursor.row;
        const uint64_t flags =
            input->has_shapes ? shape_to_flags(input->origins[cursor.index].shape, 1) : row->flags;
        server_check_schema_add(&check, &(struct tierkv_operation){.key = row->key,
                                                                   .key_len = row->key_len,
                                                                   .value = row->value,
                                                                   .value_len = row->value_len,
                                                                   .flags = flags,
                                                                   .lease = row->lease});
    }
    const int status = server_check_schema_finish(cli, &check);
    if (input_cursor_close(&cursor, CLI_OK) != CLI_OK) {
        return CLI_FAILED;
    }
    if (status != 0) {
        return cli_report(cli, status);
    }
    if (check.verdict == SERVER_CHECK_FITS) {
        return CLI_OK;
    }
    if (!check.fault.has_pointer) {
        return unchecked_refuse(cli, rule, check.fault.message);
    }
    line_remove(check.fault.message);
    const int code = violation_refuse(
        rule, input, check.has_stored ? ", with the stored keys that stay," : "", &check.fault);
    print_schema_advice(document_rule, reach, &check.fault);
    return code;
}

/* ---- Checking the input against one rule ---- */

/* Checks a file that is imported into a subfolder which the schema does not describe. Nothing else
 * would check such a file, so its fields must fit as if it were imported into the rule's prefix
 * itself. */
static int check_as_root(const json_t *rule, const struct document_rule *document_rule,
                         const struct reach *reach)
{
    const struct input *input = reach->input;
    const json_t *schema = json_object_get(rule, "schema");
    if (!input->has_shapes || !is_astray(document_rule, reach) ||
        json_object_size(json_object_get(schema, "additionalProperties")) > 0 ||
        json_object_size(json_object_get(schema, "patternProperties")) > 0) {
        return CLI_OK;
    }
    struct document_rule moved = *document_rule;
    moved.prefix = input->prefix;
    for (size_t i = 0; i < input->n; i++) {
        struct document_key key = rulebook_key(&input->rows[i]);
        struct document_fault fault;
        key.flags = shape_to_flags(input->origins[i].shape, 1);
        if (document_rule_names(&moved, &key) &&
            document_rule_check(&moved, &key, &fault) == DOCUMENT_BROKEN) {
            const int code = violation_refuse(rule, input, "", &fault);
            print_schema_advice(document_rule, reach, &fault);
            fputs("tierkv: if the schema is not about this file, add --force\n", stderr);
            return code;
        }
    }
    return CLI_OK;
}

/* Checks the input against one rule. `key` is the key that the file would have if it were stored as
 * one value. It is NULL if the input is not a file that gets split into fields. */
static int rule_check(struct cli *cli, const json_t *rule,
                      const struct document_rule *document_rule, const struct reach *reach,
                      const char *key)
{
    const struct input *input = reach->input;
    const bool is_for_files = *document_rule->suffix != '\0';
    const bool is_its_file =
        key != NULL && is_for_files && rulebook_matches(rule, key, strlen(key));
    if (!is_its_file && is_for_files && key != NULL && names_any(document_rule, reach)) {
        return unchecked_refuse(cli, rule,
                                "the whole schema cannot be checked: the file's name lacks the "
                                "rule's suffix. Rename the file, and "
                                "convert it if it has another format");
    }
    if (!is_its_file && (document_rule->schema == NULL || is_for_files)) {
        return CLI_OK;
    }
    if (!is_its_file) {
        const int code = check_rendered_file(cli, rule, document_rule, reach);
        if (code != CLI_OK || cli->force) {
            return code;
        }
        return check_as_root(rule, document_rule, reach);
    }
    const bool is_guarded =
        document_rule->schema != NULL &&
        document_rule_folder(document_rule, key, strlen(key)) == input->prefix_len;
    const struct document_rule syntax = {.syntax = document_rule->syntax};
    const int code = text_check(rule, is_guarded ? &syntax : document_rule, input);
    if (code == CLI_REFUSED) {
        fprintf(stderr,
                "tierkv: the rule is for %s files under '%s'. An import checks such a document "
                "as a whole, before it splits it into keys\n",
                document_rule->suffix, document_rule->prefix);
    } else if (code == CLI_OK && !is_guarded) {
        fprintf(
            stderr,
            "tierkv: warning: %s fits rule \"%s\", but becomes one key for each setting, and the "
            "rule does not guard those. " ADVICE,
            name_of(input), row_text(rule, "name"));
    }
    if (code != CLI_OK || !is_guarded) {
        return code;
    }
    return check_rendered_file(cli, rule, document_rule, reach);
}

/* Warns about YAML documents in the input that common parsers would reject. */
static void warn_about_yaml(const json_t *rule, const struct reach *reach)
{
    const struct input *input = reach->input;
    struct input_cursor cursor;
    if (!reach->may_check || !row_says(rule, "format", "yaml")) {
        return;
    }
    input_cursor_open_span(&cursor, input, &reach->span);
    for (; cursor.row != NULL; input_cursor_next(&cursor)) {
        const struct tierkv_row *row = cursor.row;
        const struct document_key key = rulebook_key(row);
        if (is_document(rule, input, row) && !document_key_has_hint(&key)) {
            document_doubt(DOCUMENT_YAML, row->value, row->value_len, rulebook_warner(row->key));
        }
    }
    /* If the input cannot be read, the comparison fails too. */
    (void)input_cursor_close(&cursor, CLI_OK);
}

/* ---- Checking the input against all rules ---- */

/* Finds the reach of each rule in one pass. The caller frees *ret_reaches. Returns an exit code. */
static int reaches_find(struct cli *cli, const struct input *input, struct reach **ret_reaches)
{
    const size_t n = json_array_size(rulebook_read(cli));
    struct reach *reaches = calloc(n + 1, sizeof(*reaches));
    struct input_cursor cursor;
    if (reaches == NULL) {
        (void)cli_no_memory();
        return CLI_FAILED;
    }
    for (size_t i = 0; i < n; i++) {
        reaches[i].input = input;
    }
    input_cursor_open_keys(&cursor, input);
    for (; n > 0 && cursor.row != NULL; input_cursor_next(&cursor)) {
        const struct tierkv_row *row = cursor.row;
        struct rule_index_search search = rulebook_search(cli, row->key, row->key_len);
        while (rule_index_next(&search)) {
            struct reach *reach = &reaches[search.number];
            input_cursor_span_extend(&cursor, &reach->span);
            reach->may_check =
                reach->may_check || rulebook_may_check(search.rule, row->key, row->key_len);
        }
    }
    const int code = input_cursor_close(&cursor, CLI_OK);
    if (code != CLI_OK) {
        free(reaches);
        return code;
    }
    *ret_reaches = reaches;
    return CLI_OK;
}

/* How the rules classify the keys of an imported folder: as whole files, or as single fields. */
struct contents {
    bool has_file, has_field;
    bool has_stored_field;
    bool has_other; /* Some key is neither clearly a file, nor already stored as a field */
};

static void contents_add(struct contents *contents, const struct document_rule *document_rule,
                         const struct document_key *key, bool is_into_section)
{
    const enum document_kind kind = document_rule_shown_kind(document_rule, key);
    contents->has_file |= kind == DOCUMENT_FILE;
    if (!contents->has_file && !contents->has_field) {
        contents->has_field = kind == DOCUMENT_SETTING ||
                              document_rule_finds_field(document_rule, key, is_into_section);
    }
}

static void contents_add_stored(struct contents *contents,
                                const struct document_rule *document_rule,
                                const struct document_key *key)
{
    if (contents->has_other || document_key_is_marker(key) ||
        document_rule_shown_kind(document_rule, key) == DOCUMENT_FILE) {
        return;
    }
    const bool is_field = *document_rule->suffix == '\0' &&
                          document_rule->store_ask(document_rule, key, false) == DOCUMENT_SETTING;
    contents->has_stored_field |= is_field;
    contents->has_other = !is_field;
}

/* Classifies the keys in the reach of one rule. See contents_find(). */
static int contents_add_reach(struct contents *contents, struct cli *cli, const json_t *rule,
                              const struct reach *reach, bool of_stored)
{
    struct rulebook_store store = {.cli = cli};
    struct document_rule document_rule = {0};
    struct input_cursor cursor;
    const int code = rulebook_document_rule_read(rule, &document_rule);
    if (code != CLI_OK) {
        return code;
    }
    rulebook_store_attach(&store, &document_rule);
    input_cursor_open_span(&cursor, reach->input, &reach->span);
    for (; cursor.row != NULL && !contents->has_file && !contents->has_other;
         input_cursor_next(&cursor)) {
        struct document_key key = rulebook_key(cursor.row);
        key.flags = 0;
        if (!rulebook_may_check(rule, key.key, key.key_len)) {
            continue;
        }
        if (of_stored) {
            contents_add_stored(contents, &document_rule, &key);
        } else {
            contents_add(contents, &document_rule, &key,
                         document_rule_folder(&document_rule, key.key, key.key_len) <
                             reach->input->prefix_len);
        }
    }
    document_schema_free(document_rule.schema);
    return input_cursor_close(&cursor, CLI_OK);
}

/* Classifies the input's keys by all rules. Without `of_stored`, sets `has_file` and `has_field`.
 * With it, sets `has_stored_field` and `has_other`, which takes one request for each field. */
static struct contents contents_find(struct cli *cli, const struct reach *reaches, bool of_stored)
{
    const json_t *rules = rulebook_read(cli);
    struct contents contents = {0};
    for (size_t i = 0; i < json_array_size(rules) && !contents.has_file && !contents.has_other;
         i++) {
        if (reaches[i].may_check && contents_add_reach(&contents, cli, json_array_get(rules, i),
                                                       &reaches[i], of_stored) != CLI_OK) {
            return (struct contents){0};
        }
    }
    return contents;
}

static bool has_files(struct cli *cli, const struct reach *reaches)
{
    const struct contents shown = contents_find(cli, reaches, false);
    if (!shown.has_file) {
        return !shown.has_field;
    }
    const struct contents stored = contents_find(cli, reaches, true);
    return stored.has_other || !stored.has_stored_field;
}

bool document_has_files(struct cli *cli, const struct input *input)
{
    struct reach *reaches = NULL;
    if (!input->is_folder || reaches_find(cli, input, &reaches) != CLI_OK) {
        return false;
    }
    const bool result = has_files(cli, reaches);
    free(reaches);
    return result;
}

int document_check(struct cli *cli, const struct input *input)
{
    int code = rulebook_require(cli);
    if (code != CLI_OK) {
        return code;
    }
    /* Build the key that the file would have as one value. Standard input has no file name, so
     * ".FORMAT" takes its place. */
    const bool has_name = strcmp(input->path, "-") != 0 || cli->format == NULL;
    char *key = NULL;
    if (input->document != NULL &&
        asprintf(&key, "%s%s%s", input->prefix != NULL ? input->prefix : "", has_name ? "" : ".",
                 has_name ? basename(input->path) : cli->format) < 0) {
        return cli_no_memory();
    }
    const json_t *rules = rulebook_read(cli);
    struct reach *reaches = NULL;
    code = reaches_find(cli, input, &reaches);
    for (size_t i = 0; code == CLI_OK && i < json_array_size(rules); i++) {
        const json_t *rule = json_array_get(rules, i);
        struct document_rule document_rule = {0};
        assert(reaches[i].input == input);
        warn_about_yaml(rule, &reaches[i]);
        if (reaches[i].may_check || (key != NULL && rulebook_may_check(rule, key, strlen(key)))) {
            code = rulebook_document_rule_read(rule, &document_rule);
            if (code == CLI_OK) {
                code = rule_check(cli, rule, &document_rule, &reaches[i], key);
            }
        }
        document_schema_free(document_rule.schema);
    }
    free(reaches);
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
