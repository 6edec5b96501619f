/* Parses the options of a rollout, and chooses how a change is written: at once, at once with
 * --wait (wait.c), or in stages (start.c). */
#include "client/cli/rollout/rollout.h"

#include "base/key.h"
#include "client/cli/options.h"
#include "client/cli/process/plain_command.h"
#include "client/library/call.h"

#include <stdlib.h>
#include <string.h>

#define BAKE_MS         60000
#define STEP_TIMEOUT_MS 120000
#define HOLD_MS         3600000
#define HOLD_MS_MIN     5000

bool rollout_is_asked(const struct cli *cli)
{
    return cli->wait || cli_item(cli, "rollout") != NULL || cli_item(cli, "hosts") != NULL;
}

/* Parses a number or percentage of hosts, such as "3" or "10%". Returns the rest of `text`, or NULL
 * if `text` does not begin with a valid one. */
static const char *share_read(const char *text, struct judge_share *ret_share)
{
    text += strspn(text, " ");
    const size_t n = strspn(text, "0123456789");
    *ret_share = (struct judge_share){strtoull(text, NULL, 10), text[n] == '%'};
    text += n + ret_share->is_percent;
    return n > 0 && n < 10 && (!ret_share->is_percent || ret_share->number <= 100)
               ? text + strspn(text, " ")
               : NULL;
}

/* Parses the steps of --rollout, such as "1,10%,100%". The numbers must increase, and so must the
 * percentages. Returns false if the list is invalid. */
static bool steps_read(const char *text, struct rollout_options *options)
{
    uint64_t last[2] = {0};
    for (;; text++) {
        struct judge_share step;
        if (options->n_steps == ROLLOUT_STEPS_MAX || (text = share_read(text, &step)) == NULL ||
            step.number <= last[step.is_percent] || last[true] == 100) {
            return false;
        }
        last[step.is_percent] = step.number;
        options->steps[options->n_steps++] = step;
        if (*text != ',') {
            return *text == '\0';
        }
    }
}

static bool time_read(const struct cli *cli, const char *name, uint64_t most_ms, uint64_t *ms)
{
    const char *text = cli_item(cli, name);
    if (text != NULL && strcmp(name, "bake") == 0 &&
        (strcmp(text, "0") == 0 || strcmp(text, "0s") == 0)) {
        *ms = 0;
    } else if (text != NULL && !cli_time_read(text, most_ms, ms)) {
        fprintf(stderr,
                "tierkv: --%s must be a time such as 30s or 5m, at most %s, not %s; see tierkv "
                "--help\n",
                name, most_ms == CLI_DAY_MS ? "a day" : "a year", text);
        return false;
    }
    return true;
}

int rollout_command_check(const struct cli *cli, const char *option)
{
    const char *command = cli_item(cli, option);
    if (command != NULL && command[strspn(command, " \t\n")] == '\0') {
        return cli_fail(CLI_USAGE, "--%s needs a command; see tierkv --help", option);
    }
    return CLI_OK;
}

int rollout_options_read(const struct cli *cli, struct rollout_options *ret_options)
{
    struct rollout_options options = {.steps_text = cli_item(cli, "rollout"),
                                      .hosts = cli_item(cli, "hosts"),
                                      .gate = cli_item(cli, "gate"),
                                      .bake_ms = BAKE_MS,
                                      .step_timeout_ms = STEP_TIMEOUT_MS,
                                      .hold_ms = HOLD_MS};
    const char *tolerate = cli_item(cli, "tolerate"), *rest = "";
    if (tolerate != NULL) {
        rest = share_read(tolerate, &options.tolerated);
    }
    const bool has_steps = options.steps_text != NULL, has_hosts = options.hosts != NULL;
    if (has_steps + has_hosts + cli->wait > 1) {
        return cli_usage_error("give only one of --rollout, --hosts and --wait", "");
    }
    if ((has_steps || has_hosts) &&
        (cli_import_options.in_steps || cli->ttl_ms != 0 || cli_key_options.lease != 0)) {
        return cli_usage_error("a rollout writes permanent keys in one transaction: it takes no "
                               "--in-steps, --ttl or --lease",
                               "");
    }
    if (has_steps && !steps_read(options.steps_text, &options)) {
        return cli_usage_error(
            "--rollout takes up to 32 growing numbers or shares of hosts, such as 1,10%,100%, not ",
            options.steps_text);
    }
    if (rest == NULL || *rest != '\0') {
        return cli_usage_error(
            "--tolerate takes a number or a share of hosts, such as 2 or 5%, not ", tolerate);
    }
    if (rollout_command_check(cli, "gate") != CLI_OK ||
        plain_command_check("--gate", options.gate) != CLI_OK ||
        !time_read(cli, "bake", CLI_DAY_MS, &options.bake_ms) ||
        !time_read(cli, "step-timeout", CLI_DAY_MS, &options.step_timeout_ms) ||
        !time_read(cli, "hold", CLI_YEAR_MS, &options.hold_ms)) {
        return CLI_USAGE;
    }
    if (options.hold_ms < HOLD_MS_MIN) {
        return cli_usage_error("--hold must be at least 5s", "");
    }
    *ret_options = options;
    return CLI_OK;
}

