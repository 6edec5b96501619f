/* Implements `tierkv rollout status`, `promote` and `abort`.
 *
 * stage.h defines a rollout's plan, candidates, hosts and promotion.
 *
 * These commands work on the stored plan, so they need no running driver (driver.h). A running
 * driver notices their effect.
 */
#include "base/number.h"
#include "client/cli/identity.h"
#include "client/cli/options.h"
#include "client/cli/rollout/ending.h"
#include "client/cli/rollout/fleet.h"
#include "client/cli/rows.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* The rollout's driver is reported as silent if it has not renewed the rollout's lease for this
 * long. The time allows for the user's --gate check, which may block the driver for 10 s. */
#define DRIVER_SILENCE_MS 15000
#define LOOK_MS           200

struct outlook {
    uint64_t left_s; /* Seconds until the rollout's lease expires */
    /* False if the lease could not be read, as for a user with only the right to read keys. */
    bool is_left_known;
    bool is_overtaken;
};

/* Reads the time left on the rollout's lease, and checks whether another client has changed one of
 * its keys (`is_overtaken`). Neither is essential, so failures are ignored. */
static struct outlook outlook_of(struct cli *cli, const char *prefix, const struct stage *stage)
{
    struct change_set changes = {.copies_values = true};
    struct outlook outlook = {0};
    char *text = NULL;
    json_t *lease = NULL;
    if (tierkv_lease_get(cli->client, stage->lease, &text) == 0) {
        lease = row_json_load(text, strlen(text));
    }
    outlook.left_s = (uint64_t)json_number_value(json_object_get(lease, "left"));
    outlook.is_left_known = lease != NULL || tierkv_client_status(cli->client) == 404;
    outlook.is_overtaken = stage_changes(cli, prefix, stage, &changes) == 0 &&
                           call_txn(cli->client, changes.conditions, changes.n, NULL, 0, CALL_DRY,
                                    NULL) == TIERKV_CHANGED;
    change_set_free(&changes);
    json_decref(lease);
    free(text);
    return outlook;
}

static const char *state_of(const struct fleet_host *host, const json_t *plan)
{
    if (row_says(plan, "id", host->rejected)) {
        return "failed";
    }
    if (row_says(plan, "id", host->candidate)) {
        return "candidate";
    }
    return stage_selects(plan, host->name) ? "waiting" : "base";
}

static bool is_behind(const struct fleet_host *host)
{
    return host->failed > host->applied;
}

static bool is_troubled(const struct fleet_host *host)
{
    return is_behind(host) || strcmp(host->health, "failing") == 0;
}

static void status_print(const char *prefix, const json_t *plan, const struct fleet *fleet,
                         struct outlook outlook)
{
    const json_t *steps = json_object_get(plan, "steps"),
                 *changes = json_object_get(plan, "changes");
    size_t n_base = 0;
    cli_print_line(prefix, strlen(prefix), SIZE_MAX);
    printf(steps != NULL ? ": step %" PRIu64 " of %zu" : ": held", row_number(plan, "step"),
           json_array_size(steps));
    printf(", %zu key%s", json_array_size(changes), json_array_size(changes) == 1 ? "" : "s");
    for (const char *const *name = (const char *const[]){"by", "note", NULL}; *name != NULL;
         name++) {
        if (json_object_get(plan, *name) != NULL) {
            printf(", %s %s", *name, cli_line_of(row_text(plan, *name)).text);
        }
    }
    if (outlook.is_left_known) {
        printf("; it ends in %" PRIu64 " s%s", outlook.left_s,
               steps == NULL ? ""
               : outlook.left_s * 1000 + DRIVER_SILENCE_MS < row_number(plan, "ttl_ms")
                   ? ", since its driver is silent"
                   : " if its driver dies");
    }
    putchar('\n');
    if (outlook.is_overtaken) {
        puts("another client has changed one of its keys, so it cannot be promoted: abort it");
    }
    for (const struct fleet_host *host = fleet->hosts; host < fleet->hosts + fleet->n; host++) {
        const bool has_candidate = row_says(plan, "id", host->candidate);
        const char *state = state_of(host, plan),
                   *detail = strcmp(state, "failed") == 0 || is_behind(host) ? host->failure
                             : !has_candidate && *host->candidate != '\0'
                                 ? "it has the candidate of another rollout"
                                 : host->health;
        char text[256];
        snprintf(text, sizeof(text), "%s%s%s%s%s%s", state, *detail != '\0' ? ", " : "", detail,
                 has_candidate && host->failed_checks > 0 ? ", --health has failed with it" : "",
                 host->has_left               ? ", stopped since"
                 : fleet_host_is_silent(host) ? ", silent"
                                              : "",
                 has_candidate && host->is_unaffected ? ", but its output has not changed" : "");
        if (strcmp(state, "base") == 0 && !is_troubled(host) &&
            (!fleet_host_is_silent(host) || fleet_host_is_replaced(fleet, host))) {
            n_base++;
        } else {
            fleet_host_print(stdout, host, text);
        }
    }
    printf("%zu other host%s the base\n", n_base, n_base == 1 ? " has" : "s have");
}

