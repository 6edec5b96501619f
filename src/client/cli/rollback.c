/* tierkv rollback: gives one key, or all keys with a prefix, the values of an earlier revision.
 * Each write has the condition that its key is unchanged since it was read. So a key that gets a
 * lease or a lock meanwhile is not overwritten unseen. */
#include "client/cli/change_set.h"
#include "client/cli/dry_run.h"
#include "client/cli/options.h"
#include "client/cli/prefix.h"
#include "client/cli/revision_diff.h"
#include "client/cli/rollout/rivals.h"
#include "client/cli/rows.h"
#include "client/cli/rules/rulebook.h"

#include "client/library/call.h"

#include <string.h>

static struct tierkv_row permanent_of(const struct tierkv_row *row)
{
    struct tierkv_row permanent = *row;
    permanent.lease = permanent.holder = permanent.expires_ms = 0;
    return permanent;
}

/* ---- Rolling back a prefix ---- */

static bool is_restored(const struct cli *cli, const struct tierkv_row *before,
                        const struct tierkv_row *stored)
{
    return stored != NULL && row_equal(before, stored, true) &&
           !transient_loses_ttl(cli, before, stored);
}

/* Callback of revision_diff_compare() for one changed key. Adds to the change set the operation
 * that restores the old version `before`. Adds nothing if the key needs no change, or is skipped
 * because of a lease, a lock or a TTL. */
static int difference_undo(void *context, const struct tierkv_row *before,
                           const struct tierkv_row *after)
{
    struct change_set *change_set = context;
    struct cli *cli = change_set->changes->cli;
    const struct tierkv_row *stored = after->deleted ? NULL : after;
    struct tierkv_row unmarked, permanent;
    struct tierkv_operation operation;
    if (before != NULL && !is_restored(cli, before, stored)) {
        unmarked = rulebook_unmarked(cli, before);
        before = &unmarked;
    }
    if (before != NULL && is_restored(cli, before, stored)) {
        return CLI_OK;
    }
    if (before != NULL && cli->include_transient) {
        permanent = permanent_of(before);
        before = &permanent;
    }
    if (!transients_operation(cli, &change_set->changes->transients, before, stored, &operation)) {
        return CLI_OK;
    }
    if (cli->dry_run) {
        change_set_change_print(cli, stored, before, &operation);
    }
    return change_set_add(change_set, operation, stored != NULL ? stored->revision : 0);
}

static int prefix_rollback(struct cli *cli, const char *prefix, uint64_t revision)
{
    static struct changes changes;
    changes = (struct changes){.cli = cli};
    struct change_set change_set = {.changes = &changes, .in_steps = true, .copies_values = true};
    const struct revision_diff_range range = {.prefix = prefix, .revision = revision};
    struct rivals rivals = {.cli = cli, .scope.prefix = prefix};
    int code = rivals_read(&rivals);
    if (code != CLI_OK) {
        goto done;
    }
    code = revision_diff_compare(cli, &range, difference_undo, &change_set);
    if (code != CLI_OK) {
        goto done;
    }
    code = rivals_overrule(&rivals, &change_set);
done:
    rivals_free(&rivals);
    change_set_free(&change_set);
    changes_close(&changes);
    if (code != CLI_OK) {
        return code;
    }
    if (cli->dry_run) {
        transients_report(&changes.transients);
        return cli_print_finish();
    }
    return changes_report(&changes);
}

/* ---- Rolling back one key ---- */

/* Writes the old version `before`, provided that the key is still `stored` (NULL: absent), and
 * prints the result. Returns an exit code, or a negative TIERKV_ code that was not reported yet. */
