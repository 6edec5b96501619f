/* The *driver* runs a staged rollout. Each *step* gives the new values (the *candidate*) to more
 * hosts, which must stay healthy for the *bake time*. The other hosts use the real keys' values
 * (the *base*). At the end the driver *promotes* the candidate, by writing it to the real keys.
 *
 * The rollout's plan (stage.h) tells the hosts whether to use the candidate. Each round of the
 * driver's loop does the following:
 *
 * - Renew the plan's lease, and check that the plan exists and that nobody has changed the real
 *   keys.
 * - Fetch the hosts' reports, and decide whether the step has passed (step.c).
 * - Run the user's --gate command, periodically and at the end of each step.
 * - After a passed step, begin the next step, or promote the candidate.
 *
 * A failed check or a signal aborts the rollout. The driver then waits for the hosts to return to
 * the base. While the cluster is unavailable, the bake time and the step timeout are paused, but
 * the lease's TTL keeps running.
 */
#include "client/cli/rollout/driver.h"

#include "client/cli/delivery/supervisor.h"
#include "client/cli/options.h"
#include "client/cli/rollout/ending.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#define RENEW_MS        2000
#define LOOK_MS         200
#define GATE_MS         10000
#define RETURN_MS       10000 /* How long to wait for the hosts to return to the base after an abort */
#define RETURN_PAUSE_MS 400

/* Returned instead of an exit code while the rollout is still running. */
#define RUNNING (-1)

void driver_say(const struct driver *driver, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vfprintf(driver->out, format, arguments);
    va_end(arguments);
    fflush(driver->out);
}

static uint64_t now_ms(void)
{
    return cli_now_ms(CLOCK_MONOTONIC);
}

bool driver_gate_passes(struct driver *driver)
{
    const struct supervisor_hook gate = {.option = "--gate",
                                         .keeps_credentials = true,
                                         .command = driver->options->gate,
                                         .timeout_ms = GATE_MS,
                                         .limit = "10 s"};
    const bool passes = gate.command == NULL || supervisor_hook(&gate) == CLI_OK;
    driver->gated_ms = now_ms();
    return passes;
}

/* ---- Aborting the rollout, and waiting for the hosts to return to the old values ---- */

/* Returns why the host does not count as recovered after an abort, or NULL if it does. A host sends
 * its next watch request only after its --reload command has finished. So a host without a current
 * watch request may still be reloading. */
static const char *why_not_recovered(const struct fleet_host *host)
{
    if (host->failed > host->applied) {
        return host->failure;
    }
    if (host->has_left) {
        return "it has stopped";
    }
    if (fleet_host_is_silent(host)) {
        return "it is silent";
    }
    if (host->idle_ms >= LOOK_MS) {
        return "it is still reloading, or silent";
    }
    if (strcmp(host->health, "failing") == 0) {
        return "--health fails";
    }
    if (strcmp(host->health, "starting") == 0) {
        return "--health has not succeeded yet";
    }
    return NULL;
}

struct returns {
    size_t n, n_back, n_awaited;
};

/* Counts the hosts that the candidate may have changed, and how many of them have returned to the
 * base. For a restarted host, only its new process counts. If `prints` is set, names the hosts that
 * are not back. */
static struct returns returns_count(struct driver *driver, bool prints)
{
    struct returns returns = {0};
    for (size_t i = 0; i < driver->fleet.n; i++) {
        struct fleet_host *host = &driver->fleet.hosts[i];
        struct judge_host *judged = &host->notes.judged;
        const bool has_candidate = row_says(driver->stage.plan, "id", host->candidate);
        judged->is_chosen |= has_candidate || row_says(driver->stage.plan, "id", host->rejected);
        if (!judged->is_chosen || fleet_host_is_replaced(&driver->fleet, host) ||
            (judged->fault == JUDGE_NO_FAULT &&
             ((host->has_left && !judged->is_suspect) || judged->effect == JUDGE_EFFECT_NONE))) {
            continue;
        }
        const char *absence = why_not_recovered(host);
        absence = absence == NULL && has_candidate ? "it still has the change" : absence;
        returns.n++;
        returns.n_back += absence == NULL;
        returns.n_awaited += absence != NULL && !fleet_host_is_silent(host);
        if (prints && absence != NULL) {
            driver_say(driver, "not back: ");
            fleet_host_print(driver->out, host, absence);
        }
    }
    return returns;
}

/* Returns 0 if each key has changed since the start, and now has the candidate's value or is
 * deleted if the plan says so. Returns TIERKV_CHANGED if not. */