static int status_json_print(json_t *plan, const struct fleet *fleet, struct outlook outlook)
{
    json_t *hosts = json_array();
    for (const struct fleet_host *host = fleet->hosts; host < fleet->hosts + fleet->n; host++) {
        const bool has_failure = row_says(plan, "id", host->rejected) || is_behind(host) ||
                                 fleet_host_has_url_failure(host);
        json_array_append_new(hosts, json_pack("{ss ss ss* ss* sb}", "host", host->name, "state",
                                               state_of(host, plan), "health",
                                               *host->health != '\0' ? host->health : NULL,
                                               "failure", has_failure ? host->failure : NULL,
                                               "silent", fleet_host_is_silent(host)));
    }
    json_t *left_s = json_null();
    if (outlook.is_left_known) {
        left_s = json_integer((json_int_t)outlook.left_s);
    }
    return cli_print_json_new(json_pack("{sO so sb so}", "plan", plan, "left_s", left_s,
                                        "overtaken", outlook.is_overtaken, "hosts", hosts));
}

/* Fetches the reports of the hosts that follow the prefix. Drops the hosts that have stopped,
 * unless they rejected this rollout's candidate: such a failure still counts. */
static int hosts_look(struct fleet *fleet, const char *prefix, const json_t *plan)
{
    fleet->lists_left = true;
    const int status = fleet_look_staged(fleet, prefix);
    size_t n = 0;
    for (size_t i = 0; i < fleet->n; i++) {
        if (!fleet->hosts[i].has_left || row_says(plan, "id", fleet->hosts[i].rejected)) {
            fleet->hosts[n++] = fleet->hosts[i];
        }
    }
    fleet->n = n;
    return status;
}

static int status_run(struct cli *cli, const char *prefix, const struct stage *stage)
{
    struct fleet fleet = {.client = cli->client};
    const int status = hosts_look(&fleet, prefix, stage->plan);
    if (*fleet.silent != '\0') {
        fprintf(stderr, "tierkv: warning: %s does not answer, so hosts may be missing\n",
                fleet.silent);
    }
    int code;
    if (status != 0) {
        code = cli_report(cli, status);
    } else if (cli->json) {
        code = status_json_print(stage->plan, &fleet, outlook_of(cli, prefix, stage));
    } else {
        status_print(prefix, stage->plan, &fleet, outlook_of(cli, prefix, stage));
        code = cli_print_finish();
    }
    fleet_free(&fleet);
    return code;
}

/* Returns a host that blocks the promotion, or NULL. A host that has rejected the candidate is
 * preferred. Otherwise it is a selected host that has not confirmed that it is healthy with the
 * candidate. */
static const struct fleet_host *find_blocking_host(const struct fleet *fleet, const json_t *plan)
{
    const struct fleet_host *found = NULL;
    for (const struct fleet_host *host = fleet->hosts; host < fleet->hosts + fleet->n; host++) {
        if (row_says(plan, "id", host->rejected)) {
            return host;
        }
        const bool has_abstained =
            !row_says(plan, "id", host->candidate) &&
            (fleet_host_is_silent(host) || strcmp(host->health, "failing") == 0);
        if (stage_selects(plan, host->name) && !has_abstained && !fleet_host_vouches(host, plan) &&
            !fleet_host_is_replaced(fleet, host)) {
            found = host;
        }
    }
    return found;
}

static size_t count_confirming_hosts(const struct fleet *fleet, const json_t *plan)
{
    size_t n = 0;
    for (size_t i = 0; i < fleet->n; i++) {
        n += fleet_host_vouches(&fleet->hosts[i], plan);
    }
    return n;
}

/* Waits up to FLEET_SILENCE_MS for the selected hosts to confirm that they are healthy with the
 * candidate, since a report may be on its way. Returns CLI_NO if a host has failed. As in an
 * automatic rollout, a missing confirmation also yields CLI_NO. */
