/* tierkv history: one line for each version of a key. For --prefix, see prefix_history.c. */
#include "client/cli/history_columns.h"
#include "client/cli/options.h"
#include "client/cli/prefix_history.h"
#include "client/cli/rules/rulebook.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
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

/* Prints the JSON response with each value replaced by "secret":true. The server uses the same form
 * for values that it withholds. */
static int masked_print(const char *json)
{
    json_t *root = row_json_load(json, strlen(json));
    const json_t *list = json_object_get(root, "versions");

    for (size_t i = 0; i < json_array_size(list); i++) {
        json_t *version = json_array_get(list, i);
        if (json_object_del(version, "value") == 0 ||
            json_object_del(version, "value_base64") == 0) {
            json_object_set_new(version, "secret", json_true());
        }
    }
    char *text = json_dumps(root, JSON_COMPACT);
    int code;
    if (text != NULL) {
        code = cli_print_text(text);
    } else {
        code = cli_no_memory();
    }
    free(text);
    json_decref(root);
    return code;
}

static int key_history(struct cli *cli, const char *key)
{
    struct tierkv_versions *versions;
    size_t columns = cli_columns();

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
    int code;
    if (cli->json) {
        if (is_hidden) {
            code = masked_print(versions->json);
        } else {
            code = cli_print_text(versions->json);
        }
    } else {
        json_t *root = row_json_load(versions->json, strlen(versions->json));
        const json_t *entries = json_object_get(root, "versions");
        const struct history_columns widths = history_columns_measure(entries);
        for (size_t i = 0; i < versions->n; i++) {
            version_print(&versions->versions[i], json_array_get(entries, i), widths, columns,
                          is_hidden);
        }
        code = cli_print_finish();
        if (json_is_true(json_object_get(root, "deleted"))) {
            fputs(
                "tierkv: the key was deleted after these versions; the history lacks that change\n",
                stderr);
        }
        json_decref(root);
        if (versions->next != 0) {
            fprintf(stderr, "tierkv: there are older versions: --before %" PRIu64 "\n",
                    versions->next);
        }
    }
    if (code == CLI_OK && versions->n == 0 && cli->author != NULL && cli->before == 0) {
        fputs("tierkv: found no change of this key by that author\n", stderr);
        code = CLI_NO;
    }
    tierkv_versions_free(versions);
    return code;
}

int cli_run_history(struct cli *cli, char **arguments, int n)
{
    (void)n;
    if (cli->limit > 1000) {
        return cli_usage_error("--limit must be a number from 1 to 1000", "");
    }
    if (cli->prefix) {
        return prefix_history(cli, arguments[0]);
    }
    return key_history(cli, arguments[0]);
}
