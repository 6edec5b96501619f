/* tierkv import FILE|DIR: writes what differs in one transaction, if none of those keys has changed since the
 * comparison. */
#include "client/cli/import/import.h"
#include "base/progress.h"
#include "client/cli/files/input.h"
#include "client/cli/import/revisions.h"
#include "client/cli/options.h"
#include "client/cli/plan.h"
#include "client/cli/rehearsal.h"
#include "client/cli/rules/document.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

struct comparison {
    const struct input *input;
    struct plan *plan;
};

/* ---- The plan ---- */

static int difference_plan(void *context, const struct tierkv_row *own,
                           const struct tierkv_row *stored)
{
    const struct comparison *comparison = context;
    const struct input *input = comparison->input;
    struct plan *plan = comparison->plan;
    struct cli *cli = plan->changes->cli;
    const struct tierkv_row *row = own != NULL ? own : stored;
    assert(row != NULL);
    struct tierkv_operation operation;
    if ((own == NULL && !cli->delete) ||
        !transients_plan(&plan->changes->transients, own, stored, &operation)) {
        return CLI_OK;
    }
    if (own == NULL && input->may_be_page && !cli->force &&
        (input->n == 0 || row_compare(stored, input->rows) < 0)) {
        fputs("tierkv: --delete is refused: the file may be the last page of a list, and lacks the "
              "earlier key ",
              stderr);
        cli_write_line(stderr, row->key, row->key_len, 200);
        fputs(". Use tierkv export, or add --force if the list is complete\n", stderr);
        return CLI_FAILED;
    }
    if (own != NULL) {
        operation.flags = input_flags(input, own, stored);
    }
    if (cli->dry_run) {
        input_difference_print(cli, stored, own);
    }
    if (cli->dry_run && operation.ttl_ms != 0) {
        fputs("~ ", stdout);
        cli_print_line(row->key, row->key_len, SIZE_MAX);
        printf("\texpires in %" PRIu64 " s\n", (operation.ttl_ms + 999) / 1000);
    }
    return plan_add(plan, operation, stored != NULL ? stored->revision : 0);
}

/* ---- Writing ---- */

static int input_check(const struct cli *cli, const char *path, const struct input *input)
{
    if (cli->delete &&input->prefix_len == 0 && (input->prefix == NULL || !cli->force)) {
        return cli_usage_error("--delete needs --into PREFIX; for all keys, --into '' --force", "");
    }
    if (cli->delete &&input->doubt != NULL) {
        return cli_file_fail(path, "--delete is refused: %s", input->doubt);
    }
    if (input->n == 0 && !cli->allow_empty) {
        return cli_file_fail(path, "has no keys. If that is right, add --allow-empty");
    }
    for (size_t i = 0; i < input->n; i++) {
        const struct tierkv_row *row = &input->rows[i];
        if (row->key_len == 0 || row->key_len > TIERKV_LONG_KEY_BYTES_MAX) {
            return cli_file_fail(path, "a key has 1 to %d bytes, but \"%.60s\" has %zu",
                                 TIERKV_LONG_KEY_BYTES_MAX, row->key, row->key_len);
        }
        if (i > 0 && row_compare(row - 1, row) == 0) {
            return cli_file_fail(path, "has the key \"%s\" twice", row->key);
        }
    }
    return CLI_OK;
}

static int differences_write(struct cli *cli, const char *path, const struct input *input,
                             struct changes *changes)
{
    struct plan plan = {.changes = changes, .in_steps = cli->in_steps};
    cli->level = TIERKV_LEVEL_CONSISTENT; /* Nothing guards the keys that seem equal */
    int code = input_check(cli, path, input);
    code = code == CLI_OK ? document_check(cli, input) : code;
    code = code == CLI_OK
               ? input_compare(cli, input, difference_plan, &(struct comparison){input, &plan})
               : code;
    code =
        code == CLI_OK ? cli_print_finish() : code; /* The differences stand before the refusals */
    code = code == CLI_OK ? plan_write(&plan) : code;
    if (changes->breaks_rule) {
        document_explain(input);
    }
    plan_free(&plan);
    return code;
}

/* Looks at the stored keys. A row that must be left out becomes `deleted`, and one whose key exists loses its TTL.
 * If the keys cannot be listed, the puts still keep each end. */