static int evidence_await(struct cli *cli, const char *prefix, const json_t *plan)
{
    const uint64_t until_ms = cli_now_ms(CLOCK_MONOTONIC) + FLEET_SILENCE_MS;
    const size_t n_needed = json_object_get(plan, "steps") != NULL
                                ? 1
                                : number_max(json_array_size(json_object_get(plan, "hosts")), 1);
    struct fleet fleet = {.client = cli->client};
    int code = -1;
    while (code < 0) {
        const int status = hosts_look(&fleet, prefix, plan);
        const struct fleet_host *blocker = find_blocking_host(&fleet, plan);
        const bool has_failed = blocker != NULL && row_says(plan, "id", blocker->rejected);
        if (status != 0) {
            code = cli_report(cli, status);
        } else if (blocker == NULL && count_confirming_hosts(&fleet, plan) >= n_needed) {
            code = CLI_OK;
        } else if (has_failed || cli_now_ms(CLOCK_MONOTONIC) >= until_ms) {
            fprintf(stderr, "tierkv: not promoted without --force: %s",
                    has_failed        ? "the change has failed on "
                    : blocker != NULL ? ""
                                      : "a chosen host is gone or unhealthy\n");
            if (blocker != NULL) {
                fleet_host_print(stderr, blocker,
                                 has_failed ? blocker->failure
                                            : "it is not healthy with the change");
            }
            code = CLI_NO;
        } else {
            call_sleep(cli->client, LOOK_MS);
        }
    }
    if (code == CLI_OK && fleet_is_untried(&fleet, plan)) {
        code = cli_fail(CLI_NO, "not promoted without --force: a changed key affects other hosts, "
                                "but none of the chosen ones");
    }
    fleet_free(&fleet);
    return code;
}

static int promote_run(struct cli *cli, const char *prefix, const struct stage *stage)
{
    static struct changes changes;
    struct change_set change_set = {.changes = &changes, .copies_values = true};
    if (row_number(stage->plan, "format") != STAGE_FORMAT) {
        return cli_fail(CLI_FAILED, "this tierkv does not know the format of that rollout");
    }
    if (!cli->force && !outlook_of(cli, prefix, stage).is_overtaken) {
        const int code = evidence_await(cli, prefix, stage->plan);
        if (code != CLI_OK) {
            return code;
        }
    }
    identity_remarks_set(cli->client, row_text(stage->plan, "by"), row_text(stage->plan, "note"));
    identity_remarks_set(cli->client, cli_item(cli, "by"), cli_item(cli, "note"));
    int status = stage_changes(cli, prefix, stage, &change_set);
    if (status == 0) {
        status = stage_promote(cli, prefix, stage, &change_set, &changes.revision);
    }
    changes.cli = cli;
    changes.total = change_set.n;
    change_set_free(&change_set);
    if (status == TIERKV_CHANGED) {
        return cli_fail(CLI_NO, "not promoted: a key has been changed since the start, or the "
                                "rollout has moved on. See tierkv rollout status");
    }
    if (status != 0) {
        return cli_report(cli, status);
    }
    /* Revoke the rollout's lease. A failure is harmless, because the promotion has deleted all keys
     * of that lease. */
    (void)tierkv_lease_end(cli->client, stage->lease);
    return changes_report(&changes);
}

static int abort_run(struct cli *cli, const char *prefix, const struct stage *stage)
{
    const char *note = cli_item(cli, "note");
    char cause[2 * CALL_NOTE_BYTES_MAX];
    snprintf(cause, sizeof(cause), "somebody ran tierkv rollout abort%s%s",
             note != NULL ? ": " : "", note != NULL ? note : "");
    const int status = stage_abort(cli->client, prefix, stage, cause);
    if (status == TIERKV_CHANGED) {
        return cli_fail(CLI_NO, "the rollout has ended meanwhile, and may have been promoted");
    }
    if (status != 0) {
        return cli_report(cli, status);
    }
    return cli_print_text(cli->json ? "{\"aborted\":true}" : "aborted");
}

/* Reports that the prefix has no rollout, and names a parent or child prefix that has one. A
 * rollout is stored under the prefix that its hosts follow, which may differ from the import's
 * --into.
 *
 * To find a plan, it lists STAGE_FOLDER. A plan's key ends with a separator such as a slash, and
 * sorts before the keys of its candidate values.
 */
