/* tierkv diff, rollback and import: what differs between two states of the keys, and how one becomes the
 * other. */
#include "cli/changes.h"
#include "cli/import/import.h"
#include "cli/options.h"
#include "cli/past.h"
#include "cli/rows.h"
#include "common/progress.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

/* Gets each key that differs. `before` or `after` is NULL if the key is absent there. */
typedef int (*difference)(void *context, const struct tierkv_row *before,
                          const struct tierkv_row *after);

static bool row_equal(const struct tierkv_row *a, const struct tierkv_row *b)
{
    return a->value_len == b->value_len && memcmp(a->value, b->value, a->value_len) == 0 &&
           a->flags == b->flags;
}

static int rows_compare(struct rows *before, struct rows *after, difference differs, void *context)
{
    const struct tierkv_row *a = NULL, *b = NULL;
    int code = rows_next(before, &a);
    code = code == CLI_OK ? rows_next(after, &b) : code;
    while (code == CLI_OK && (a != NULL || b != NULL)) {
        int order = a == NULL ? 1 : b == NULL ? -1 : row_compare(a, b);
        if (order != 0 || !row_equal(a, b)) {
            code = differs(context, order <= 0 ? a : NULL, order >= 0 ? b : NULL);
        }
        if (code == CLI_OK && order <= 0) {
            code = rows_next(before, &a);
        }
        if (code == CLI_OK && order >= 0) {
            code = rows_next(after, &b);
        }
    }
    return code;
}

/* ---- diff ---- */

static void side_print(char sign, const struct tierkv_row *row)
{
    if (row == NULL) {
        return;
    }
    printf("%c ", sign);
    cli_print_line(row->key, row->key_len, SIZE_MAX);
    putchar('\t');
    cli_print_line(row->value, row->value_len, SIZE_MAX);
    putchar('\n');
}

static int difference_print(void *context, const struct tierkv_row *before,
                            const struct tierkv_row *after)
{
    *(bool *)context = true;
    side_print('-', before);
    side_print('+', after);
    return CLI_OK;
}

static int past_print(void *context, const struct tierkv_row *before,
                      const struct tierkv_row *after)
{
    after = after->deleted ? NULL : after;
    return before != NULL && after != NULL && row_equal(before, after)
               ? CLI_OK
               : difference_print(context, before, after);
}

static int file_diff(struct cli *cli, const char *path, bool *differs)
{
    struct rows before, after;
    int code = rows_open_file(&before, cli, path);
    rows_open(&after, cli, before.prefix, before.prefix_len, 0);
    code = code == CLI_OK ? rows_compare(&before, &after, difference_print, differs) : code;
    rows_close(&before);
    rows_close(&after);
    return code;
}

int cli_run_diff(struct cli *cli, char **arguments, int n)
{
    bool differs = false;
    if (cli->revision == 0 && n == 0) {
        return cli_usage_error("diff needs a file, or --revision", "");
    }
    if (cli->revision == 0 && strcmp(arguments[0], "-") != 0 && access(arguments[0], F_OK) != 0) {
        return cli_usage_error("diff needs --revision with a prefix; there is no file ",
                               arguments[0]);
    }
    const struct past_range range = {.prefix = n > 0 ? arguments[0] : "",
                                     .revision = cli->revision};
    int code = cli->revision != 0 ? past_compare(cli, &range, past_print, &differs)
                                  : file_diff(cli, arguments[0], &differs);
    if (code == CLI_OK) {
        code = cli_print_finish();
    }
    return code == CLI_OK && differs ? CLI_NO : code;
}

/* ---- rollback ---- */

static int difference_undo(void *context, const struct tierkv_row *before,
                           const struct tierkv_row *after)
{
    uint64_t present = after->deleted ? 0 : after->revision;
    struct tierkv_operation operation = {
        .change = TIERKV_CHANGE_DELETE, .key = after->key, .key_len = after->key_len};
    if (before != NULL && !after->deleted && row_equal(before, after)) {
        return CLI_OK;
    }
    if (before != NULL) {
        operation.change = TIERKV_CHANGE_PUT;
        operation.value = before->value;
        operation.value_len = before->value_len;
        operation.flags = before->flags;
    }
    return changes_add(context, &operation, &present);
}

