/* Implements `tierkv rule set`, `list`, `get` and `remove`. A rule sets a format, a JSON Schema, a
 * quota or secrecy for the keys with a given prefix and suffix.
 *
 * `set` reads the stored rule, merges the options into it, and writes it back with If-Match. So it
 * never overwrites another client's change.
 */
#include "base/decimal.h"
#include "client/cli/access/access.h"
#include "client/cli/options.h"
#include "client/cli/rows.h"
#include "client/cli/rules/bundle.h"
#include "client/cli/rules/rulebook.h"
#include "client/cli/rules/stored_keys.h"
#include "document/json/exact.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* ---- Printing rules ---- */

static struct cli_size amount_text(uint64_t amount, bool is_bytes)
{
    struct cli_size count;
    snprintf(count.text, sizeof(count.text), "%" PRIu64, amount);
    return is_bytes ? cli_size(amount) : count;
}

/* Formats a limit of the rule with its usage, such as "1.5 MiB of 1.0 GiB". Returns JSON null if
 * the rule has no such limit. */
static json_t *limit_cell(const json_t *rule, const char *limit, bool is_bytes)
{
    const json_t *usage = json_object_get(rule, "usage");
    const struct cli_size most = amount_text(row_number(rule, limit), is_bytes);
    if (row_number(rule, limit) == 0) {
        return json_null();
    }
    if (json_object_get(usage, limit) == NULL) {
        return json_string(most.text);
    }
    return json_sprintf("%s of %s", amount_text(row_number(usage, limit), is_bytes).text,
                        most.text);
}

/* Returns the table cells of one rule as a JSON object, or NULL if out of memory. */
static json_t *cells_make(const json_t *rule)
{
    return json_pack("{ss ss ss ss ss so so so ss ss*}", "name", row_text(rule, "name"), "prefix",
                     row_text(rule, "prefix"), "suffix", row_text(rule, "suffix"), "format",
                     row_text(rule, "format"), "schema",
                     json_object_get(rule, "schema") != NULL ? "yes" : "", "bytes",
                     limit_cell(rule, "bytes", true), "keys", limit_cell(rule, "keys", false),
                     "write_bytes_per_second", limit_cell(rule, "write_bytes_per_second", true),
                     "secret", json_is_true(json_object_get(rule, "secret")) ? "yes" : "", "team",
                     json_string_value(json_object_get(rule, "team")));
}

static int rule_print(json_t *rule)
{
    json_t *cells = cells_make(rule);
    if (cells == NULL) {
        return cli_no_memory();
    }
    const json_t *schema = json_object_get(rule, "schema");
    char *text = NULL;
    if (schema != NULL) {
        text = json_exact_dump(schema);
    }
    if (text != NULL) {
        json_object_set_new(cells, "schema", json_string(text));
    }
    free(text);
    const int code = cli_print_properties(cells);
    json_decref(cells);
    return code;
}

static int rules_print(json_t *answer)
{
    const json_t *rules = json_object_get(answer, "rules");
    json_t *table = json_array();

    for (size_t i = 0; i < json_array_size(rules); i++) {
        if (json_array_append_new(table, cells_make(json_array_get(rules, i))) != 0) {
            json_decref(table);
            return cli_no_memory();
        }
    }
    const int code = cli_print_table(table);
    json_decref(table);
    return code;
}

static int rule_list(struct cli *cli, char **)
{
    return access_show(cli, (struct access_request){.kind = "rules"}, rules_print);
}

/* ---- Parsing the options into the fields of a rule ---- */

/* Parses a size in bytes, with an optional unit. As in the server's settings, 1GiB, 1GB and 1G all
 * mean 2^30 bytes. */
static bool size_read(const char *text, uint64_t *ret_bytes)
{
    static const char units[] = "KMGT";
    struct decimal decimal;
    uint64_t factor = 1;
    if (!decimal_take(&text, &decimal)) {
        return false;
    }
    for (unsigned i = 0; units[i] != '\0' && factor == 1; i++) {
        if (strncasecmp(text, &units[i], 1) == 0) {
            factor <<= 10 * (i + 1);
            text += 1 + (text[1] == 'i' || text[1] == 'I');
        }
    }
    return (*text == '\0' || strcasecmp(text, "B") == 0) &&
           decimal_scale(&decimal, factor, ret_bytes);
}

/* Parses the value of a quota option: a count for --keys, and otherwise a size in bytes. */
static bool limit_read(const char *option, const char *text, uint64_t *ret_limit)
{
    if (strcmp(option, "keys") == 0) {
        return cli_number_read(text, ret_limit);
    }
    return size_read(text, ret_limit);
}

