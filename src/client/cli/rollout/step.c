/* Connects a running rollout (driver.h) with the *judge* (judge.c), which chooses the hosts that
 * get the new values and decides whether a step has passed. Passes the hosts' status reports to the
 * judge, and prints the hosts' faults. Writes the chosen hosts into the plan (stage.h), but only in
 * memory. Sends no requests. */
#include "base/number.h"
#include "client/cli/rollout/driver.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define RANK_DIGITS 16

static enum judge_health health_named(const char *name)
{
    if (strcmp(name, "passing") == 0) {
        return JUDGE_PASSING;
    }
    if (strcmp(name, "failing") == 0) {
        return JUDGE_FAILING;
    }
    return JUDGE_STARTING;
}

/* Converts the status of a host into the judge's input for the rollout with this plan. */
static struct judge_report report_of(const struct fleet_host *host, const json_t *plan)
{
    char rank[STAGE_RANK_BYTES];
    stage_rank(row_text(plan, "id"), host->name, rank);
    rank[RANK_DIGITS] = '\0';
    const bool has_previewed = row_says(plan, "id", host->previewed),
               has_candidate = row_says(plan, "id", host->candidate);
    uint64_t failed_checks = has_previewed ? host->failed_checks : 0;
    /* If a chosen host failed to restore the old values when it exited, count that as a failed
     * health check. */
    if ((has_candidate || host->notes.judged.is_chosen) && host->has_left &&
        host->failed > host->applied) {
        failed_checks = number_max(failed_checks, host->notes.judged.failed_checks + 1);
    }
    /* A host of `tierkv exec` that has exited counts as unchecked. Its child command ends first, so
     * there is no last health check, and an earlier check does not tell why the host stopped. */
    const bool is_unchecked = *host->health == '\0' || (host->has_left && host->is_exec);
    return (struct judge_report){.rank = strtoull(rank, NULL, 16),
                                 .idle_ms = host->idle_ms,
                                 .away_ms = host->away_ms,
                                 .hidden = has_previewed ? host->hidden : 0,
                                 .health =
                                     is_unchecked ? JUDGE_UNCHECKED : health_named(host->health),
                                 .has_candidate = has_candidate,
                                 .has_rejected = row_says(plan, "id", host->rejected),
                                 .is_busy = !has_candidate && *host->candidate != '\0',
                                 .has_left = host->has_left,
                                 .is_unaffected = host->is_unaffected,
                                 .has_previewed = has_previewed,
                                 .failed_checks = failed_checks,
                                 .healthy_ms = host->healthy_ms};
}

bool driver_may_choose(const struct driver *driver, const struct fleet_host *host)
{
    const struct judge_report report = report_of(host, driver->stage.plan);
    return host->has_left ? host->notes.judged.is_witness
                          : host->notes.judged.is_chosen || judge_may_choose(&report);
}

size_t driver_eligible_count(const struct driver *driver)
{
    size_t n = 0;
    for (size_t i = 0; i < driver->fleet.n; i++) {
        n += driver_may_choose(driver, &driver->fleet.hosts[i]);
    }
    return n;
}

static const char *lateness_text(const struct fleet_host *host)
{
    const struct judge_report *report = &host->notes.judged.report;
    if (host->is_outdated) {
        return FLEET_OUTDATED;
    }
    if (report->has_candidate) {
        return "--health has not succeeded within --step-timeout";
    }
    if (report->is_busy) {
        return "it has the candidate of another rollout";
    }
    if (report->health == JUDGE_FAILING || fleet_host_has_url_failure(host)) {
        return "--health fails, and it has not applied the change within --step-timeout";
    }
    return "it has not applied the change within --step-timeout";
}

static const char *fault_text(const struct driver *driver, const struct fleet_host *host)
{
    switch (host->notes.judged.fault) {
    case JUDGE_REJECTED:
        return host->failure;
    case JUDGE_FLAPPING:
        return "--health keeps failing, for longer than --step-timeout";
    case JUDGE_STOPPED_UNHEALTHY:
        return "it has stopped while it was unhealthy";
    case JUDGE_LATE:
        return lateness_text(host);
    default:
        return fleet_host_is_replaced(&driver->fleet, host) ? "it has restarted"
               : host->idle_ms != UINT64_MAX                ? "it is silent"
                                                            : "it is silent, or has stopped";
    }
}

/* Prints each failed host once, up to DRIVER_NAMED_MAX hosts. Keeps the first fault as the cause
 * for an abort. */