static int key_write(struct cli *cli, const struct tierkv_row *before,
                     const struct tierkv_row *stored)
{
    static struct changes changes;
    changes = (struct changes){.cli = cli};
    const bool has_ended = stored == NULL && transient_cannot_return(before);
    const bool is_forced = cli->include_transient || (stored == NULL && cli->force);
    if (has_ended && !is_forced) {
        fprintf(
            stderr,
            "tierkv: the key had %s, and has ended. --force brings it back as a permanent key\n",
            transient_kind(before));
        return CLI_NO;
    }
    const struct tierkv_row wanted = is_forced ? permanent_of(before) : *before;
    struct tierkv_operation put = transients_put(cli, &changes.transients, &wanted, stored);
    const uint64_t present = stored != NULL ? stored->revision : 0;
    const unsigned options =
        (changes.transients.n_kept > 0 ? CALL_KEEPS : 0) | (cli->dry_run ? CALL_DRY : 0);
    const int status = changes_put_alone(cli->client, &put, &present, options, &changes.revision);
    if (status != 0 && !dry_run_lacks_right(cli)) {
        return status;
    }
    int code = CLI_OK;
    if (status != 0) {
        code = dry_run_send_alone(
            &(struct change_set){.changes = &changes, .operations = &put, .n = 1});
    }
    if (!cli->dry_run) {
        return cli_print_revision(changes.revision, cli->json);
    }
    change_set_change_print(cli, stored != NULL && stored->value != NULL ? stored : NULL, before,
                            &put);
    if (code != CLI_OK) {
        return code;
    }
    return cli_print_finish();
}

/* Rolls back a key whose current value is damaged and cannot be read. A list without values
 * provides the metadata that key_write() needs. */
static int write_damaged_key(struct cli *cli, const struct tierkv_row *before)
{
    const struct tierkv_list_options options = {
        .prefix = before->key, .prefix_len = before->key_len, .limit = 1, .keys_only = 1};
    struct tierkv_rows *rows = NULL;
    int status = tierkv_list(cli->client, &options, &rows);
    if (status == 0) {
        const bool exists = rows->n > 0 && row_compare(rows->rows, before) == 0;
        status = key_write(cli, before, exists ? rows->rows : NULL);
    }
    tierkv_rows_free(rows);
    return status;
}

static int key_try(struct cli *cli, const struct tierkv_row *before)
{
    struct tierkv_row *stored = NULL;
    int status =
        tierkv_get_row(cli->client, before->key, before->key_len, TIERKV_LEVEL_DEFAULT, 0, &stored);
    if (status == 0 || status == TIERKV_NOT_FOUND) {
        status = key_write(cli, before, stored);
    } else if (strcmp(tierkv_client_error_code(cli->client), "corrupt") == 0) {
        status = write_damaged_key(cli, before);
    }
    tierkv_row_free(stored);
    return status;
}

static int key_rollback(struct cli *cli, const char *key, uint64_t revision)
{
    const uint64_t until_ms = cli_now_ms(CLOCK_MONOTONIC) + cli->timeout_ms;
    struct tierkv_row *before = NULL;
    int status =
        tierkv_get_row(cli->client, key, strlen(key), TIERKV_LEVEL_DEFAULT, revision, &before);
    if (status == TIERKV_NOT_FOUND) {
        call_fail(cli->client, status,
                  "the key did not exist at that revision: delete it to go back");
    }
    if (status != 0) {
        return cli_report(cli, status);
    }
    const struct tierkv_row wanted = rulebook_unmarked(cli, before);
    do {
        status = key_try(cli, &wanted);
    } while (status == TIERKV_CHANGED && cli_now_ms(CLOCK_MONOTONIC) < until_ms);
    tierkv_row_free(before);
    if (status < 0) {
        return cli_report(cli, status);
    }
    return status;
}

int cli_run_rollback(struct cli *cli, char **arguments, int n)
{
    uint64_t revision;
    (void)n;
    if (!cli_number_read(arguments[1], &revision)) {
        return cli_usage_error("rollback needs a revision, not ", arguments[1]);
    }
    if (cli->prefix && *arguments[0] == '\0' && !cli->force) {
        /* An empty prefix may come from an unset shell variable. */
        return cli_usage_error("rollback --prefix '' changes all keys, and needs --force", "");
    }
    int code = cli->prefix ? prefix_check(cli, arguments[0]) : CLI_OK;
    if (code != CLI_OK) {
        return code;
    }
    do {
        if (cli->prefix) {
            code = prefix_rollback(cli, arguments[0], revision);
        } else {
            code = key_rollback(cli, arguments[0], revision);
        }
    } while (code == RIVALS_AGAIN);
    return code;
}