/* Parses one command-line option into the JSON field of the same name in `changes`. A JSON null
 * there means that the field is to be removed from the rule. */
static int option_take(const struct cli_item *item, json_t *changes)
{
    const char *member = item->option, *text = item->text;
    const bool is_rate = strcmp(member, "write-bytes-per-second") == 0;
    json_t *value = NULL;
    uint64_t number = 0;
    if (strcmp(member, "name") == 0 || strcmp(member, "suffix") == 0) {
        text += strcmp(member, "suffix") == 0 && *text == '*';
        value = *text != '\0' ? json_string(text) : json_null();
    } else if (strstr(member, "secret") != NULL) {
        value = strcmp(member, "secret") == 0 ? json_true() : json_null();
        member = "secret";
    } else if (strcmp(text, "none") == 0) {
        value = json_null();
    } else if (strcmp(member, "schema") == 0) {
        const int code = bundle_read(text, &value);
        if (code != CLI_OK) {
            return code;
        }
    } else if (strcmp(member, "format") == 0) {
        if (document_syntax_named(text) != DOCUMENT_NONE) {
            value = json_string(text);
        }
    } else if (limit_read(member, text, &number) && number > 0 && number <= INT64_MAX) {
        value = json_integer((json_int_t)number);
    }
    if (json_object_set_new(changes, is_rate ? "write_bytes_per_second" : member, value) != 0) {
        return cli_fail(CLI_USAGE, "--%s cannot be '%s'; see tierkv rule --help", item->option,
                        text);
    }
    return CLI_OK;
}

/* Parses the argument PREFIX or PREFIX*SUFFIX into `changes`. Call it after option_take(), so that
 * it can detect a conflict with --suffix. */
static int pattern_take(const char *pattern, json_t *changes)
{
    const size_t prefix_len = strcspn(pattern, "*");
    const char *suffix = pattern + prefix_len + (pattern[prefix_len] == '*');
    if (strchr(suffix, '*') != NULL || strchr(row_text(changes, "suffix"), '*') != NULL) {
        return cli_usage_error("a rule takes only one *, between a prefix and a suffix: ",
                               "'shop/*.json' matches at any depth below shop/");
    }
    if (*suffix != '\0' && json_object_get(changes, "suffix") != NULL &&
        !row_says(changes, "suffix", suffix)) {
        return cli_usage_error("--suffix differs from the suffix in ", pattern);
    }
    if (json_object_set_new(changes, "prefix", json_stringn(pattern, prefix_len)) != 0 ||
        (*suffix != '\0' && json_object_set_new(changes, "suffix", json_string(suffix)) != 0)) {
        return cli_usage_error("the prefix and suffix of a rule must be UTF-8", "");
    }
    return CLI_OK;
}

/* Parses the options and the pattern into `changes`. Without --name, the pattern becomes the rule's
 * name. */
static int changes_read(const struct cli *cli, const char *pattern, json_t *changes)
{
    for (size_t i = 0; i < cli->n_items; i++) {
        const int code = option_take(&cli->items[i], changes);
        if (code != CLI_OK) {
            return code;
        }
    }
    const int code = pattern_take(pattern, changes);
    if (code != CLI_OK || *row_text(changes, "name") != '\0') {
        return code;
    }
    const char *prefix = row_text(changes, "prefix"), *suffix = row_text(changes, "suffix");
    if (*prefix == '\0' && *suffix == '\0') {
        /* Refuse an empty pattern without --name: it may come from an unset shell variable. */
        return cli_usage_error("a rule for all keys needs --name", "");
    }
    json_t *name = json_sprintf("%s%s%s", prefix, *suffix != '\0' ? "*" : "", suffix);
    if (json_object_set_new(changes, "name", name) != 0) {
        return cli_no_memory();
    }
    return CLI_OK;
}

/* ---- Finding a rule ---- */

/* Prints a hint for each rule that has the wanted prefix and suffix, unless the user gave --name.
 * Returns whether it printed any. */
static bool suggest_rule_names(const struct cli *cli, const json_t *rules, const json_t *wanted)
{
    bool has_told = false;
    for (size_t i = 0; i < json_array_size(rules) && cli_item(cli, "name") == NULL; i++) {
        const json_t *rule = json_array_get(rules, i);
        if (strcmp(row_text(rule, "prefix"), row_text(wanted, "prefix")) == 0 &&
            strcmp(row_text(rule, "suffix"), row_text(wanted, "suffix")) == 0) {
            fprintf(stderr, "tierkv: the rule %s has this prefix; use --name %s\n",
                    row_text(rule, "name"), row_text(rule, "name"));
            has_told = true;
        }
    }
    return has_told;
}

