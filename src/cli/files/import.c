/* tierkv import FILE|DIR: writes what differs in one transaction, if none of those keys has changed since the
 * comparison. */
#include "cli/import/import.h"
#include "cli/changes.h"
#include "cli/files/input.h"
#include "cli/options.h"
#include "client/call.h"
#include "common/progress.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define TRANSACTION_KEYS_MAX 4096
#define SMALL_VALUE_BYTES    1024
#define STEPS_ADVICE         "tierkv: nothing was written. --in-steps allows several transactions\n"

/* One condition for each operation. It owns their keys, and the input their values. */
struct plan {
    const struct cli *cli;
    const struct input *input;
    struct tierkv_condition *conditions;
    struct tierkv_operation *operations;
    size_t n, capacity;
};

/* False: the key's time is over, so it would not exist. */
static bool put_of(const struct tierkv_row *row, struct tierkv_operation *ret_put)
{
    const uint64_t now = cli_now_ms(CLOCK_REALTIME);
    *ret_put =
        (struct tierkv_operation){.key = row->key,
                                  .key_len = row->key_len,
                                  .value = row->value,
                                  .value_len = row->value_len,
                                  .flags = row->flags,
                                  .ttl_ms = row->expires_ms > now ? row->expires_ms - now : 0};
    return row->expires_ms == 0 || row->expires_ms > now;
}

/* ---- The plan ---- */

static bool plan_grow(struct plan *plan)
{
    plan->capacity = 2 * plan->capacity + 64;
    void *conditions = reallocarray(plan->conditions, plan->capacity, sizeof(*plan->conditions));
    if (conditions == NULL) {
        return false;
    }
    plan->conditions = conditions;
    void *operations = reallocarray(plan->operations, plan->capacity, sizeof(*plan->operations));
    if (operations == NULL) {
        return false;
    }
    plan->operations = operations;
    return true;
}

static int plan_add(void *context, const struct tierkv_row *own, const struct tierkv_row *stored)
{
    struct plan *plan = context;
    const struct tierkv_row *row = own != NULL ? own : stored;
    assert(row != NULL);
    struct tierkv_operation operation = {.change = TIERKV_CHANGE_DELETE, .key_len = row->key_len};
    if (own != NULL ? !put_of(own, &operation) : !plan->cli->delete) {
        return CLI_OK;
    }
    if (own != NULL) {
        operation.flags = input_flags(plan->input, own, stored);
    }
    if (plan->cli->dry_run) {
        input_difference_print(plan->input, stored, own);
    }
    char *key = plan->n < plan->capacity || plan_grow(plan) ? malloc(row->key_len + 1) : NULL;
    if (key == NULL) {
        return cli_no_memory();
    }
    operation.key = memcpy(key, row->key, row->key_len + 1);
    plan->conditions[plan->n] = (struct tierkv_condition){
        .key = key, .key_len = row->key_len, .number = stored != NULL ? stored->revision : 0};
    plan->operations[plan->n++] = operation;
    return CLI_OK;
}

static void plan_free(struct plan *plan)
{
    for (size_t i = 0; i < plan->n; i++) {
        free((void *)(uintptr_t)plan->operations[i].key);
    }
    free(plan->operations);
    free(plan->conditions);
}

/* ---- Writing ---- */

/* Asks whether the cluster would take the largest value. No other refusal counts: a dry run needs no right to write. */
static int size_check(const struct plan *plan)
{
    struct tierkv_client *client = plan->cli->client;
    const struct tierkv_operation *largest = plan->operations;
    for (size_t i = 1; i < plan->n; i++) {
        largest =
            plan->operations[i].value_len > largest->value_len ? &plan->operations[i] : largest;
    }
    char *target = NULL;
    if (largest->value_len <= SMALL_VALUE_BYTES ||
        call_target(client, "/key/", largest->key, largest->key_len, "?dry_run", &target) != 0) {
        return CLI_OK;
    }
    const struct call call = {.method = "PUT",
                              .target = target,
                              .body = largest->value,
                              .body_len = largest->value_len,
                              .content_type = "application/octet-stream"};
    json_t *root = NULL;
    const int status = call_write(client, &call, &root);
    json_decref(root);
    free(target);
    if (status == 0 || tierkv_client_status(client) != 413) {
        return CLI_OK;
    }
    fprintf(stderr, "tierkv: nothing was written: the value of %s has %zu bytes\n",
            (const char *)largest->key, largest->value_len);
    return cli_report(plan->cli, status);
}