static int values_check(const struct driver *driver)
{
    const struct change_set *changes = driver->changes;
    struct tierkv_condition *conditions = calloc(2 * changes->n, sizeof(*conditions));
    if (conditions == NULL) {
        return TIERKV_NO_MEMORY;
    }
    for (size_t i = 0; i < changes->n; i++) {
        const struct tierkv_operation *operation = &changes->operations[i];
        conditions[2 * i] = conditions[2 * i + 1] = changes->conditions[i];
        conditions[2 * i].differs = 1;
        conditions[2 * i + 1].number = 0;
        if (operation->change == TIERKV_CHANGE_PUT) {
            conditions[2 * i + 1].field = TIERKV_FIELD_VALUE;
            conditions[2 * i + 1].value = operation->value;
            conditions[2 * i + 1].value_len = operation->value_len;
        }
    }
    const int status = call_txn(driver->cli->client, conditions, 2 * changes->n, NULL, 0, CALL_DRY,
                                &changes->changes->revision);
    free(conditions);
    return status;
}

static struct ending own_ending_find(const struct driver *driver)
{
    const struct tierkv_operation *change = &driver->changes->operations[0];
    return ending_find(driver->cli->client, driver->prefix, driver->stage.revision, change->key,
                       change->key_len);
}

/* Checks whether a rollout whose plan has vanished was promoted. If so, returns 0 and records the
 * revision. Returns TIERKV_CHANGED if it was aborted.
 *
 * The history decides, as it does for `tierkv rollout status`. The keys' values count only where
 * the history has no answer, because another client may have written them since the end.
 */
static int promotion_check(const struct driver *driver)
{
    const struct ending ending = own_ending_find(driver);
    if (ending.outcome == ENDING_UNKNOWN) {
        const int status = values_check(driver);
        if (status == 0) {
            fputs("tierkv: warning: the keys have the new values, but the history does not tell "
                  "whether the rollout was promoted or another client wrote them\n",
                  stderr);
        }
        return status;
    }
    if (ending.outcome == ENDING_ABORTED) {
        return TIERKV_CHANGED;
    }
    driver->changes->changes->revision = ending.revision;
    return 0;
}

static int return_await(struct driver *driver)
{
    const uint64_t until_ms = now_ms() + RETURN_MS;
    int status;
    /* Pause even before the first poll, because a host may be just about to apply the candidate. */
    do {
        call_sleep(driver->fleet.client, RETURN_PAUSE_MS);
        status = fleet_look_staged(&driver->fleet, driver->prefix);
    } while (status == 0 && returns_count(driver, false).n_awaited > 0 && now_ms() < until_ms);
    if (status == 0 && supervisor_end() < 0) {
        const struct returns returns = returns_count(driver, true);
        driver_say(driver, "aborted; %zu of %zu hosts are back; ", returns.n_back, returns.n);
    } else {
        driver_say(driver, "aborted; the hosts are returning; ");
    }
    driver_say(driver, "nothing was written to %s\n", driver->prefix);
    return CLI_NO;
}

/* Aborts the rollout, waits for the hosts to return, and returns the exit code. `cause` is NULL if
 * hosts have failed, and were already printed.
 *
 * Returns CLI_OK if the rollout turns out to be promoted already: by another client, or by a
 * request of this driver whose response was lost.
 */
static int abort_for(struct driver *driver, const char *cause)
{
    char copy[512];
    snprintf(copy, sizeof(copy), "%s", cause != NULL ? cause : driver->first_fault);
    if (cause == NULL && driver->n_failed > 1) {
        snprintf(copy, sizeof(copy), "%s (and %zu more)", driver->first_fault,
                 driver->n_failed - 1);
    }
    int status = stage_abort(driver->cli->client, driver->prefix, &driver->stage, copy);
    if (status == TIERKV_CHANGED && (status = promotion_check(driver)) == 0) {
        return CLI_OK;
    }
    if (cause != NULL) {
        driver_say(driver, "step %zu: ", driver->step + 1);
        /* Escape control characters, because the cause may contain another user's --note text. */
        cli_write_line(driver->out, copy, strlen(copy), SIZE_MAX);
        driver_say(driver, "\n");
    }
    if (status == 0 || status == TIERKV_CHANGED) {
        (void)tierkv_lease_end(driver->cli->client, driver->stage.lease);
        return return_await(driver);
    }
    if (driver->may_be_promoted) {
        return cli_fail(CLI_OUTCOME_UNKNOWN,
                        "the promotion may or may not have happened; see tierkv diff");
    }
    driver_say(driver, "aborted without the cluster; the hosts return within %d s\n",
               DRIVER_TTL_MS / 1000);
    return CLI_NO;
}

/* ---- Waiting for the hosts after a competing rollout has ended ---- */

