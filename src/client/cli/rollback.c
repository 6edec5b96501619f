/* tierkv rollback: gives one key, or all keys with a prefix, the values of an earlier revision. Each write holds
 * only if its key is still as it was read, so a lease or a lock that comes meanwhile is safe. */
#include "client/cli/files/input.h"
#include "client/cli/key.h"
#include "client/cli/options.h"
#include "client/cli/past.h"
#include "client/cli/plan.h"
#include "client/cli/rows.h"

#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* ---- A prefix ---- */

static int difference_undo(void *context, const struct tierkv_row *before,
                           const struct tierkv_row *after)
{
    struct plan *plan = context;
    const struct tierkv_row *stored = after->deleted ? NULL : after;
    const uint64_t present = stored != NULL ? stored->revision : 0;
    struct tierkv_operation operation;
    if (before != NULL && stored != NULL && row_equal(before, stored, true)) {
        return CLI_OK;
    }
    if (!transients_plan(&plan->changes->transients, before, stored, &operation)) {
        return CLI_OK;
    }
    if (plan->changes->cli->dry_run) {
        input_difference_print(plan->changes->cli, stored, before);
    }
    return plan_add(plan, operation, present);
}

static int prefix_rollback(struct cli *cli, const char *prefix, uint64_t revision)
{
    static struct changes changes;
    changes = (struct changes){.cli = cli};
    struct plan plan = {.changes = &changes, .in_steps = true, .copies_values = true};
    const struct past_range range = {.prefix = prefix, .revision = revision};
    int code = past_compare(cli, &range, difference_undo, &plan);
    code = code == CLI_OK ? plan_write(&plan) : code;
    plan_free(&plan);
    changes_close(&changes);
    if (code == CLI_OK && cli->dry_run) {
        transients_report(&changes.transients);
        return cli_print_finish();
    }
    return code == CLI_OK ? changes_report(&changes) : code;
}

/* ---- One key ---- */

/* Beside 0 and the TIERKV_ codes: the key would come back without its end. */
#define WOULD_LAST 1

/* `stored` NULL: the key is absent. The value stays on the server. */
static int key_write(struct cli *cli, const struct tierkv_row *before, uint64_t revision,
                     const struct tierkv_row *stored, uint64_t *ret_revision)
{
    char query[128], condition[CLI_CONDITION_BYTES], *target = NULL;
    const size_t n = (size_t)snprintf(query, sizeof(query), "?from=%" PRIu64 "%s", revision,
                                      cli->dry_run ? "&dry_run" : "");
    const uint64_t left_ms = transient_left_ms(before);
    if (transient_kind(stored) != NULL) {
        snprintf(query + n, sizeof(query) - n, "&keep&flags=%" PRIu64, before->flags);
    } else if (cli->force) {
        snprintf(query + n, sizeof(query) - n, "&force");
    } else if (stored == NULL && transient_kind(before) != NULL) {
        if (before->lease != 0 || before->holder != 0 || left_ms == 0) {
            return WOULD_LAST;
        }
        snprintf(query + n, sizeof(query) - n, "&ttl=%" PRIu64 "ms", left_ms);
    }
    json_t *root = NULL;
    int status = call_target(cli->client, "/key/", before->key, before->key_len, query, &target);
    if (status == 0) {
        const struct call call = {
            .method = "PUT",
            .target = target,
            .header = cli_key_condition(stored != NULL ? stored->revision : 0, condition),
            .write = !cli->dry_run,
            .once = !cli->dry_run};
        status = call_write(cli->client, &call, &root);
    }
    if (status == 0) {
        *ret_revision = row_number(root, "revision");
    }
    json_decref(root);
    free(target);
    return status;
}

static int key_try(struct cli *cli, const struct tierkv_row *before, uint64_t revision,
                   uint64_t *ret_revision)
{
    struct tierkv_row *stored = NULL;
    int status =
        tierkv_get_row(cli->client, before->key, before->key_len, TIERKV_LEVEL_DEFAULT, 0, &stored);
    if (status == 0 || status == TIERKV_NOT_FOUND) {
        status = key_write(cli, before, revision, stored, ret_revision);
    }
    if (status == 0 && cli->dry_run && (stored == NULL || !row_equal(before, stored, true))) {
        input_difference_print(cli, stored, before);
    }
    tierkv_row_free(stored);
    return status;
}

static int key_rollback(struct cli *cli, const char *key, uint64_t revision)
{
    const uint64_t until_ms = cli_now_ms(CLOCK_MONOTONIC) + cli->timeout_ms;
    struct tierkv_row *before = NULL;
    uint64_t written = 0;
    int status =
        tierkv_get_row(cli->client, key, strlen(key), TIERKV_LEVEL_DEFAULT, revision, &before);
    if (status == TIERKV_NOT_FOUND) {
        call_fail(cli->client, status,
                  "the key did not exist at that revision: delete it to go back");
    }
    if (status != 0) {
        return cli_report(cli, status);
    }
    do {
        status = key_try(cli, before, revision, &written);
    } while (status == TIERKV_CHANGED && cli_now_ms(CLOCK_MONOTONIC) < until_ms);
    if (status == WOULD_LAST) {
        fprintf(
            stderr,
            "tierkv: the key had %s, and has ended. --force brings it back as a permanent key\n",
            transient_kind(before));
    }
    tierkv_row_free(before);
    if (status == 0 && cli->dry_run) {
        return cli_print_finish();
    }
    return status == 0            ? cli_print_revision(written, cli->json)
           : status == WOULD_LAST ? CLI_NO
                                  : cli_report(cli, status);
}

int cli_run_rollback(struct cli *cli, char **arguments, int n)
{
    uint64_t revision;
    (void)n;
    if (!cli_number_read(arguments[1], &revision)) {
        return cli_usage_error("rollback needs a revision, not ", arguments[1]);
    }
    if (cli->prefix && *arguments[0] == '\0' &&
        !cli->force) { /* It may be a variable that is not set */
        return cli_usage_error("rollback --prefix '' changes all keys, and needs --force", "");
    }
    return cli->prefix ? prefix_rollback(cli, arguments[0], revision)
                       : key_rollback(cli, arguments[0], revision);
}