static int steps_write(const struct plan *plan, struct changes *changes)
{
    int code = CLI_OK;
    for (size_t i = 0; i < plan->n && code == CLI_OK; i++) {
        progress_show(i + 1, plan->n, "import: key %zu of %zu", i + 1, plan->n);
        code = changes_add(changes, &plan->operations[i], &plan->conditions[i].number);
    }
    return code == CLI_OK ? changes_finish(changes) : code;
}

static int plan_write(const struct plan *plan, struct changes *changes)
{
    const struct cli *cli = plan->cli;
    if (plan->n > TRANSACTION_KEYS_MAX && !cli->in_steps) {
        fprintf(stderr, "tierkv: %zu keys differ, and a transaction takes %d\n" STEPS_ADVICE,
                plan->n, TRANSACTION_KEYS_MAX);
        return CLI_REFUSED;
    }
    if (plan->n == 0 || cli->dry_run) {
        return CLI_OK;
    }
    if (plan->n > TRANSACTION_KEYS_MAX) {
        return steps_write(plan, changes);
    }
    const int status = tierkv_txn(cli->client, plan->conditions, plan->n, plan->operations, plan->n,
                                  &changes->revision);
    if (status == 0) {
        changes->total = plan->n;
        return CLI_OK;
    }
    const bool is_too_much = tierkv_client_status(cli->client) == 413 &&
                             strcmp(cli->client->code, "value_too_large") != 0;
    if (is_too_much && cli->in_steps) {
        return steps_write(plan, changes);
    }
    const int code = changes_fail(cli, status, plan->operations, plan->n);
    if (is_too_much) {
        fputs(STEPS_ADVICE, stderr);
    }
    return code;
}

static int input_check(const struct cli *cli, const char *path, const struct input *input)
{
    if (cli->delete &&input->prefix_len == 0 && (input->prefix == NULL || !cli->force)) {
        return cli_usage_error("--delete needs --into PREFIX; for all keys, --into '' --force", "");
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
    struct plan plan = {.cli = cli, .input = input};
    cli->level = TIERKV_LEVEL_CONSISTENT; /* Nothing guards the keys that seem equal */
    int code = input_check(cli, path, input);
    code = code == CLI_OK ? input_compare(cli, input, plan_add, &plan) : code;
    code = code == CLI_OK && plan.n > 0 ? size_check(&plan) : code;
    code = code == CLI_OK ? plan_write(&plan, changes) : code;
    plan_free(&plan);
    return code;
}

/* An export without further options may have any size, and needs no right to read. */
static int all_write(const struct input *input, struct changes *changes)
{
    int code = CLI_OK;
    for (size_t i = 0; i < input->n && code == CLI_OK; i++) {
        struct tierkv_operation put;
        progress_show(i + 1, input->n, "import: key %zu of %zu", i + 1, input->n);
        code = put_of(&input->rows[i], &put) ? changes_add(changes, &put, NULL) : CLI_OK;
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
    return code != CLI_OK ? code : cli->dry_run ? cli_print_finish() : changes_report(&changes);
}

int cli_run_import(struct cli *cli, char **arguments, int n)
{
    if (n + (cli->from_etcd != NULL) + (cli->from_consul != NULL) != 1) {
        return cli_usage_error("import needs one of FILE, --from-etcd and --from-consul", "");
    }
    if (cli->from_etcd == NULL && (cli->etcd_user != NULL || cli->etcd_password_file != NULL)) {
        return cli_usage_error("--etcd-user and --etcd-password-file are for --from-etcd", "");
    }
    if (n == 0 && has_file_options(cli)) {
        return cli_usage_error(
            "--into, --format, --dry-run, --in-steps and --allow-empty need a file", "");
    }
    if (n > 0 && (cli->follow || cli->skip || cli->only != NULL)) {
        return cli_usage_error("--follow, --skip and --prefix are not for a file", "");
    }
    return n == 0 ? import_copy(cli) : file_import(cli, arguments[0]);
}
