/* tierkv history: one line for each version of a key. For --prefix, see prefix_history.c. */
#include "client/cli/access/access.h"
#include "client/cli/history/history_columns.h"
#include "client/cli/history/prefix_history.h"
#include "client/cli/history/when.h"
#include "client/cli/options.h"
#include "client/cli/rules/rulebook.h"
#include "client/library/row.h"
#include "document/json/exact.h"

#include <inttypes.h>
#include <jansson.h>
#include <string.h>

#define VALUE_COLUMNS_MIN 12

/* Prints the line of one version. `entry` is the same version in the JSON response. */
static void version_print(const struct tierkv_key_version *version, const json_t *entry,
                          struct history_columns widths, size_t columns, bool is_hidden)
{
    size_t used = history_columns_print(widths, entry);

    /* If a long note leaves too little room for the value, let the line wrap instead of omitting
     * the value. */
    if (widths.note > 0 && columns < used + VALUE_COLUMNS_MIN) {
        used = 0;
    }
    if (version->deleted) {
        puts("(deleted)");
    } else if (is_hidden || version->secret) {
        puts(RULEBOOK_MASK);
    } else {
        cli_print_line(version->value, version->value_len, columns > used ? columns - used : 1);
        putchar('\n');
    }
}

/* Replaces each value by "secret":true. The server uses the same form for values that it
 * withholds. */
static void values_mask(const json_t *entries)
{
    for (size_t i = 0; i < json_array_size(entries); i++) {
        json_t *version = json_array_get(entries, i);
        if (json_object_del(version, "value") == 0 ||
            json_object_del(version, "value_base64") == 0) {
            json_object_set_new(version, "secret", json_true());
        }
    }
}

/* `page` is versions->json, perhaps without the oldest versions. */
static int table_print(const struct tierkv_versions *versions, const json_t *page, bool is_hidden)
{
    const json_t *entries = json_object_get(page, "versions");
    const struct history_columns widths = history_columns_measure(entries);
    const size_t columns = cli_columns();

    for (size_t i = 0; i < json_array_size(entries); i++) {
        version_print(&versions->versions[i], json_array_get(entries, i), widths, columns,
                      is_hidden);
    }
    const int code = cli_print_finish();
    if (json_is_true(json_object_get(page, "deleted"))) {
        fputs("tierkv: the key was deleted after these versions; the history lacks that change\n",
              stderr);
    }
    if (row_number(page, "next") != 0) {
        fprintf(stderr, "tierkv: there are older versions: --before %" PRIu64 "\n", versions->next);
    }
    return code;
}

static int key_history(struct cli *cli, const char *key, uint64_t since)
{
    struct tierkv_versions *versions;

    int status = tierkv_history_by(cli->client, key, strlen(key), cli->level, cli->before,
                                   (unsigned)cli->limit, cli->author, &versions);
    if (status != 0) {
        const int failure = cli_report(cli, status);
        if (status == TIERKV_NOT_FOUND && key[strlen(key) - 1] == '/') {
            fputs("tierkv: for the changes of a folder, use history --prefix\n", stderr);
        }
        return failure;
    }
    const bool is_hidden = rulebook_hides(cli, key, strlen(key));
    json_t *page = json_exact_load(versions->json, strlen(versions->json), 0, NULL);
    const json_t *entries = json_object_get(page, "versions");
    prefix_history_cut(page, "versions", since);
    if (is_hidden) {
        values_mask(entries);
    }
    int code;
    if (page == NULL) {
        code = cli_no_memory();
    } else if (cli->json) {
        code = access_json_print(page);
    } else {
        code = table_print(versions, page, is_hidden);
    }
    if (code == CLI_OK && json_array_size(entries) == 0 && cli->before_text == NULL) {
        code = cli_fail(CLI_NO, "found no change of this key%s",
                        cli->author != NULL ? " by that author" : "");
    }
    json_decref(page);
    tierkv_versions_free(versions);
    return code;
}

/* Reads --since, and lowers cli->before to what --until allows. */
static int span_read(struct cli *cli, uint64_t *ret_since)
{
    const char *since = cli_item(cli, "since"), *until = cli_item(cli, "until");

    if (until != NULL) {
        uint64_t last;
        const int code = cli_when_resolve(cli, "--until", until, &last);
        if (code != CLI_OK) {
            return code;
        }
        if (cli->before == 0 || last < cli->before) {
            cli->before = last + 1;
        }
    }
    if (since == NULL) {
        return CLI_OK;
    }
    const int code = cli_when_resolve(cli, "--since", since, ret_since);
    if (code == CLI_REFUSED && strcmp(tierkv_client_error_code(cli->client), "compacted") == 0) {
        fputs("tierkv: so this covers all that the history has\n", stderr);
        return CLI_OK;
    }
    return code;
}

int cli_run_history(struct cli *cli, char **arguments, int)
{
    uint64_t since = 0;

    if (cli->limit > PREFIX_HISTORY_LIMIT_MAX) {
        return cli_usage_error("--limit must be a number from 1 to 1000", "");
    }
    const int code = span_read(cli, &since);
    if (code != CLI_OK) {
        return code;
    }
    if (cli->prefix) {
        return prefix_history(cli, arguments[0], since);
    }
    return key_history(cli, arguments[0], since);
}
