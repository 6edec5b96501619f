/* Checks a change set with dry runs, before anything is written.
 *
 * - Each transaction of the change set, called a step, is sent to the server as a dry run.
 * - The server names only one bad value of a transaction. So a refused step is halved recursively
 *   until each bad value is sent alone.
 * - A step that the server finds too slow to check is halved too, and so are all later steps.
 * - The server checks quotas against the current usage, which is right only for the first step. So
 *   it then gets the sizes of all steps, and adds them up (server_check.h).
 * - Any other refusal ends the check.
 *
 * For a user who may only read, the server assumes the right to write.
 */
#include "client/cli/changes/dry_run.h"

#include "base/progress.h"
#include "client/cli/rules/rulebook.h"
#include "client/cli/rules/server_check.h"
#include "client/library/call.h"

#include <string.h>

/* The check stops after this many refused values. */
#define REFUSED_MAX 1000
/* Ends the visits of a change set's parts, but is no failure. */
#define ENOUGH (-1)

struct dry_run {
    const struct change_set *whole;
    const struct change_set *change_set; /* The part of `whole` that is being sent */
    struct cli *cli;
    size_t n_refused;
    bool is_one_step; /* One transaction takes the whole change set */
    /* The server refused a part of the change set for exceeding a quota. That is not final, because
     * other changes of the change set may free enough room. */
    bool lacks_room;
};

bool dry_run_assume_write(struct changes *changes)
{
    const struct cli *cli = changes->cli;
    if (changes->assumes_write || !cli->dry_run || cli->need_write ||
        strcmp(cli->client->code, "forbidden") != 0) {
        return false;
    }
    fprintf(stderr, "tierkv: warning: the dry run assumes the right to write: %s\n",
            tierkv_client_error_text(cli->client));
    changes->assumes_write = true;
    return true;
}

static void size_tell(const struct tierkv_operation *put)
{
    fprintf(stderr, "tierkv: the value of %s has %zu bytes\n",
            cli_line(put->key, put->key_len, SIZE_MAX).text, put->value_len);
}

/* Makes a dry run of `n` operations from the index `first`, and bisects them to find each refused
 * value. Refused values are printed and counted, but the result is still CLI_OK. Other failures
 * return their exit code. */
static int part_try(struct dry_run *dry_run, size_t first, size_t n)
{
    struct cli *cli = dry_run->cli;
    const struct tierkv_operation *operations = &dry_run->change_set->operations[first];
    if (dry_run->n_refused >= REFUSED_MAX) {
        return CLI_OK;
    }
    struct step step = change_set_step(dry_run->change_set, first, first + n, 0);
    step.options |= CALL_DRY;
    const int status = step_send(cli->client, &step);
    if (status == 0) {
        return CLI_OK;
    }
    if (dry_run_assume_write(dry_run->change_set->changes)) {
        return part_try(dry_run, first, n);
    }
    if (status == TIERKV_REFUSED && strcmp(cli->client->code, "quota_exceeded") == 0 &&
        (dry_run->change_set->n_before + first > 0 ||
         n < change_set_step_end(dry_run->change_set, 0) ||
         (n < change_set_size(dry_run->whole) && change_set_has_deletes(dry_run->whole)))) {
        dry_run->lacks_room = true;
        return CLI_OK;
    }
    const bool breaks_rule = strcmp(cli->client->code, "rule_violated") == 0;
    const bool is_too_large = tierkv_client_status(cli->client) == 413 &&
                              (n == 1 || strcmp(cli->client->code, "value_too_large") == 0);
    const bool is_too_slow = changes_step_halve(dry_run->change_set->changes, status, n);
    if (!is_too_slow && (status != TIERKV_REFUSED || (!breaks_rule && !is_too_large))) {
        return changes_fail(cli, status, operations, n);
    }
    if (n > 1) {
        const int code = part_try(dry_run, first, n / 2);
        if (code != CLI_OK) {
            return code;
        }
        return part_try(dry_run, first + n / 2, n - n / 2);
    }
    if (is_too_large) {
        size_tell(operations);
    }
    dry_run->n_refused++;
    dry_run->change_set->changes->breaks_rule |= breaks_rule;
    (void)cli_report(cli, status);
    return CLI_OK;
}

