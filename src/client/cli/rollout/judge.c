/* Chooses the hosts of each step, and judges their reports. See driver.h. No requests.
 *
 * Missing evidence never passes: a step bakes only while each of its hosts reports the candidate and is healthy. */
#include "base/number.h"
#include "client/cli/rollout/driver.h"
#include "client/library/row.h"

#include <stdlib.h>
#include <string.h>

bool driver_has_reached(const struct driver *driver, const struct fleet_host *host)
{
    return row_says(driver->stage.plan, "id", host->candidate);
}

bool driver_may_choose(const struct driver *driver, const struct fleet_host *host)
{
    return host->notes.is_followed || driver_has_reached(driver, host) ||
           row_says(driver->stage.plan, "id", host->rejected) ||
           (host->idle_ms < FLEET_FRESH_MS && strcmp(host->health, "failing") != 0);
}

size_t driver_eligible_count(const struct driver *driver)
{
    size_t n = 0;
    for (size_t i = 0; i < driver->fleet.n; i++) {
        n += driver_may_choose(driver, &driver->fleet.hosts[i]);
    }
    return n;
}

/* ---- Selection ---- */

static int ranks_compare(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* Also hosts that come later. From then on a host counts, even if no member lists it. */
static void hosts_follow(struct driver *driver)
{
    for (struct fleet_host *host = driver->fleet.hosts;
         host < driver->fleet.hosts + driver->fleet.n; host++) {
        if (!host->notes.is_followed && driver_may_choose(driver, host) &&
            stage_selects(driver->stage.plan, host->name)) {
            host->notes = (struct fleet_notes){.is_followed = true, .since_ms = driver->served_ms};
        }
    }
}

bool driver_step_choose(struct driver *driver)
{
    const struct rollout_share share = driver->options->steps[driver->step];
    json_t *plan = driver->stage.plan;
    char(*ranks)[STAGE_RANK_BYTES] = calloc(driver->fleet.n + 1, sizeof(*ranks));
    size_t n = 0;
    if (ranks == NULL) {
        return false;
    }
    for (size_t i = 0; i < driver->fleet.n; i++) {
        if (driver_may_choose(driver, &driver->fleet.hosts[i])) {
            stage_rank(row_text(plan, "id"), driver->fleet.hosts[i].name, ranks[n++]);
        }
    }
    qsort(ranks, n, sizeof(*ranks), ranks_compare);
    memset(ranks[n], 'f', STAGE_RANK_BYTES - 1); /* With hosts that come later */
    const size_t wanted = share.is_percent ? (n * share.number + 99) / 100 : share.number;
    const char *threshold =
        ranks[n == 0 || (share.is_percent && share.number == 100) ? n
                                                                  : number_least(wanted, n) - 1];
    const bool is_set =
        json_object_set_new(plan, "step", json_integer((json_int_t)driver->step + 1)) == 0 &&
        (strcmp(threshold, row_text(plan, "threshold")) <= 0 ||
         json_object_set_new(plan, "threshold", json_string(threshold)) == 0);
    free(ranks);
    driver->baked_ms = 0;
    hosts_follow(driver);
    return is_set;
}

/* ---- Judgement ---- */

/* Returns why the host has failed, or NULL. `ms` have passed since the last look. */
static const char *host_judge(const struct driver *driver, struct fleet_host *host, uint64_t ms)
{
    struct fleet_notes *notes = &host->notes;
    const bool is_listed = host->idle_ms != UINT64_MAX;
    /* The hosts of a member that hangs need some time to find another. */
    const uint64_t silence_ms = *driver->fleet.silent != '\0' ? DRIVER_TTL_MS : FLEET_SILENCE_MS;
    notes->silent_ms =
        is_listed ? number_least(host->idle_ms, notes->silent_ms + ms) : notes->silent_ms + ms;
    notes->has_applied |= driver_has_reached(driver, host);
    if (row_says(driver->stage.plan, "id", host->rejected)) {
        return "";
    }
    if (notes->silent_ms >= silence_ms &&
        (notes->has_applied || !is_listed || fleet_host_is_replaced(&driver->fleet, host))) {
        return fleet_host_is_replaced(&driver->fleet, host) ? "it has restarted"
               : is_listed                                  ? "it is silent"
                                                            : "it is silent, or has stopped";
    }
    notes->since_ms = notes->has_applied && driver_has_reached(driver, host) &&
                              strcmp(host->health, "starting") != 0
                          ? driver->served_ms
                          : notes->since_ms;
    if (driver->served_ms - notes->since_ms >= driver->options->step_timeout_ms) {
        return driver_has_reached(driver, host) ? "--health has not succeeded within --step-timeout"
               : *host->candidate != '\0'       ? "it has the candidate of another rollout"
                                          : "it has not applied the change within --step-timeout";
    }
    return NULL;
}

bool driver_hosts_judge(struct driver *driver, uint64_t ms, bool *ret_is_lost)
{
    const struct rollout_share tolerated = driver->options->tolerated;
    size_t n_chosen = 0, n_healthy = 0;
    driver->served_ms += ms;
    hosts_follow(driver);
    for (struct fleet_host *host = driver->fleet.hosts;
         host < driver->fleet.hosts + driver->fleet.n; host++) {
        struct fleet_notes *notes = &host->notes;
        if (notes->is_followed && notes->verdict == NULL &&
            (notes->verdict = host_judge(driver, host, ms)) != NULL &&
            ++driver->n_failed <= DRIVER_NAMED_MAX) {
            driver_say(driver, "step %zu: ", driver->step + 1);
            fleet_host_print(driver->out, host,
                             *notes->verdict != '\0' ? notes->verdict : host->failure);
        }
        n_chosen += notes->is_followed;
        n_healthy += notes->is_followed && notes->verdict == NULL &&
                     fleet_host_vouches(host, driver->stage.plan);
    }
    /* Tolerance must not let a step pass without any evidence. */
    *ret_is_lost = driver->n_failed > (tolerated.is_percent ? n_chosen * tolerated.number / 100
                                                            : tolerated.number) ||
                   driver->n_failed == n_chosen;
    if (*ret_is_lost || n_healthy + driver->n_failed < n_chosen) {
        return false;
    }
    const bool has_passed = driver->baked_ms >= driver->options->bake_ms;
    driver->baked_ms += ms;
    return has_passed;
}

size_t driver_chosen_count(const struct driver *driver, bool with_replaced)
{
    size_t n = 0;
    for (size_t i = 0; i < driver->fleet.n; i++) {
        n += driver->fleet.hosts[i].notes.is_followed &&
             (with_replaced || !fleet_host_is_replaced(&driver->fleet, &driver->fleet.hosts[i]));
    }
    return n;
}