/* Determines which rule `argument` means, and stores its name in `wanted`. The argument is either a
 * rule's name, or PREFIX[*SUFFIX] as for `rule set`. */
static int name_resolve(const struct cli *cli, const json_t *rules, const char *argument,
                        json_t *wanted)
{
    if (cli->n_items == 0 && row_find(rules, "name", argument) != NULL) {
        if (json_object_set_new(wanted, "name", json_string(argument)) != 0) {
            return cli_no_memory();
        }
        return CLI_OK;
    }
    const int code = changes_read(cli, argument, wanted);
    if (code != CLI_OK) {
        return code;
    }
    const json_t *rule = row_find(rules, "name", row_text(wanted, "name"));
    if (rule == NULL) {
        return suggest_rule_names(cli, rules, wanted) ? CLI_NO : CLI_OK;
    }
    if (*argument != '\0' && strcmp(row_text(rule, "prefix"), row_text(wanted, "prefix")) != 0) {
        return cli_fail(CLI_NO, "the rule %s guards the prefix '%s'", row_text(rule, "name"),
                        row_text(rule, "prefix"));
    }
    return CLI_OK;
}

/* Calls `run` with the name of the rule that `argument` or --name selects. `argument` may be NULL.
 */
static int named_run(struct cli *cli, const char *argument,
                     int (*run)(struct cli *cli, const char *name))
{
    if (argument == NULL && cli_item(cli, "name") == NULL) {
        return cli_usage_error("name a rule, or its prefix", "");
    }
    json_t *wanted = json_object(), *answer = NULL;
    if (wanted == NULL) {
        return cli_no_memory();
    }
    int code = access_ask(cli, (struct access_request){.kind = "rules"}, &answer);
    if (code != CLI_OK) {
        goto done;
    }
    code = name_resolve(cli, json_object_get(answer, "rules"), argument != NULL ? argument : "",
                        wanted);
    if (code != CLI_OK) {
        goto done;
    }
    code = run(cli, row_text(wanted, "name"));
done:
    json_decref(answer);
    json_decref(wanted);
    return code;
}

static int named_get(struct cli *cli, const char *name)
{
    return access_show(cli, (struct access_request){.kind = "rules", .name = name}, rule_print);
}

static int rule_get(struct cli *cli, char **arguments)
{
    return named_run(cli, arguments[0], named_get);
}

/* ---- Changing a rule ---- */

/* Returns a copy of the rule `old` with `changes` applied, or NULL if out of memory. `old` is NULL
 * for a new rule. */
static json_t *rule_merge(const json_t *old, json_t *changes)
{
    json_t *rule, *value;
    const char *member;
    if (old != NULL) {
        rule = json_deep_copy(old);
    } else {
        rule = json_object();
    }
    json_object_del(rule, "version");
    json_object_del(rule, "usage");
    json_object_del(rule, "team");
    json_object_foreach(changes, member, value)
    {
        if (json_is_null(value)) {
            json_object_del(rule, member);
        } else if (json_object_set_new(rule, member, json_deep_copy(value)) != 0) {
            json_decref(rule);
            return NULL;
        }
    }
    return rule;
}

static bool differs(const json_t *old, const json_t *rule, const char *member)
{
    const json_t *before = json_object_get(old, member), *after = json_object_get(rule, member);
    return before != after && !json_equal(before, after);
}

static bool is_tighter(const json_t *old, const json_t *rule, const char *limit, bool has_moved)
{
    const uint64_t before = row_number(old, limit), after = row_number(rule, limit);
    return after != 0 && (has_moved || before == 0 || after < before);
}

/* Checks the stored keys against the changed rule. With --force, a failure is printed but ignored.
 * Only new or tighter requirements are checked, so that existing violations do not block a change
 * such as adding --secret. */
static int stock_judge(struct cli *cli, const json_t *old, const json_t *rule, json_t *report)
{
    const bool has_moved = differs(old, rule, "prefix") || differs(old, rule, "suffix");
    const bool checks_format =
        *row_text(rule, "format") != '\0' &&
        (has_moved || differs(old, rule, "format") || differs(old, rule, "schema"));
    const bool checks_room =
        is_tighter(old, rule, "bytes", has_moved) || is_tighter(old, rule, "keys", has_moved);
    if (!checks_format && !checks_room) {
        return CLI_OK;
    }
    const int code = stored_keys_check(cli, rule, checks_format, checks_room, report);
    if (code != CLI_OK && !cli->force) {
        fputs("tierkv: the rule is not set. --force sets it, and leaves the stored keys as they "
              "are\n",
              stderr);
    }
    return cli->force ? CLI_OK : code;
}

