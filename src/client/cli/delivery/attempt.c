/* Runs the steps 2 to 4 of a round (delivery.c): prepares and checks the output, writes the cache and the
 * stamp, switches, and reloads. After a failed reload, reload_undo() decides which files stay. */
#include "client/cli/delivery/attempt.h"

#include "base/number.h"
#include "client/cli/delivery/hook.h"
#include "client/cli/delivery/supervisor.h"
#include "client/cli/options.h"
#include "client/cli/overlays/warning.h"
#include "client/library/call.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define RESTART_MS       5000 /* How long a killed application gets to return with the old files */
#define RESTART_PAUSE_MS 1000

static bool has_reload(const struct delivery *delivery)
{
    return cli_delivery_options.reload != NULL || delivery->reload_url != NULL;
}

/* Records a failure of the output in the host's status report, and returns `code` unchanged. The
 * report gets only a general message, because the details may quote a value. */
static int record_output_failure(struct delivery *delivery, int code)
{
    if (code != CLI_OK) {
        host_status_fail(&delivery->host_status, delivery->revision_tried, "%s; see the host's log",
                         delivery->output->path == NULL ? "the command cannot get these keys"
                         : code == CLI_NO               ? "the keys do not fit the output"
                                                        : "the output cannot be written");
    }
    return code;
}

/* Runs --check on the prepared output, and returns as hook_call() does. */
static int check_run(const struct delivery_output *output, struct hook_failure *ret_failure)
{
    /* --check gets an absolute path, because some programs, such as nginx, do not resolve a
     * relative path from the working directory. */
    char path[PATH_MAX];
    const bool has_path = output->path != NULL && realpath(output->candidate, path) != NULL;
    const struct supervisor_hook check = {.option = "--check",
                                          .command = cli_delivery_options.check_command,
                                          .candidate = has_path ? path : output->candidate,
                                          .variables = output->variables,
                                          .timeout_ms = output->command_timeout_ms,
                                          .limit = "--command-timeout"};
    const int verdict = hook_call(&check, ret_failure);
    if (verdict == CLI_NO && output->check_advice != NULL) {
        fputs(output->check_advice, stderr);
    }
    if (verdict == CLI_OK && has_path && strstr(check.command, "TIERKV_CANDIDATE") == NULL) {
        warning_print_once("--check does not name $TIERKV_CANDIDATE. Unless its program reads that "
                           "variable, it tests the old state");
    }
    return verdict;
}

/* Prepares the new output without switching to it, and runs --check if it differs from the present
 * output. */
static int candidate_make(struct delivery *delivery, const struct snapshot *snapshot,
                          bool *ret_differs)
{
    struct delivery_output *output = delivery->output;
    delivery->is_rejected = false;
    if (!empty_prefixes_admit(&delivery->empty_prefixes, snapshot)) {
        host_status_fail(&delivery->host_status, delivery->revision_tried,
                         "a prefix has no keys; the host's log says which, and what to do");
        return CLI_NO;
    }
    const int code =
        record_output_failure(delivery, output->prepare(output, snapshot, ret_differs));
    if (code != CLI_OK || !*ret_differs) {
        return code;
    }
    if (delivery->revision_tried == delivery->revision_deadly &&
        output->sum == delivery->ledger.blamed_sum && !delivery->has_candidate) {
        return CLI_NO;
    }
    if (cli_delivery_options.check_command == NULL) {
        return CLI_OK;
    }
    struct hook_failure failure;
    const int verdict = check_run(output, &failure);
    if (verdict != CLI_OK) {
        host_status_fail(&delivery->host_status, delivery->revision_tried, "%s", failure.message);
    }
    delivery->is_rejected = verdict != CLI_OK;
    return verdict;
}

/* Whether an application that does not listen at --reload-url may still be starting. A sidecar
 * starts first, so that holds for the output of its first delivery. For a change, it holds only
 * within the time of --health-start. */
static bool may_be_starting(const struct delivery *delivery)
{
    if (!delivery->cli->follow || delivery->has_reached_application) {
        return false;
    }
    return canary_is_starting(&delivery->canary) ||
           (!delivery->has_changed && strcmp(delivery->host_status.health, "passing") != 0);
}

static int reload_call(const struct delivery *delivery, struct hook_failure *ret_failure)
{
    const struct supervisor_hook reload = {.option = "--reload",
                                           .command = cli_delivery_options.reload,
                                           .url = delivery->reload_url,
                                           .is_post = true,
                                           .is_quiet = delivery->awaits_application,
                                           .timeout_ms = delivery->output->command_timeout_ms,
                                           .limit = "--command-timeout"};
    return hook_call(&reload, ret_failure);
}