static void report_no_rollout(struct cli *cli, const char *prefix)
{
    const size_t skip = strlen(STAGE_FOLDER);
    const struct tierkv_row *row = NULL;
    struct rows rows;
    rows_open(&rows, cli, STAGE_FOLDER, skip, 0);
    rows.silent = true;
    rows.options.keys_only = 1;
    fprintf(stderr, "tierkv: %s has no rollout", *prefix != '\0' ? prefix : "''");
    while (rows_next(&rows, &row) == CLI_OK && row != NULL) {
        if (row->key_len > skip && ispunct((unsigned char)row->key[row->key_len - 1]) &&
            memcmp(row->key + skip, prefix, number_min(row->key_len - skip, strlen(prefix))) == 0) {
            fprintf(stderr, ", but %s has one",
                    cli_line(row->key + skip, row->key_len - skip, SIZE_MAX).text);
            break;
        }
    }
    fputc('\n', stderr);
    rows_close(&rows);
}

/* Prints how the prefix's last rollout ended, and which hosts are failing now. Neither is
 * essential, so failures are ignored. */
static void report_last_rollout(struct cli *cli, const char *prefix)
{
    const struct ending ending = ending_read(cli->client, prefix);
    struct fleet fleet = {.client = cli->client};
    if (ending.outcome != ENDING_UNKNOWN) {
        char text[sizeof(ending) + 128];
        snprintf(
            text, sizeof(text), "tierkv: the last one was %s (revision %" PRIu64 "%s%s%s%s)%s%s",
            ending.outcome == ENDING_PROMOTED ? "promoted" : "aborted", ending.revision,
            *ending.time != '\0' ? ", " : "", ending.time, *ending.user != '\0' ? ", user " : "",
            ending.user, *ending.cause != '\0' ? ": " : "", ending.cause);
        fprintf(stderr, "%s\n", cli_line_of(text).text);
    }
    (void)fleet_look_staged(&fleet, prefix);
    for (size_t i = 0; i < fleet.n; i++) {
        const struct fleet_host *host = &fleet.hosts[i];
        if (is_troubled(host) && !fleet_host_is_replaced(&fleet, host)) {
            fputs("tierkv: ", stderr);
            fleet_host_print(stderr, host, is_behind(host) ? host->failure : "--health fails");
        }
    }
    fleet_free(&fleet);
}

/* Reads the plan's key directly, and returns TIERKV_REFUSED if the user may not read it, or else 0.
 * A request that lists the rollout's keys cannot reveal a missing right: if the user may read some
 * of them, the server silently omits the others. */
static int plan_right_check(struct cli *cli, const char *prefix)
{
    char *key = stage_key(prefix);
    if (key == NULL) {
        return 0;
    }
    void *value = NULL;
    size_t value_len;
    uint64_t revision;
    const int status = tierkv_get(cli->client, key, strlen(key), TIERKV_LEVEL_DEFAULT, &value,
                                  &value_len, &revision);
    free(value);
    free(key);
    return status == TIERKV_REFUSED ? status : 0;
}

int cli_run_rollout(struct cli *cli, char **arguments, int)
{
    int (*run)(struct cli *, const char *, const struct stage *);
    struct stage stage = {0};
    if (strcmp(arguments[0], "status") == 0) {
        run = status_run;
    } else if (strcmp(arguments[0], "promote") == 0) {
        run = promote_run;
    } else if (strcmp(arguments[0], "abort") == 0) {
        run = abort_run;
    } else {
        return cli_usage_error("rollout takes status, promote or abort, not ", arguments[0]);
    }
    char *prefix = cli_folder(arguments[1]);
    if (prefix == NULL) {
        return cli_no_memory();
    }
    int status = stage_read(cli->client, prefix, &stage);
    if (status == 0 && stage.plan == NULL) {
        status = plan_right_check(cli, prefix);
    }
    int code;
    if (status != 0) {
        code = cli_report(cli, status);
    } else if (stage.plan == NULL) {
        report_no_rollout(cli, prefix);
        report_last_rollout(cli, prefix);
        code = CLI_NO;
    } else {
        code = run(cli, prefix, &stage);
    }
    if (code == CLI_REFUSED && tierkv_client_status(cli->client) == 403 &&
        !session_was_refused(cli->client)) {
        fprintf(stderr, "tierkv: " STAGE_RIGHTS "%s and on %s%s\n", prefix, prefix,
                run == status_run ? "; its status needs only read on both" : "");
    }
    stage_free(&stage);
    free(prefix);
    return code;
}