int rollout_outset_read(struct rollout_outset *outset)
{
    struct cli *cli = outset->rivals.cli;
    const int code = rivals_read(&outset->rivals);
    if (code != CLI_OK || !rollout_is_asked(cli) || cli->wait) {
        return code;
    }
    return rival_scope_digest(cli, &outset->rivals.scope, &outset->digest);
}

/* Shortens the string at `context` to the prefix that it shares with the part's keys. If it is
 * NULL, it begins as a copy of the first key. */
static int common_narrow(void *context, const struct change_set *part)
{
    char **common = context;
    for (size_t i = 0; i < part->n; i++) {
        const struct tierkv_operation *change = &part->operations[i];
        if (*common == NULL && (*common = strdup(change->key)) == NULL) {
            return cli_no_memory();
        }
        const size_t n = key_shared(*common, change->key, strnlen(*common, change->key_len));
        (*common)[n] = '\0';
    }
    return CLI_OK;
}

int rollout_write(const struct change_set *change_set, struct rollout_outset *outset,
                  const char *into)
{
    struct cli *cli = change_set->changes->cli;
    struct rollout_options options;
    if (!rollout_is_asked(cli)) {
        return rivals_overrule(&outset->rivals, change_set);
    }
    int code = rollout_options_read(cli, &options);
    if (code != CLI_OK) {
        return code;
    }
    options.outset = outset;
    char *common = NULL;
    code = change_set_each(change_set, CHANGE_SET_LOOK, 0, common_narrow, &common);
    if (code != CLI_OK) {
        free(common);
        return code;
    }
    if (common == NULL && (common = strdup(into != NULL ? into : "")) == NULL) {
        return cli_no_memory();
    }
    if (cli->wait) {
        code = rollout_wait(change_set, &options, common);
    } else if (change_set->n > 0) {
        code = rollout_drive(change_set, &options, into, common);
    } else {
        code = rivals_overrule(&outset->rivals, change_set);
    }
    free(common);
    return code;
}

int rollout_report(const struct changes *changes)
{
    const bool is_held =
        changes->total == 0 && changes->revision != 0 && cli_item(changes->cli, "hosts") != NULL;
    if (!is_held) {
        return changes_report(changes);
    }
    if (changes->cli->json) {
        return cli_print_text("{\"held\":true}");
    }
    return cli_print_finish();
}

int rollout_put(struct cli *cli, struct tierkv_operation operation, const uint64_t *present)
{
    static struct changes changes;
    struct change_set change_set = {.changes = &changes};
    struct tierkv_row *row = NULL;
    changes.cli = cli;
    const int status = tierkv_get_row(cli->client, operation.key, operation.key_len,
                                      TIERKV_LEVEL_CONSISTENT, 0, &row);
    if (status != 0 && status != TIERKV_NOT_FOUND) {
        return cli_report(cli, status);
    }
    const uint64_t stored = row != NULL ? row->revision : 0;
    int code = change_set_add(&change_set, operation, present != NULL ? *present : stored);
    if (code != CLI_OK) {
        goto done;
    }
    if (present != NULL && *present != stored) {
        code =
            cli_report(cli, call_fail(cli->client, TIERKV_CHANGED, "the key has another revision"));
        goto done;
    }
    /* Note if the key has a TTL, lease or lock, so that start.c refuses the rollout. */
    changes.transients.n_kept = !cli->wait && transient_kind(row) != NULL;
    /* A put need not look for conflicting rollouts. It always writes its key, and any rollout of
     * that key then aborts by itself. */
    struct rollout_outset outset = {.rivals = {.cli = cli, .are_ignored = true}};
    code = rollout_write(&change_set, &outset, NULL);
    rivals_free(&outset.rivals);
done:
    tierkv_row_free(row);
    change_set_free(&change_set);
    if (code != CLI_OK) {
        return code;
    }
    if (changes.total == 0) {
        return rollout_report(&changes);
    }
    return cli_print_revision(changes.revision, cli->json);
}
