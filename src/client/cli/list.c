/* tierkv list and tierkv export: print the keys of a prefix in key order.
 *
 * With --delimiter, a list omits keys that have the delimiter after the prefix. It names their
 * common prefix up to the delimiter instead, like a folder. The code calls that a beginning.
 */
#include "client/cli/files/export.h"
#include "client/cli/migrate/import.h"
#include "client/cli/options.h"
#include "client/cli/own_rights.h"
#include "client/cli/prefix.h"
#include "client/cli/rows.h"

#include "base/progress.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Appends the common prefix `text` to the JSON array `context`. It is encoded as in the server's
 * responses: as a string, or as {"key_base64":…} if it is not UTF-8. */
static void beginning_keep(void *context, const char *text)
{
    json_t *one = json_string(text);
    if (one == NULL && (one = json_object()) != NULL) {
        (void)row_bytes_set(one, "key", text, strlen(text));
    }
    json_array_append_new(context, one);
}

/* Prints the start of the JSON document and all keys, but leaves the array "keys" open. Returns an
 * exit code. */
static int keys_print(struct rows *rows)
{
    const struct tierkv_row *row = NULL;
    struct tierkv_row prefix = {.key = (char *)(uintptr_t)rows->options.prefix,
                                .key_len = rows->options.prefix_len};
    int code = rows_next(rows, &row);
    if (code != CLI_OK) {
        return code;
    }
    printf("{\"revision\":%" PRIu64 ",\"prefix\":", rows->revision);
    if (!row_print(stdout, &prefix, NULL)) {
        return cli_no_memory();
    }
    fputs(",\"keys\":[", stdout);
    /* Show a progress line only for an export, which is the only caller that sets `peek`. On a
     * terminal the printed keys already show the progress. */
    const bool shows_progress = rows->options.peek && !isatty(STDOUT_FILENO);
    uint64_t n_keys = 0, bytes = 0;
    for (const char *between = "\n"; row != NULL && code == CLI_OK; between = ",\n") {
        if (shows_progress) {
            bytes += row->key_len + row->value_len;
            progress_show(0, 0, "export: key %" PRIu64 ", %.1f MiB", ++n_keys, PROGRESS_MIB(bytes));
        }
        fputs(between, stdout);
        if (!row_print(stdout, row, NULL)) {
            return cli_no_memory();
        }
        code = rows_next(rows, &row);
    }
    return code;
}

/* Prints the JSON document that `tierkv import` reads: one key on each line, all at one revision.
 * With a delimiter, the common prefixes of the omitted keys follow. */
static int document_print(struct rows *rows)
{
    json_t *beginnings = json_array();
    if (beginnings == NULL) {
        return cli_no_memory();
    }
    rows->beginning = beginning_keep;
    rows->context = beginnings;
    int code = keys_print(rows);
    if (code == CLI_OK && rows->options.delimiter != NULL) {
        fputs("\n],\"prefixes\":", stdout);
        json_dumpf(beginnings, stdout, JSON_COMPACT);
        puts("}");
    } else if (code == CLI_OK) {
        puts("\n]}");
    }
    json_decref(beginnings);
    if (code != CLI_OK) {
        return code;
    }
    return cli_print_finish();
}

static void row_line(const struct tierkv_row *row, size_t columns)
{
    cli_print_line(row->key, row->key_len, SIZE_MAX);
    if (row->value != NULL) {
        putchar('\t');
        /* The tab takes at most 8 columns. */
        size_t used = row->key_len + 8;
        if (columns != SIZE_MAX) {
            columns = columns > used ? columns - used : 1;
        }
        cli_print_line(row->value, row->value_len, columns);
    }
    putchar('\n');
}

#define DETAILS_FORMAT "%-4s  %4s  %9s  %10s  "

static void details_print(const struct tierkv_row *row)
{
    printf("%-4s  %4u  %9" PRIu64 "  %10" PRIu64 "  ", row->tier != NULL ? row->tier : "-",
           row->heat, row->size, row->revision);
}