static bool is_empty(const json_t *rule)
{
    static const char *const demands[] = {
        "format", "schema", "bytes", "keys", "write_bytes_per_second", "secret"};
    for (size_t i = 0; i < sizeof(demands) / sizeof(*demands); i++) {
        if (json_object_get(rule, demands[i]) != NULL) {
            return false;
        }
    }
    return true;
}

/* Warns about new parts of a valid rule that are probably mistakes. The schema is taken from
 * `changes` if possible, because a large schema in `rule` has been stripped of unknown keywords,
 * including misspelt ones. */
static void warn_about_mistakes(struct cli *cli, const json_t *old, const json_t *rule,
                                const json_t *changes)
{
    const json_t *given = json_object_get(changes, "schema"),
                 *kept = json_object_get(rule, "schema");
    char *text = NULL;
    if (kept != NULL && (differs(old, rule, "schema") || differs(old, rule, "format"))) {
        text = json_exact_dump(given != NULL ? given : kept);
    }
    struct document_schema *schema = NULL;
    if (text != NULL && document_schema_new(text, strlen(text), &schema,
                                            &(struct document_fault){0}) == DOCUMENT_FITS) {
        document_schema_doubt(schema, rulebook_document_rule(rule).syntax,
                              rulebook_warner("the schema"));
    }
    document_schema_free(schema);
    free(text);
    if ((old == NULL || differs(old, rule, "prefix") || differs(old, rule, "suffix")) &&
        stored_keys_is_empty(cli, rule)) {
        fprintf(stderr, "tierkv: warning: no stored key matches '%s*%s' so far\n",
                row_text(rule, "prefix"), row_text(rule, "suffix"));
    }
}

static int change_send(struct cli *cli, struct access_request request, json_t **ret_answer)
{
    request.kind = "rules";
    request.fragile = request.query == NULL;
    const int code = access_ask(cli, request, ret_answer);
    if (code != CLI_OK) {
        return code;
    }
    const json_t *lagging = json_object_get(*ret_answer, "lagging");
    if (json_array_size(lagging) > 0) {
        fputs("tierkv: the change is made, but these members lag, and may go by the old rules: ",
              stderr);
        access_list_print(stderr, lagging);
        fputc('\n', stderr);
    }
    return code;
}

/* Writes the rule, on the condition that the stored one is still `old`. If `old` is NULL, the rule
 * must not exist yet. A dry run also sets the field "team" of `rule`, as the server would. */
static int rule_put(struct cli *cli, const json_t *old, json_t *rule, bool is_dry)
{
    char header[48] = "If-None-Match: *";
    json_t *answer = NULL;
    if (old != NULL) {
        snprintf(header, sizeof(header), "If-Match: \"%" PRIu64 "\"", row_number(old, "version"));
    }
    const int code = change_send(cli,
                                 (struct access_request){.method = "PUT",
                                                         .name = row_text(rule, "name"),
                                                         .query = is_dry ? "?dry_run" : NULL,
                                                         .header = header,
                                                         .body = json_incref(rule)},
                                 &answer);
    if (code == CLI_NO) {
        fputs("tierkv: another client has changed the rule meanwhile; try again\n", stderr);
    }
    if (json_object_get(answer, "team") != NULL) {
        json_object_set(rule, "team", json_object_get(answer, "team"));
    }
    json_decref(answer);
    return code;
}

/* Stops an administrator from taking a rule from its team by accident, as by adding a quota. */
static int takeover_check(const struct cli *cli, const json_t *old, const json_t *rule)
{
    if (cli->force || *row_text(old, "team") == '\0' || *row_text(rule, "team") != '\0') {
        return CLI_OK;
    }
    return cli_fail(CLI_NO,
                    "the rule %s belongs to the team %s, which could not change it any more. Set a "
                    "rule of your own with another --name, or take this one over with --force",
                    row_text(old, "name"), row_text(old, "team"));
}

/* Applies `changes` to the rule `old`, which is NULL for a new rule. Checks the result, stores it
 * and prints it. */