static bool hosts_are_back(const struct fleet *fleet)
{
    for (size_t i = 0; i < fleet->n; i++) {
        const struct fleet_host *host = &fleet->hosts[i];
        if (!fleet_host_is_silent(host) &&
            (*host->candidate != '\0' || why_not_recovered(host) != NULL)) {
            return false;
        }
    }
    return true;
}

void driver_hosts_await(struct driver *driver)
{
    const uint64_t began_ms = now_ms();
    while (supervisor_end() < 0) {
        const uint64_t round_ms = now_ms();
        if (driver->stage.lease != 0) {
            const int status = tierkv_lease_renew(driver->cli->client, driver->stage.lease);
            if (status == TIERKV_NOT_FOUND) {
                return;
            }
            driver->renewed_ms = status == 0 ? round_ms : driver->renewed_ms;
        }
        supervisor_sleep(round_ms + RETURN_PAUSE_MS);
        /* A failed poll only prolongs the wait. */
        (void)fleet_look_staged(&driver->fleet, driver->prefix);
        const uint64_t waited_ms = now_ms() - began_ms;
        if (waited_ms >= driver->options->step_timeout_ms ||
            (driver_eligible_count(driver) > 0 &&
             (waited_ms >= RETURN_MS || hosts_are_back(&driver->fleet)))) {
            return;
        }
    }
}

/* ---- Running the steps ---- */

/* Renews the lease if that is due, checks the rollout's state in the cluster, and stores the plan
 * if it has changed. Takes the plan's revision from the cluster, because the response to its last
 * write may have been lost.
 *
 * Returns TIERKV_NOT_FOUND if the plan is gone, and TIERKV_CHANGED if another client has changed
 * one of the real keys.
 */
static int stage_check(struct driver *driver)
{
    struct tierkv_client *client = driver->cli->client;
    const uint64_t began_ms = now_ms();
    struct stage stored = {0};
    if (began_ms - driver->renewed_ms >= RENEW_MS &&
        tierkv_lease_renew(client, driver->stage.lease) == 0) {
        driver->renewed_ms = began_ms;
    }
    /* Check the keys before reading the plan. Otherwise a promotion by another client in between
     * would look like a direct change of the keys. */
    const int bases =
        call_txn(client, driver->changes->conditions, driver->changes->n, NULL, 0, CALL_DRY, NULL);
    if (bases != 0 && bases != TIERKV_CHANGED) {
        return bases;
    }
    int status = stage_read(client, driver->prefix, &stored);
    if (status != 0) {
        goto done;
    }
    status = stored.lease != driver->stage.lease ? TIERKV_NOT_FOUND : bases;
    if (status != 0) {
        goto done;
    }
    driver->stage.revision = stored.revision;
    if (!json_equal(stored.plan, driver->stage.plan)) {
        status = stage_update(client, driver->prefix, &driver->stage);
        if (status == TIERKV_CHANGED) {
            status = TIERKV_UNAVAILABLE;
        }
    }
done:
    stage_free(&stored);
    return status;
}

static void step_print(const struct driver *driver)
{
    const char *bake = cli_item(driver->cli, "bake");
    size_t n_unaffected = 0;
    for (size_t i = 0; i < driver->fleet.n; i++) {
        const struct judge_host *host = &driver->fleet.hosts[i].notes.judged;
        n_unaffected += !host->is_gone && host->effect == JUDGE_EFFECT_NONE;
    }
    if (n_unaffected > 0) {
        fprintf(stderr,
                "tierkv: warning: the change has left the output of %zu of these hosts as it was, "
                "so they have not tested it\n",
                n_unaffected);
    }
    if (driver->verdict == JUDGE_UNAFFECTED) {
        driver_say(driver,
                   "step %zu: not tested, since the change affects no host that takes part\n",
                   driver->step + 1);
    } else {
        driver_say(driver, "step %zu: %zu of %zu hosts healthy for %s%s\n", driver->step + 1,
                   driver->judge.step.n_witnesses, driver_eligible_count(driver),
                   bake != NULL ? bake : "1m",
                   bake != NULL && isdigit((unsigned char)bake[strlen(bake) - 1]) ? "s" : "");
    }
}

/* Warns about hosts that stopped while they had the candidate, without passing a last health check.
 * The driver cannot tell a normal shutdown from a stop that the change has caused, but the user
 * can. */
static void departures_print(const struct driver *driver)
{
    /* The last printed name. Processes of the same host are adjacent in the list. */
    const char *named = NULL;
    for (size_t i = 0; i < driver->fleet.n; i++) {
        const struct fleet_host *host = &driver->fleet.hosts[i];
        const struct judge_host *judged = &host->notes.judged;
        if (judged->is_gone && judged->is_suspect && judged->fault == JUDGE_NO_FAULT &&
            !fleet_host_is_replaced(&driver->fleet, host) &&
            (named == NULL || strcmp(named, host->name) != 0)) {
            named = host->name;
            fputs("tierkv: warning: ", stderr);
            fleet_host_print(stderr, host,
                             "it has stopped with the change, without a passed last check");
        }
    }
}