static void beginning_print(void *, const char *text)
{
    if (cli_list_options.details) {
        printf(DETAILS_FORMAT, "-", "-", "-", "-");
    }
    cli_print_line(text, strlen(text), SIZE_MAX);
    putchar('\n');
}

static int lines_print(struct rows *rows)
{
    size_t columns = cli_columns();
    const struct tierkv_row *row;
    int code;

    rows->beginning = beginning_print;
    if (cli_list_options.details && isatty(STDOUT_FILENO)) {
        printf(DETAILS_FORMAT "KEY\n", "TIER", "HEAT", "SIZE", "REVISION");
    }
    while ((code = rows_next(rows, &row)) == CLI_OK && row != NULL) {
        if (cli_list_options.details) {
            details_print(row);
        }
        row_line(row, columns);
    }
    if (code != CLI_OK) {
        return code;
    }
    return cli_print_finish();
}

/* Adds advice to an error that was already reported, if damaged data made the list fail. Returns
 * `code`. */
static int damage_advise(const struct cli *cli, int code)
{
    if (code != CLI_OK && strcmp(tierkv_client_error_code(cli->client), "corrupt") == 0) {
        /* Do not suggest --keys if the index is damaged, because then the keys are unreadable too.
         * The node's error text already names the remedy. */
        fputs(strcmp(cli->client->reason, "index") == 0
                  ? "tierkv: the list is incomplete\n"
                  : "tierkv: the list is incomplete. tierkv health names the keys whose values are "
                    "lost, "
                    "and tierkv list --keys lists all keys without their values\n",
              stderr);
    }
    return code;
}

static int count_print(struct cli *cli, const struct tierkv_list_options *options)
{
    uint64_t count, revision;
    const int status = tierkv_count(cli->client, options, &count, &revision);
    if (status != 0) {
        return cli_report(cli, status);
    }
    if (cli->json) {
        printf("{\"revision\":%" PRIu64 ",\"count\":%" PRIu64 "}\n", revision, count);
    } else {
        printf("%" PRIu64 "\n", count);
    }
    return cli_print_finish();
}

static int list_print(struct cli *cli, char **arguments, int n, bool peeks)
{
    struct rows rows;
    const char *prefix = n > 0 ? arguments[0] : "";
    rows_open(&rows, cli, prefix, strlen(prefix), cli->revision);
    rows.options.peek = peeks;
    if (cli_list_options.start != NULL) {
        rows.options.start = cli_list_options.start;
        rows.options.start_len = strlen(cli_list_options.start);
    }
    int code;
    if (cli_list_options.counts) {
        code = count_print(cli, &rows.options);
    } else if (cli->json) {
        code = document_print(&rows);
    } else {
        code = lines_print(&rows);
    }
    rows_close(&rows);
    return damage_advise(cli, code);
}

int cli_run_list(struct cli *cli, char **arguments, int n)
{
    return list_print(cli, arguments, n, false);
}

static bool is_for_files(const struct cli *cli)
{
    return cli->format != NULL || cli->to != NULL;
}

/* Checks the user's rights again at the end, because they filter each page at its own moment. */
static int whole_export(struct cli *cli, char *prefix)
{
    int code = own_rights_read_check(cli, prefix);
    if (code != CLI_OK) {
        return code;
    }
    if (is_for_files(cli)) {
        code = damage_advise(cli, export_files(cli, prefix));
    } else {
        cli->json = true;
        code = list_print(cli, &prefix, 1, true);
    }
    if (code != CLI_OK) {
        return code;
    }
    return own_rights_read_check(cli, prefix);
}

int cli_run_export(struct cli *cli, char **arguments, int n)
{
    if (cli_copy_options.to_etcd != NULL) {
        return import_export_copy(cli, arguments, n);
    }
    const char *argument = n > 0 ? arguments[0] : "";
    char *prefix = is_for_files(cli) ? cli_folder(argument) : strdup(argument);
    if (prefix == NULL) {
        return cli_no_memory();
    }
    const int code = whole_export(cli, prefix);
    if (code == CLI_NO && strcmp(prefix, argument) != 0) {
        prefix_separators_advise(cli, argument);
    }
    free(prefix);
    return code;
}