static void faults_print(struct driver *driver)
{
    for (size_t i = 0; i < driver->fleet.n; i++) {
        struct fleet_host *host = &driver->fleet.hosts[i];
        const struct judge_host *judged = &host->notes.judged;
        const bool has_deserted = driver->verdict == JUDGE_DESERTED && judged->is_gone &&
                                  judged->is_chosen && judged->effect != JUDGE_EFFECT_NONE;
        if (host->notes.is_named || (judged->fault == JUDGE_NO_FAULT && !has_deserted)) {
            continue;
        }
        host->notes.is_named = true;
        if (driver->n_failed++ == 0) {
            fleet_host_describe(host, fault_text(driver, host), driver->first_fault,
                                sizeof(driver->first_fault));
        }
        if (driver->n_failed <= DRIVER_NAMED_MAX) {
            fprintf(driver->out, "step %zu: ", driver->step + 1);
            fleet_host_print(driver->out, host, fault_text(driver, host));
        }
    }
    fflush(driver->out);
}

static int ranks_compare(const void *a, const void *b)
{
    const struct judge_host *const *first = a, *const *second = b;
    return ((*first)->report.rank > (*second)->report.rank) -
           ((*first)->report.rank < (*second)->report.rank);
}

/* Adds the hosts that the judge has picked by name to the plan. When a step passes, also updates
 * the plan's flag "untested", which says that no host has tested the change. If the flag changes,
 * the verdict becomes JUDGE_WAIT for one round, so that the plan is stored before the step ends.
 * Returns false if out of memory. */
static bool plan_annotate(struct driver *driver)
{
    json_t *plan = driver->stage.plan;
    for (size_t i = 0; i < driver->fleet.n; i++) {
        const struct fleet_host *host = &driver->fleet.hosts[i];
        if (!host->notes.judged.is_picked || stage_selects(plan, host->name)) {
            continue;
        }
        if (json_object_get(plan, "hosts") == NULL &&
            json_object_set_new(plan, "hosts", json_array()) != 0) {
            return false;
        }
        if (json_array_append_new(json_object_get(plan, "hosts"), json_string(host->name)) != 0) {
            return false;
        }
    }
    const bool is_untested = !driver->judge.had_witness;
    if ((driver->verdict == JUDGE_PASSED || driver->verdict == JUDGE_UNAFFECTED) &&
        is_untested != json_is_true(json_object_get(plan, "untested"))) {
        driver->verdict = JUDGE_WAIT;
        return json_object_set_new(plan, "untested", json_boolean(is_untested)) == 0;
    }
    return true;
}

/* Runs the judge on the latest reports, sets driver->verdict, and updates the plan in memory.
 * Returns false if out of memory. */
static bool look_run(struct driver *driver, uint64_t ms, bool begins_step)
{
    const size_t n = driver->fleet.n;
    json_t *plan = driver->stage.plan;
    struct judge_host **hosts = calloc(n + 1, sizeof(struct judge_host *));
    if (hosts == NULL) {
        return false;
    }
    for (size_t i = 0; i < n; i++) {
        struct fleet_host *host = &driver->fleet.hosts[i];
        host->notes.is_followed = true;
        hosts[i] = &host->notes.judged;
        hosts[i]->report = report_of(host, plan);
        hosts[i]->report.is_replaced = fleet_host_is_replaced(&driver->fleet, host);
    }
    qsort(hosts, n, sizeof(struct judge_host *), ranks_compare);
    if (begins_step) {
        judge_step_begin(&driver->judge, driver->options->steps[driver->step], hosts, n);
    }
    driver->verdict = judge_look(&driver->judge, hosts, n, ms, *driver->fleet.silent != '\0');
    free(hosts);
    faults_print(driver);

    char threshold[STAGE_RANK_BYTES] = "";
    snprintf(threshold, sizeof(threshold), "%016" PRIx64, driver->judge.threshold);
    memset(threshold + RANK_DIGITS, 'f', sizeof(threshold) - RANK_DIGITS - 1);
    return json_object_set_new(plan, "step", json_integer((json_int_t)driver->step + 1)) == 0 &&
           json_object_set_new(plan, "threshold", json_string(threshold)) == 0 &&
           plan_annotate(driver);
}

bool driver_step_choose(struct driver *driver)
{
    const struct rollout_options *options = driver->options;
    driver->fleet.lists_left = true;
    driver->judge.bake_ms = options->bake_ms;
    driver->judge.timeout_ms = options->step_timeout_ms;
    driver->judge.tolerated = options->tolerated;
    return look_run(driver, 0, true);
}

bool driver_hosts_judge(struct driver *driver, uint64_t ms)
{
    return look_run(driver, ms, false);
}