static int reload_run(struct delivery *delivery, struct hook_failure *ret_failure)
{
    if (!delivery->ledger.owes_reload || !has_reload(delivery)) {
        return CLI_OK;
    }
    const bool was_quiet = delivery->awaits_application;
    delivery->ledger.owes_reload = reload_call(delivery, ret_failure) != CLI_OK;
    delivery->has_reached_application |= !ret_failure->is_unreached;
    delivery->awaits_application = may_be_starting(delivery);
    if (!delivery->ledger.owes_reload) {
        return record_output_failure(delivery, ledger_save(&delivery->ledger));
    }
    if (!delivery->awaits_application) {
        host_status_fail(&delivery->host_status, delivery->revision_tried, "%s",
                         ret_failure->message);
    }
    if (delivery->awaits_application && !was_quiet) {
        fputs("tierkv: waiting for the application to start\n", stderr);
    } else if (!delivery->awaits_application && was_quiet) {
        hook_failure_print(ret_failure);
    }
    return CLI_FAILED;
}

/* Repeats a failed --reload until it passes, for at most the time of a restart. */
static bool restart_await(const struct delivery *delivery)
{
    const uint64_t until_ms = cli_now_ms(CLOCK_MONOTONIC) + RESTART_MS;
    struct hook_failure failure;
    do {
        call_sleep(delivery->cli->client, RESTART_PAUSE_MS);
        if (supervisor_end() < 0 && reload_call(delivery, &failure) == CLI_OK) {
            return true;
        }
    } while (supervisor_end() < 0 && cli_now_ms(CLOCK_MONOTONIC) < until_ms);
    return false;
}

/* Decides which files stay after the reload of a change has failed, and returns true for the old
 * ones. They stay if they make a difference to the reload:
 *
 *   with the old files, it    so the application           the files that stay
 *   passes                    has refused the change       old
 *   fails in another way      was killed by the change     old
 *   fails in the same way     was down before the change   new
 *
 * A reload may fail alike whether it kills the application or finds none. So an application that
 * `was_running` at its last reload gets time to return with the old files. A change that `is_blamed`
 * already is not excused by an application that is down now.
 */
static bool reload_undo(struct delivery *delivery, const struct hook_failure *with_new,
                        bool was_running, bool is_blamed)
{
    struct delivery_output *output = delivery->output;
    struct ledger *ledger = &delivery->ledger;
    /* A request that found no application cannot have harmed one. */
    if (output->swap == NULL || (with_new->is_unreached && !is_blamed) || !output->swap(output)) {
        return false;
    }
    if (supervisor_end() < 0) {
        fputs("tierkv: reloading the old files\n", stderr);
        struct hook_failure with_old;
        ledger->owes_reload = reload_call(delivery, &with_old) != CLI_OK;
        is_blamed |= supervisor_end() < 0 && strcmp(with_old.message, with_new->message) != 0;
    }
    if (!is_blamed && was_running && restart_await(delivery)) {
        ledger->owes_reload = false;
    } else if (!is_blamed && supervisor_end() < 0 && output->swap(output)) {
        fprintf(stderr, "tierkv: the reload fails with the old files too, so %s keeps the change\n",
                output->path);
        return false;
    }
    ledger->blamed_sum = is_blamed ? output->sum : 0;
    delivery->revision_deadly = ledger->owes_reload ? delivery->revision_tried : 0;
    delivery->is_put_back = true;
    ledger_put_back(ledger);
    fprintf(stderr, "tierkv: revision %" PRIu64 " is not delivered; %s is put back\n",
            delivery->revision_tried, output->path);
    return true;
}

/* Returns the revision that the host's status report names for this delivery. Normally that is the
 * revision of the last change below the host's prefixes.
 *
 * If that change was already delivered, this attempt has another cause: something on the host, or a
 * deletion that no watch has seen. The result is then the snapshot's revision. But a retry of a
 * failed attempt keeps that attempt's revision, so that the failure is not attributed to an
 * unrelated write.
 */
static uint64_t revision_to_report(const struct delivery *delivery, const struct snapshot *snapshot)
{
    const struct host_status *host_status = &delivery->host_status;
    uint64_t newest = 0;
    for (size_t i = 0; i < delivery->prefixes.n; i++) {
        if (delivery->n_watch_threads == 0 &&
            snapshot->layers[i].n < delivery->empty_prefixes.n_keys[i]) {
            /* Keys were deleted, and the remaining keys do not tell at which revision. */
            return snapshot->position.revision;
        }
        const uint64_t seen =
            i < delivery->n_watch_threads ? watch_thread_change(delivery->watch_threads[i]) : 0;
        newest = seen <= snapshot->position.revision ? number_max(newest, seen) : newest;
        for (size_t k = 0; k < snapshot->layers[i].n; k++) {
            newest = number_max(newest, snapshot->layers[i].list[k].revision);
        }
    }
    return newest > host_status->applied                ? newest
           : host_status->failed > host_status->applied ? host_status->failed
                                                        : snapshot->position.revision;
}