/* Begins the next step, or promotes the candidate after the last step. Returns RUNNING or an exit
 * code. If the promotion gets no response, a later round repeats it. */
static int step_end(struct driver *driver)
{
    if (!driver->may_be_promoted) {
        step_print(driver);
    }
    if (driver->step + 1 < driver->options->n_steps) {
        driver->step++;
        if (!driver_step_choose(driver)) {
            return abort_for(driver, "out of memory");
        }
        return RUNNING;
    }
    if (!driver->may_be_promoted) {
        departures_print(driver);
    }
    driver->may_be_promoted = true;
    const int status = stage_promote(driver->cli, driver->prefix, &driver->stage, driver->changes,
                                     &driver->changes->changes->revision);
    if (status == 0) {
        /* Revoke the rollout's lease. A failure is harmless, because the promotion has deleted all
         * keys of that lease. */
        (void)tierkv_lease_end(driver->cli->client, driver->stage.lease);
        return CLI_OK;
    }
    if (status == TIERKV_REFUSED) {
        return abort_for(driver, tierkv_client_error_text(driver->cli->client));
    }
    return RUNNING;
}

/* Runs one round, as described at the top of this file. Returns RUNNING or an exit code. */
static int round_run(struct driver *driver)
{
    const int status = stage_check(driver);
    if (status == TIERKV_NOT_FOUND) {
        const struct ending ending = own_ending_find(driver);
        return abort_for(driver, ending.outcome == ENDING_ABORTED && *ending.cause != '\0'
                                     ? ending.cause
                                     : "somebody has aborted the rollout, or its lease has ended");
    }
    if (status == TIERKV_CHANGED) {
        return abort_for(driver, "another client has changed one of the keys");
    }
    if (status == TIERKV_REFUSED) {
        return abort_for(driver, tierkv_client_error_text(driver->cli->client));
    }
    const bool is_served = status == 0 && fleet_look_staged(&driver->fleet, driver->prefix) == 0;
    const uint64_t ms = is_served && driver->looked_ms != 0 ? now_ms() - driver->looked_ms : 0;
    driver->looked_ms = is_served ? now_ms() : 0;
    if (is_served && !driver_hosts_judge(driver, ms)) {
        return abort_for(driver, "out of memory");
    }
    if (driver->verdict == JUDGE_FAILED) {
        return abort_for(driver, NULL);
    }
    if (driver->verdict == JUDGE_DESERTED) {
        return abort_for(driver, "too many hosts have stopped with the change, "
                                 "or no healthy host is left that uses one of its keys");
    }
    const bool has_passed = is_served && driver->verdict != JUDGE_WAIT,
               was_gated = driver->is_gated;
    driver->is_gated = has_passed && !was_gated;
    /* Hosts may fail while --gate runs. So a step ends only if the hosts pass once more, in the
     * round after the gate. */
    if (has_passed && (was_gated || driver->options->gate == NULL)) {
        return step_end(driver);
    }
    const bool is_gate_due = has_passed || now_ms() - driver->gated_ms >= GATE_MS;
    if (is_gate_due && !driver_gate_passes(driver)) {
        return abort_for(driver, "--gate has failed");
    }
    return RUNNING;
}

/* Aborts a rollout whose lease the driver could not renew in time. */
static int cut_off_abort(struct driver *driver)
{
    const struct tierkv_client *client = driver->cli->client;
    if (!session_was_refused(client)) {
        return abort_for(driver, "the cluster does not answer");
    }
    char cause[CALL_ERROR_TEXT_BYTES + 64];
    snprintf(cause, sizeof(cause), "the session has ended, and tierkv cannot sign in again: %s",
             tierkv_client_error_text(client));
    return abort_for(driver, cause);
}

int driver_steps_run(struct driver *driver)
{
    int code;
    while ((code = round_run(driver)) == RUNNING) {
        const bool is_cut_off = now_ms() - driver->renewed_ms >= DRIVER_TTL_MS;
        if (is_cut_off || supervisor_end() >= 0) {
            code =
                is_cut_off ? cut_off_abort(driver) : abort_for(driver, "a signal ends the rollout");
            break;
        }
        supervisor_sleep(now_ms() + LOOK_MS);
    }
    if (code == CLI_NO && driver->cli->json) {
        (void)cli_print_text("{\"aborted\":true}");
    }
    driver->changes->changes->total = code == CLI_OK ? driver->changes->n : 0;
    return code;
}