static int transients_mark(struct input *input, struct changes *changes)
{
    const struct tierkv_row *stored = NULL;
    struct tierkv_operation put;
    struct rows rows;
    rows_open(&rows, changes->cli, input->prefix, input->prefix_len, 0);
    rows.options.keys_only = 1;
    rows.options.level = TIERKV_LEVEL_DEFAULT;
    rows.silent = true;
    for (size_t i = 0; i < input->n && rows_next(&rows, &stored) == CLI_OK && stored != NULL;) {
        for (; i < input->n && row_compare(&input->rows[i], stored) <= 0; i++) {
            struct tierkv_row *own = &input->rows[i];
            if (row_compare(own, stored) == 0) {
                own->deleted = !transients_plan(&changes->transients, own, stored, &put);
                own->expires_ms = 0;
            }
        }
    }
    const int status = rows.status;
    rows_close(&rows);
    return status == 0 || status == TIERKV_REFUSED || status == TIERKV_GONE
               ? CLI_OK
               : cli_report(changes->cli, status);
}

/* A row that must be left out becomes `deleted`. */
static int all_rehearse(struct input *input, struct changes *changes)
{
    struct plan plan = {.changes = changes};
    int code = CLI_OK;
    for (size_t i = 0; i < input->n && code == CLI_OK; i++) {
        struct tierkv_row *row = &input->rows[i];
        struct tierkv_operation put = {0};
        row->deleted = row->deleted || !transients_plan(&changes->transients, row, NULL, &put);
        code = row->deleted ? CLI_OK : plan_add(&plan, put, put.ttl_ms != 0 ? 0 : PLAN_UNGUARDED);
    }
    code = code == CLI_OK ? rehearsal_run(&plan) : code;
    plan_free(&plan);
    return code;
}

/* An export without further options may have any size, and needs no right to read, except for keys with a TTL. */
static int all_write(struct input *input, struct changes *changes)
{
    int code = transients_mark(input, changes);
    code = code == CLI_OK ? all_rehearse(input, changes) : code;
    for (size_t i = 0; i < input->n && code == CLI_OK; i++) {
        const struct tierkv_row *row = &input->rows[i];
        struct tierkv_operation put;
        progress_show(i + 1, input->n, "import: key %zu of %zu", i + 1, input->n);
        if (!row->deleted && transients_plan(&changes->transients, row, NULL, &put)) {
            /* Only an absent key may get a TTL. */
            const uint64_t absent = 0;
            code = changes_add(changes, &put, put.ttl_ms != 0 ? &absent : NULL);
        }
    }
    return code == CLI_OK ? changes_finish(changes) : code;
}

/* ---- The command ---- */

static bool has_file_options(const struct cli *cli)
{
    return cli->into != NULL || cli->format != NULL || cli->dry_run || cli->in_steps ||
           cli->allow_empty;
}

static int file_import(struct cli *cli, const char *path)
{
    static struct changes changes;
    struct input input;
    changes.cli = cli;
    int code = input_read(cli, path, &input);
    if (code == CLI_OK) {
        code = input.is_export && !has_file_options(cli) && !cli->delete
                   ? all_write(&input, &changes)
                   : differences_write(cli, path, &input, &changes);
    }
    changes_close(&changes);
    input_free(&input);
    if (code == CLI_OK && cli->dry_run) {
        transients_report(&changes.transients);
        return cli_print_finish();
    }
    return code == CLI_OK ? changes_report(&changes) : code;
}

int cli_run_import(struct cli *cli, char **arguments, int n)
{
    const int n_sources = n + (cli->from_etcd != NULL) + (cli->from_consul != NULL);
    if (cli->abort) {
        return n_sources == 0 && !cli->dry_run
                   ? revisions_abort(cli)
                   : cli_usage_error("--abort takes no source, and has no dry run", "");
    }
    if (cli->revisions != NULL &&
        (cli->from_etcd == NULL ||
         (strcmp(cli->revisions, "keep") != 0 && strcmp(cli->revisions, "raise") != 0))) {
        return cli_usage_error("--revisions is keep or raise, and is for --from-etcd", "");
    }
    if (n_sources != 1) {
        return cli_usage_error("import needs one of FILE, --from-etcd and --from-consul", "");
    }
    if (cli->from_etcd == NULL && (cli->etcd_user != NULL || cli->etcd_password_file != NULL)) {
        return cli_usage_error("--etcd-user and --etcd-password-file are for --from-etcd", "");
    }
    if (n == 0 && (cli->into != NULL || cli->format != NULL || cli->in_steps || cli->allow_empty)) {
        return cli_usage_error("--into, --format, --in-steps and --allow-empty need a file", "");
    }
    if (n > 0 && (cli->follow || cli->skip || cli->overwrite || cli->only != NULL)) {
        return cli_usage_error("--follow, --skip, --overwrite and --prefix are not for a file", "");
    }
    return n == 0 ? import_copy(cli) : file_import(cli, arguments[0]);
}