static int changes_report(const struct changes *changes)
{
    if (changes->cli->json) {
        printf("{\"keys\":%zu,\"revision\":%" PRIu64 "}\n", changes->total, changes->revision);
    } else if (changes->total > 0) {
        printf("%zu key%s, revision %" PRIu64 "\n", changes->total, changes->total == 1 ? "" : "s",
               changes->revision);
    } else {
        puts("0 keys");
    }
    return cli_print_finish();
}

static int prefix_rollback(struct cli *cli, const char *prefix, uint64_t revision)
{
    static struct changes changes;
    changes = (struct changes){.cli = cli};
    const struct past_range range = {.prefix = prefix, .revision = revision};
    int code = past_compare(cli, &range, difference_undo, &changes);
    code = code == CLI_OK ? changes_finish(&changes) : code;
    changes_close(&changes);
    return code == CLI_OK ? changes_report(&changes) : code;
}

int cli_run_rollback(struct cli *cli, char **arguments, int n)
{
    uint64_t revision;
    (void)n;
    if (!cli_number_read(arguments[1], &revision)) {
        return cli_usage_error("rollback needs a revision, not ", arguments[1]);
    }
    if (cli->prefix) {
        return prefix_rollback(cli, arguments[0], revision);
    }
    int status =
        tierkv_rollback(cli->client, arguments[0], strlen(arguments[0]), revision, &revision);
    return status != 0 ? cli_report(cli, status) : cli_print_revision(revision, cli->json);
}

/* ---- import ---- */

static int file_import(struct cli *cli, const char *path)
{
    static struct changes changes;
    const struct tierkv_row *row;
    struct rows rows;
    const char *prefix = cli->only != NULL ? cli->only : "";
    changes = (struct changes){.cli = cli};
    int code = rows_open_file(&rows, cli, path);
    code = code == CLI_OK ? rows_next(&rows, &row) : code;
    while (code == CLI_OK && row != NULL) {
        progress_show(rows.at, rows.page->n, "import: key %zu of %zu", rows.at, rows.page->n);
        uint64_t now = cli_now_ms(CLOCK_REALTIME);
        const struct tierkv_operation operation = {
            .key = row->key,
            .key_len = row->key_len,
            .value = row->value,
            .value_len = row->value_len,
            .flags = row->flags,
            .ttl_ms = row->expires_ms > now ? row->expires_ms - now : 0};
        /* A key whose time was over in the meantime would not exist. */
        if ((row->expires_ms == 0 || row->expires_ms > now) &&
            strncmp(row->key, prefix, strlen(prefix)) == 0) {
            code = changes_add(&changes, &operation, NULL);
        }
        code = code == CLI_OK ? rows_next(&rows, &row) : code;
    }
    code = code == CLI_OK ? changes_finish(&changes) : code;
    changes_close(&changes);
    rows_close(&rows);
    return code == CLI_OK ? changes_report(&changes) : code;
}

int cli_run_import(struct cli *cli, char **arguments, int n)
{
    int n_sources = n + (cli->from_etcd != NULL) + (cli->from_consul != NULL);
    if (n_sources != 1) {
        return cli_usage_error("import needs one of FILE, --from-etcd and --from-consul", "");
    }
    if (cli->from_etcd == NULL && (cli->etcd_user != NULL || cli->etcd_password_file != NULL)) {
        return cli_usage_error("--etcd-user and --etcd-password-file are for --from-etcd", "");
    }
    if (n == 0) {
        return import_copy(cli);
    }
    if (cli->follow || cli->delete || cli->skip || cli->only != NULL) {
        return cli_usage_error("--follow, --delete, --skip and --prefix are not for a file", "");
    }
    return file_import(cli, arguments[0]);
}