static int output_switch(struct delivery *delivery, bool differs, bool is_candidate)
{
    if (is_candidate) {
        supervisor_trial_set(true);
    }
    int code = CLI_OK;
    if (differs) {
        code = record_output_failure(delivery, delivery->output->commit(delivery->output));
    }
    if (differs && delivery->ledger.stamp >= 0) {
        stamp_share(delivery->ledger.stamp, delivery->output->path);
    }
    delivery->has_candidate = code == CLI_OK ? is_candidate : delivery->has_candidate;
    supervisor_trial_set(delivery->has_candidate);
    if (code == CLI_OK && !is_candidate) {
        canary_delivered(&delivery->canary, false, differs);
    }
    return code;
}

/* Prepares and checks the output, writes the cache and the stamp, and switches to the new output.
 * Sets *ret_differs if the output has changed. */
static int output_update(struct delivery *delivery, struct snapshot *snapshot, bool is_candidate,
                         bool *ret_differs)
{
    const struct delivery_output *output = delivery->output;
    bool differs = false;
    int code = candidate_make(delivery, snapshot, &differs);
    if (code != CLI_OK) {
        return code;
    }
    /* A rollout's candidate must never come back, so the files from before it stay remembered. */
    if ((differs || is_candidate) && !delivery->has_candidate && has_reload(delivery) &&
        output->keep != NULL) {
        ledger_keep(&delivery->ledger);
    }
    if (differs && !is_candidate) {
        delivery->ledger.blamed_sum = 0;
    }
    /* Decide whether the snapshot may be cached. With --signal, a running command is not restarted,
     * and keeps its old environment. It never runs with a later snapshot, so that snapshot is not
     * cached if a trial (--min-uptime) is required. */
    const bool may_cache = (delivery->revision_read != 0 || snapshot->is_stale) && !is_candidate &&
                           (cli_delivery_options.signal == NULL || !output->has_state ||
                            delivery->cache.trial_ms == 0);
    if (may_cache) {
        cache_prepare(&delivery->cache, snapshot, differs);
    }
    if (!is_candidate) {
        empty_prefixes_count(&delivery->empty_prefixes, snapshot);
    }
    delivery->ledger.position = snapshot->position;
    const bool is_first_start = output->path == NULL && !output->has_state;
    delivery->ledger.owes_reload |= differs && !is_first_start && has_reload(delivery);
    delivery->has_changed |= differs && delivery->n_watch_threads > 0;
    code = record_output_failure(delivery, ledger_save(&delivery->ledger));
    if (code != CLI_OK) {
        return code;
    }
    code = output_switch(delivery, differs, is_candidate);
    if (code != CLI_OK) {
        return code;
    }
    if (!is_candidate) {
        canary_base_keep(&delivery->canary, CANARY_BASE_CHECKED, snapshot);
    }
    if (may_cache) {
        cache_trial_begin(&delivery->cache, snapshot, differs);
    }
    *ret_differs = differs;
    return CLI_OK;
}

int attempt_deliver(struct delivery *delivery, struct snapshot *snapshot, bool is_candidate)
{
    const struct cli *cli = delivery->cli;
    struct delivery_output *output = delivery->output;
    const bool was_running = delivery->host_status.applied != 0 && !delivery->ledger.owes_reload &&
                             !delivery->has_candidate;
    const uint32_t blamed_sum = delivery->ledger.blamed_sum;
    bool differs = false;
    delivery->is_put_back = false;
    delivery->revision_tried =
        is_candidate ? delivery->canary.offered.revision : revision_to_report(delivery, snapshot);
    int code = output_update(delivery, snapshot, is_candidate, &differs);
    if (code != CLI_OK) {
        delivery->awaits_application = false;
        fprintf(stderr, "tierkv: %srevision %" PRIu64 " is not delivered%s\n",
                is_candidate ? "the candidate of " : "", delivery->revision_tried,
                output->has_state ? "; the old state stays" : "");
        goto done;
    }
    output->has_state = true;
    struct hook_failure failure = {0};
    code = reload_run(delivery, &failure);
    if (delivery->ledger.owes_reload && differs && !is_candidate && has_reload(delivery) &&
        reload_undo(delivery, &failure, was_running,
                    blamed_sum != 0 && blamed_sum == output->sum)) {
        goto done;
    }
    if (differs && output->path != NULL) {
        cli_print_revision(snapshot->position.revision, cli->json);
    }
    if (code != CLI_OK) {
        goto done;
    }
    if (is_candidate) {
        canary_delivered(&delivery->canary, true, differs);
    }
    if (differs || delivery->revision_used == 0) {
        delivery->revision_used = delivery->revision_tried;
    }
    host_status_apply(&delivery->host_status, snapshot->position.revision);
done:
    output->clean(output);
    return code;
}