static int rule_change(struct cli *cli, const json_t *old, json_t *changes)
{
    if (old != NULL && !cli->force && !row_says(old, "prefix", row_text(changes, "prefix"))) {
        return cli_fail(CLI_NO,
                        "the rule %s guards the prefix '%s'. To change the rule, give that prefix "
                        "and --name. --force moves it to '%s'",
                        row_text(old, "name"), row_text(old, "prefix"),
                        row_text(changes, "prefix"));
    }
    json_t *rule = rule_merge(old, changes), *report = NULL;
    int code;
    if (old != NULL && rule != NULL && is_empty(rule)) {
        code = cli_fail(CLI_USAGE,
                        "the rule would demand nothing. To remove it: tierkv rule remove '%s'",
                        row_text(old, "name"));
        goto done;
    }
    report = json_pack("{sO}", "rule", rule);
    if (report == NULL) {
        code = cli_no_memory();
        goto done;
    }
    json_t *schema = json_object_get(rule, "schema");
    if (schema != NULL) {
        code = bundle_shorten(schema);
        if (code != CLI_OK) {
            goto done;
        }
    }
    /* Start with a dry run, so that the server checks the rule and the user's rights before any key
     * is read. */
    code = rule_put(cli, old, rule, true);
    if (code != CLI_OK) {
        goto done;
    }
    code = takeover_check(cli, old, rule);
    if (code != CLI_OK) {
        goto done;
    }
    warn_about_mistakes(cli, old, rule, changes);
    code = stock_judge(cli, old, rule, report);
    if (code == CLI_OK && !cli->dry_run) {
        code = rule_put(cli, old, rule, false);
    }
    if (cli->json && (code == CLI_OK || code == CLI_NO)) {
        json_object_set_new(report, "set", json_boolean(code == CLI_OK && !cli->dry_run));
        const int printed = access_json_print(report);
        if (code == CLI_OK) {
            code = printed;
        }
    } else if (code == CLI_OK) {
        code = rule_print(rule);
    }
done:
    json_decref(report);
    json_decref(rule);
    return code;
}

/* Whether `changes` is too incomplete to form a new rule, and so can only update an existing
 * rule. */
static bool needs_old(json_t *changes)
{
    json_t *rule = rule_merge(NULL, changes);
    const bool needs = is_empty(rule) || (json_object_get(rule, "schema") != NULL &&
                                          json_object_get(rule, "format") == NULL);
    json_decref(rule);
    return needs;
}

static int rule_set(struct cli *cli, char **arguments)
{
    json_t *changes = json_object(), *answer = NULL;
    if (changes == NULL) {
        return cli_no_memory();
    }
    int code = changes_read(cli, arguments[0], changes);
    if (code != CLI_OK) {
        goto done;
    }
    code = access_ask(cli, (struct access_request){.kind = "rules"}, &answer);
    if (code != CLI_OK) {
        goto done;
    }
    const json_t *rules = json_object_get(answer, "rules");
    const json_t *old = row_find(rules, "name", row_text(changes, "name"));
    if (old == NULL && needs_old(changes) && suggest_rule_names(cli, rules, changes)) {
        code = CLI_NO;
        goto done;
    }
    code = rule_change(cli, old, changes);
done:
    json_decref(answer);
    json_decref(changes);
    return code;
}

static int named_remove(struct cli *cli, const char *name)
{
    json_t *answer = NULL;
    int code = change_send(cli, (struct access_request){.method = "DELETE", .name = name}, &answer);
    if (code == CLI_OK && cli->json) {
        code = access_json_print(answer);
    }
    json_decref(answer);
    return code;
}

static int rule_remove(struct cli *cli, char **arguments)
{
    return named_run(cli, arguments[0], named_remove);
}

int cli_run_rule(struct cli *cli, char **arguments, int n)
{
    static const struct access_action actions[] = {
        {"set",
         "PREFIX[*SUFFIX] [--suffix SUFFIX] [--format FORMAT] [--schema FILE] [--bytes SIZE] "
         "[--keys N] "
         "[--write-bytes-per-second SIZE] [--secret|--no-secret] [--name NAME] [--force] "
         "[--dry-run]",
         1, 1, false, rule_set},
        {"list", "", 0, 0, false, rule_list},
        {"get", "[NAME|PREFIX[*SUFFIX]] [--suffix SUFFIX] [--name NAME]", 0, 1, false, rule_get},
        {"remove", "[NAME|PREFIX[*SUFFIX]] [--suffix SUFFIX] [--name NAME]", 0, 1, false,
         rule_remove},
        {0},
    };
    char *bare[] = {arguments[0], NULL};
    return access_run(cli, "rule", actions, n == 1 ? bare : arguments, n);
}