static int refusals_report(const struct change_set *change_set, size_t n_refused)
{
    return cli_fail(CLI_REFUSED, "nothing was written: %s%zu of %zu changes %s refused",
                    n_refused == REFUSED_MAX ? "at least " : "", n_refused,
                    change_set_size(change_set), n_refused == 1 ? "is" : "are");
}

static int sizes_add(void *context, const struct change_set *part)
{
    struct server_check_quotas *check = context;
    for (size_t i = 0; i < part->n; i++) {
        server_check_quotas_add(part->changes->cli, check, &part->operations[i]);
    }
    server_check_quotas_step(part->changes->cli, check);
    return check->code;
}

/* Checks that no step would exceed a quota, and sets changes->deletes_first if the steps need that order.
 * `lacks_room` decides if the server cannot add them up. */
static int quotas_check(const struct change_set *change_set, bool lacks_room)
{
    struct changes *changes = change_set->changes;
    const json_t *rules = rulebook_read(changes->cli);
    struct server_check_quotas check = {.is_unchecked = rules == NULL};
    int code = CLI_OK;
    if (rulebook_has_quotas(rules)) {
        code = change_set_each(change_set, CHANGE_SET_LOOK, 0, sizes_add, &check);
    }
    if (code == CLI_OK) {
        code = server_check_quotas_finish(changes->cli, &check);
    }
    if (code == CLI_OK && lacks_room && check.is_unchecked) {
        code = cli_fail(CLI_REFUSED, "one of the steps alone exceeds the quota of a rule");
    }
    changes->deletes_first = code == CLI_OK && check.deletes_first;
    if (changes->deletes_first) {
        fputs("tierkv: note: a quota is short of room, so the deletes come first\n", stderr);
    }
    server_check_quotas_clear(&check);
    return code;
}

static int steps_try(void *context, const struct change_set *part)
{
    struct dry_run *dry_run = context;
    dry_run->change_set = part;
    for (size_t first = 0, end; first < part->n; first = end) {
        end = change_set_step_end(part, first);
        if (!part->is_part) {
            progress_show(end, part->n, "server check: key %zu of %zu", end, part->n);
        }
        dry_run->is_one_step = end - first == change_set_size(dry_run->whole);
        const int code = part_try(dry_run, first, end - first);
        if (code != CLI_OK) {
            return code;
        }
        if (dry_run->n_refused >= REFUSED_MAX) {
            return ENOUGH;
        }
    }
    return CLI_OK;
}

int dry_run_send(const struct change_set *change_set)
{
    struct dry_run dry_run = {.whole = change_set, .cli = change_set->changes->cli};
    /* An earlier check may have set this. */
    change_set->changes->deletes_first = false;
    int code = change_set_each(change_set, CHANGE_SET_REHEARSE, 0, steps_try, &dry_run);
    if (code == ENOUGH) {
        code = CLI_OK;
    }
    progress_clear();
    if (dry_run.n_refused > 0) {
        return refusals_report(change_set, dry_run.n_refused);
    }
    if (code == CLI_REFUSED && !dry_run.is_one_step &&
        strcmp(dry_run.cli->client->code, "quota_exceeded") == 0) {
        /* The server has named only the need of the first step. */
        (void)quotas_check(change_set, false);
    }
    if (code == CLI_OK && change_set_size(change_set) > 0 &&
        (!dry_run.is_one_step || change_set_step_end(change_set, 0) < change_set->n)) {
        code = quotas_check(change_set, dry_run.lacks_room);
    }
    if (code != CLI_OK) {
        fputs("tierkv: nothing was written\n", stderr);
    }
    return code;
}
