/* Decides whether a step of a rollout has passed. A step gives the new values (the "candidate") to
 * a share of the hosts. Hosts are ordered by a "rank" derived from their names, and those up to the
 * "threshold" rank take the candidate. Each call of judge_look(), a "look", does this:
 *
 * 1. Update the state of each host from its latest report, and detect faults.
 * 2. Compute the step's number of "places": how many hosts should run the candidate.
 * 3. Fill free places with further hosts, in the order of their ranks.
 * 4. Count the "witnesses": hosts whose output (files or environment) the candidate has changed,
 *    and that stayed healthy for the whole "bake time" (--bake).
 * 5. With enough witnesses, check that each changed key is "proven": it affects the output of a
 *    witness. Pick further hosts for the keys that are not.
 *
 * The step fails if more hosts have a fault than is tolerated (JUDGE_FAILED), or if too few hosts
 * remain to test the candidate (JUDGE_DESERTED).
 *
 * A "preview" is a host's advance report of how the candidate would change its output. A host
 * sends it before it takes the candidate.
 */
#include "client/cli/rollout/judge.h"

#include "base/number.h"

/* How long to wait for the hosts' previews. A step's percentage refers to the affected hosts, and
 * the previews tell which hosts these are. */
#define SURVEY_MS 5000
/* If hosts keep exiting, a step gives up after this many times the sum of bake time and step
 * timeout. */
#define CHURN_ROUNDS 10
/* Limits how many hosts may exit with the candidate and without a passed health check, before the
 * rollout aborts. The limit applies per host that the step needs. Each host that exits is replaced
 * by another, so without a limit a candidate that stops its hosts would reach them all. */
#define UNPROVEN_MAX 3
/* When a machine shuts down, the application may stop before tierkv does, so health checks fail
 * through no fault of the candidate. To count as a shutdown, the host must exit within SHUTDOWN_MS
 * after a failed check, or within FAREWELL_MS after rejecting the candidate. */
#define SHUTDOWN_MS 15000
#define FAREWELL_MS 3000

struct look {
    struct judge *judge;
    struct judge_host *const *hosts;
    size_t n;
    uint64_t ms, silence_ms;
};

bool judge_may_choose(const struct judge_report *report)
{
    return report->has_candidate || report->has_rejected ||
           (report->idle_ms < JUDGE_FRESH_MS && report->health != JUDGE_FAILING);
}

void judge_step_begin(struct judge *judge, struct judge_share share,
                      struct judge_host *const *hosts, size_t n)
{
    judge->proven = judge->step.proven;
    judge->step = (struct judge_step){.share = share, .proven = judge->proven};
    for (size_t i = 0; i < n; i++) {
        hosts[i]->is_witness = false;
        hosts[i]->baked_ms = hosts[i]->steady_by_ms = 0;
    }
}

/* ---- Updating the state of one host from its report ---- */

/* Returns whether the candidate changes the host's output, as far as the reports show so far. */
static enum judge_effect effect_of(const struct judge_host *host)
{
    if (!host->report.has_previewed) {
        return host->effect;
    }
    return host->report.is_unaffected ? JUDGE_EFFECT_NONE : JUDGE_EFFECT_CHANGED;
}

/* Returns whether a host that exited while unhealthy may simply have been shut down. The reports
 * cannot distinguish a shutdown from a candidate that stops its host. So the exit is not counted as
 * a fault, and another host is chosen instead. A step allows at most N + 1 such exits, where N is
 * the most hosts that tested the candidate at the same time. */
static bool may_have_shut_down(const struct look *look, const struct judge_host *host)
{
    const struct judge *judge = look->judge;
    bool has_hope = host->was_healthy;
    for (size_t i = 0; i < look->n && !has_hope; i++) {
        has_hope = !look->hosts[i]->report.has_left;
    }
    const bool was_sick = host->is_suspect && host->steady_by_ms != 0 &&
                          judge->now_ms + judge->timeout_ms > host->steady_by_ms + SHUTDOWN_MS;
    return has_hope && !was_sick && judge->step.n_fallen <= judge->n_tried_max;
}

/* Judges a chosen host that has exited. If its last health check failed, or it had none, the
 * candidate may have stopped it. An exit after a failed check and an exit without a check count
 * towards the same limit, UNPROVEN_MAX. */
static enum judge_fault departure_judge(const struct look *look, struct judge_host *host)
{
    struct judge *judge = look->judge;
    const struct judge_report *report = &host->report;
    const bool is_unchecked = report->health == JUDGE_UNCHECKED || !report->has_previewed,
               is_unhealthy = host->is_suspect || report->has_rejected ||
                              report->failed_checks > host->failed_checks;
    judge->step.has_departures = true;
    host->is_witness &= !is_unhealthy;
    if (is_unhealthy && !may_have_shut_down(look, host)) {
        return JUDGE_STOPPED_UNHEALTHY;
    }
    judge->step.n_fallen += is_unhealthy;
    host->is_suspect = is_unchecked || is_unhealthy;
    judge->n_unproven += host->is_suspect && (host->keys & ~judge->step.proven) != 0;
    return JUDGE_NO_FAULT;
}

/* Advances the bake time of a chosen host, and makes the host a witness when the time is complete.
 * Returns a fault if the host is late or keeps failing its health check.
 *
 * A failed check restarts the bake time. A missing report only pauses it, because the host's next
 * report counts the checks that failed meanwhile.
 */
static enum judge_fault bake_judge(const struct look *look, struct judge_host *host)
{
    const struct judge *judge = look->judge;
    const struct judge_report *report = &host->report;
    const bool is_up = report->has_candidate && report->has_previewed &&
                       (report->health == JUDGE_UNCHECKED || report->health == JUDGE_PASSING),
               is_healthy = is_up && report->idle_ms < JUDGE_FRESH_MS;
    host->baked_ms += is_healthy && host->is_healthy ? look->ms : 0;
    host->waited_ms = is_up ? 0 : host->waited_ms + look->ms;
    host->is_healthy = is_healthy;
    host->was_healthy |= is_healthy;
    if (report->has_candidate &&
        (report->health == JUDGE_FAILING || report->failed_checks > host->failed_checks)) {
        host->failed_checks = report->failed_checks;
        host->is_suspect = true;
        host->is_witness = false;
        host->baked_ms = 0;
        if (host->steady_by_ms == 0) {
            host->steady_by_ms = judge->now_ms + judge->timeout_ms;
        }
        return judge->now_ms >= host->steady_by_ms ? JUDGE_FLAPPING : JUDGE_NO_FAULT;
    }
    /* A host with --health becomes a witness only if a check has passed at the end of its bake
     * time, because the interval between checks may exceed that time. */
    const bool is_checked = report->health == JUDGE_UNCHECKED || judge->bake_ms == 0 ||
                            report->healthy_ms >= judge->bake_ms;
    if (is_healthy && is_checked && host->baked_ms >= judge->bake_ms) {
        host->is_witness = host->effect == JUDGE_EFFECT_CHANGED;
        host->is_suspect = false;
    }
    const bool is_check_overdue =
        !is_checked && host->baked_ms >= judge->bake_ms + judge->timeout_ms + look->silence_ms;
    return is_check_overdue || host->waited_ms >= judge->timeout_ms ? JUDGE_LATE : JUDGE_NO_FAULT;
}

/* Updates the state of a host from its latest report. Returns the host's fault, or JUDGE_NO_FAULT.
 */
static enum judge_fault host_judge(const struct look *look, struct judge_host *host)
{
    const struct judge_report *report = &host->report;
    host->effect = effect_of(host);
    host->silent_ms = host->is_known ? number_min(report->idle_ms, host->silent_ms + look->ms)
                                     : number_min(report->idle_ms, JUDGE_ABSENCE_MS);
    host->is_known = true;
    host->is_gone = report->has_left;
    host->away_ms = report->away_ms;
    host->has_applied |= report->has_candidate;
    /* Failures also mark the host as chosen: it may have taken the candidate, failed and exited
     * since the last look. */
    host->is_chosen |= report->has_candidate || report->has_rejected || report->failed_checks > 0;
    const uint64_t keys = host->effect == JUDGE_EFFECT_NONE          ? 0
                          : report->has_previewed || host->keys == 0 ? ~report->hidden
                                                                     : host->keys;
    if ((keys & ~host->keys) != 0) {
        /* Restart the bake time if more of the changed keys affect the host now. This happens when
         * a key that overrode them on this host is deleted. */
        host->is_witness = false;
        host->baked_ms = 0;
    }
    host->keys = keys;
    if (report->has_rejected && !(report->has_previewed && report->is_unaffected) &&
        !(host->is_gone && host->was_healthy)) {
        host->is_witness = host->is_healthy = false;
        host->waited_ms += look->ms;
        return host->was_healthy && host->waited_ms < FAREWELL_MS ? JUDGE_NO_FAULT : JUDGE_REJECTED;
    }
    if (!host->is_chosen || host->effect == JUDGE_EFFECT_NONE) {
        host->is_witness = host->is_healthy = false;
        host->baked_ms = 0;
        return JUDGE_NO_FAULT;
    }
    if (host->is_gone) {
        return departure_judge(look, host);
    }
    /* A host does not poll while it applies the candidate. So silence is a fault only after the
     * host has applied it, or if the process has vanished or restarted. */
    if (host->silent_ms >= look->silence_ms &&
        (host->has_applied || report->idle_ms == UINT64_MAX || report->is_replaced)) {
        return JUDGE_SILENT;
    }
    return bake_judge(look, host);
}

/* ---- Choosing hosts ---- */

/* Whether the host is chosen to run the candidate, or could be chosen. */
static bool takes_part(const struct look *look, const struct judge_host *host)
{
    return host->fault != JUDGE_NO_FAULT ||
           (!host->is_gone && (host->is_chosen || (host->silent_ms < look->silence_ms &&
                                                   host->report.health != JUDGE_FAILING)));
}

/* Whether the host could become a witness: the candidate changes its output, or its effect is not
 * known yet. */
static bool may_become_witness(const struct judge_host *host)
{
    return host->effect != JUDGE_EFFECT_NONE;
}

/* Whether the host occupies one of the step's places. A failed host keeps its place, so that a
 * tolerated failure does not expose another host to the candidate. */
static bool has_place(const struct judge_host *host)
{
    return host->fault != JUDGE_NO_FAULT || host->is_witness ||
           (host->is_chosen && !host->is_gone && may_become_witness(host));
}

/* Returns how many hosts should run the candidate in this step. A percentage refers to the affected
 * hosts. */
static size_t places_count(const struct look *look)
{
    struct judge *judge = look->judge;
    struct judge_step *step = &judge->step;
    size_t pool = 0, n_unknown = 0;
    for (size_t i = 0; i < look->n; i++) {
        const struct judge_host *host = look->hosts[i];
        if (takes_part(look, host) && may_become_witness(host)) {
            pool++;
            n_unknown += host->effect == JUDGE_EFFECT_UNKNOWN;
        }
    }
    if (!judge->is_surveyed || step->pool_max == 0) {
        /* Cap the number of hosts to which the percentage applies, so that a growing fleet does not
         * prolong the step. */
        step->pool_max = pool;
    }
    judge->is_surveyed |= n_unknown == 0 || judge->now_ms >= SURVEY_MS;
    pool = judge->is_surveyed ? number_min(pool, step->pool_max) : pool - n_unknown;
    const size_t share = (pool * step->share.number + 99) / 100;
    return step->share.is_percent ? number_max(share, 1) : step->share.number;
}

/* Marks the eligible hosts with a rank up to the threshold as chosen. Returns how many places are
 * then occupied. */
static size_t choose_up_to_threshold(const struct look *look)
{
    size_t n = 0;
    for (size_t i = 0; i < look->n; i++) {
        struct judge_host *host = look->hosts[i];
        host->is_chosen |= !host->is_gone && host->report.rank <= look->judge->threshold &&
                           judge_may_choose(&host->report);
        host->is_awaited |= host->is_chosen && !look->judge->step.had_enough;
        n += has_place(host);
    }
    return n;
}

/* Raises the threshold until `n_places` hosts are chosen, or no host is left. Returns false if the
 * choice is not final yet, because previews are missing or the next host's report is too old. The
 * threshold must not pass such a host, which would take the candidate without being counted. */
static bool places_fill(const struct look *look, size_t n_places)
{
    struct judge *judge = look->judge;
    const struct judge_share share = judge->step.share;
    bool is_fresh = true;
    if (share.is_percent && share.number == 100) {
        judge->threshold = UINT64_MAX;
    }
    for (size_t i = 0, n = choose_up_to_threshold(look); i < look->n && n < n_places && is_fresh;
         i++) {
        const struct judge_host *host = look->hosts[i];
        if (!host->is_chosen && takes_part(look, host) && may_become_witness(host)) {
            is_fresh = judge_may_choose(&host->report);
            judge->threshold = is_fresh ? host->report.rank : judge->threshold;
            n++;
        }
    }
    (void)choose_up_to_threshold(look);
    return is_fresh && (judge->is_surveyed || !share.is_percent);
}

/* Chooses individual hosts to test the changed keys in the bit mask `keys`. Each round takes the
 * host that uses most of the remaining keys. Raising the threshold instead would also expose all
 * hosts with ranks in between. Returns the keys for which no host was found. */
static uint64_t hosts_pick(const struct look *look, uint64_t keys)
{
    for (;;) {
        struct judge_host *best = NULL;
        int most = 0;
        for (size_t i = 0; i < look->n; i++) {
            struct judge_host *host = look->hosts[i];
            const int n = __builtin_popcountll(host->keys & keys);
            if (n > most && !host->is_chosen && host->effect == JUDGE_EFFECT_CHANGED &&
                judge_may_choose(&host->report)) {
                best = host;
                most = n;
            }
        }
        if (best == NULL) {
            return keys;
        }
        best->is_picked = best->is_chosen = true;
        keys &= ~best->keys;
    }
}

/* ---- Deciding whether the step has passed ---- */

static bool is_present(const struct look *look, const struct judge_host *host)
{
    return !host->is_gone &&
           (host->report.idle_ms != UINT64_MAX || host->silent_ms < look->silence_ms);
}

/* Returns the changed keys that affect this host and still need a witness. A chosen host counts
 * even after it has exited, because these keys may have stopped it. */
static uint64_t keys_wanted(const struct look *look, const struct judge_host *host)
{
    /* A host that is busy with another rollout sends no preview, so assume that every key affects
     * it. */
    if (host->effect == JUDGE_EFFECT_UNKNOWN && host->report.is_busy && is_present(look, host)) {
        return ~look->judge->step.proven;
    }
    return host->effect == JUDGE_EFFECT_CHANGED && (host->is_chosen || is_present(look, host))
               ? host->keys & ~look->judge->step.proven
               : 0;
}

/* Whether to wait for a host that may be restarting: it has just exited, and an unproven key may
 * affect it. */
static bool is_host_expected(const struct look *look)
{
    const struct judge *judge = look->judge;
    bool is_expected = false, is_back = false;
    for (size_t i = 0; i < look->n; i++) {
        const struct judge_host *host = look->hosts[i];
        is_back |= !host->is_gone;
        is_expected |= (host->keys & ~judge->step.proven) != 0 &&
                       host->away_ms < number_min(JUDGE_ABSENCE_MS, judge->timeout_ms);
        if (i + 1 == look->n || look->hosts[i + 1]->report.rank != host->report.rank) {
            if (is_expected && !is_back) {
                return true;
            }
            is_expected = is_back = false;
        }
    }
    return false;
}

/* Returns the verdict on a step that has enough witnesses. A changed key may still be untested,
 * because it affects the output of none of the witnesses. The step then picks further hosts that
 * the key does affect, and waits for them. */
static enum judge_verdict keys_judge(const struct look *look)
{
    struct judge *judge = look->judge;
    struct judge_step *step = &judge->step;
    uint64_t wanted = 0, on_trial = 0, failed = 0;
    bool is_preview_due = false;
    for (size_t i = 0; i < look->n; i++) {
        const struct judge_host *host = look->hosts[i];
        const uint64_t keys = host->keys & ~step->proven;
        wanted |= keys_wanted(look, host);
        on_trial |= host->fault == JUDGE_NO_FAULT && has_place(host) ? keys : 0;
        failed |= host->fault != JUDGE_NO_FAULT ? keys : 0;
        is_preview_due |= keys != 0 && !host->is_gone && !judge->is_surveyed;
    }
    if ((wanted & failed & ~on_trial) != 0) {
        return JUDGE_FAILED;
    }
    const bool is_vacant = !is_preview_due && hosts_pick(look, wanted & ~on_trial) != 0;
    step->untried_ms = is_vacant ? step->untried_ms + look->ms : 0;
    step->expected_ms += wanted == 0 ? look->ms : 0;
    if (is_vacant && step->untried_ms >= judge->timeout_ms) {
        return JUDGE_DESERTED;
    }
    return wanted != 0 || is_preview_due ||
                   (step->expected_ms < JUDGE_ABSENCE_MS && is_host_expected(look))
               ? JUDGE_WAIT
               : JUDGE_PASSED;
}

/* Returns the verdict on a step in which no host tests the candidate. Either the candidate affects
 * no host, or the step waits for a suitable host until a timeout. */
static enum judge_verdict judge_empty_step(const struct look *look)
{
    struct judge *judge = look->judge;
    size_t n_present = 0, n_untested = 0;
    for (size_t i = 0; i < look->n; i++) {
        const struct judge_host *host = look->hosts[i];
        n_present += is_present(look, host);
        n_untested +=
            host->effect != JUDGE_EFFECT_NONE &&
            (is_present(look, host) || keys_wanted(look, host) != 0 ||
             (!judge->had_witness && (host->is_chosen || host->effect != JUDGE_EFFECT_UNKNOWN)));
    }
    if (n_present > 0 && n_untested == 0) {
        return judge->now_ms < JUDGE_ABSENCE_MS && is_host_expected(look) ? JUDGE_WAIT
                                                                          : JUDGE_UNAFFECTED;
    }
    judge->step.vacant_ms += look->ms;
    return judge->step.vacant_ms >= (n_present > 0 ? judge->timeout_ms : JUDGE_ABSENCE_MS)
               ? JUDGE_DESERTED
               : JUDGE_WAIT;
}

/* Turns a passing verdict into JUDGE_DESERTED if too many hosts exited while unhealthy. The
 * candidate may have stopped those hosts. If no host is left to replace them, the step must not
 * pass merely because the few remaining hosts are healthy. */
static enum judge_verdict survivors_judge(const struct judge_step *step, size_t n_tolerated,
                                          enum judge_verdict verdict)
{
    return (verdict == JUDGE_PASSED || verdict == JUDGE_UNAFFECTED) &&
                   step->n_fallen > number_max(step->n_witnesses + 1, n_tolerated)
               ? JUDGE_DESERTED
               : verdict;
}

enum judge_verdict judge_look(struct judge *judge, struct judge_host *const *hosts, size_t n,
                              uint64_t ms, bool is_partial)
{
    const struct look look = {judge, hosts, n, ms,
                              is_partial ? JUDGE_ABSENCE_MS : JUDGE_SILENCE_MS};
    struct judge_step *step = &judge->step;
    judge->now_ms += ms;
    step->churned_ms += step->has_departures ? ms : 0;
    for (size_t i = 0; i < n; i++) {
        hosts[i]->away_ms += ms;
        if (hosts[i]->fault == JUDGE_NO_FAULT && !hosts[i]->is_gone) {
            hosts[i]->fault = host_judge(&look, hosts[i]);
        }
    }
    const size_t n_places = places_count(&look);
    if (judge->n_unproven / UNPROVEN_MAX >= n_places && judge->threshold != UINT64_MAX) {
        return JUDGE_DESERTED;
    }
    const bool is_filled = places_fill(&look, n_places);

    size_t n_tried = 0, n_failed = 0, n_doubtful = 0;
    uint64_t proven = judge->proven;
    step->n_witnesses = 0;
    for (size_t i = 0; i < n; i++) {
        const struct judge_host *host = hosts[i];
        const bool is_sound = host->fault == JUDGE_NO_FAULT;
        n_tried += has_place(host);
        n_failed += !is_sound;
        step->n_witnesses += is_sound && host->is_witness;
        proven |= is_sound && host->is_witness ? host->keys : 0;
        if (is_sound && host->is_chosen && !host->is_gone && host->effect != JUDGE_EFFECT_NONE) {
            n_doubtful +=
                host->is_suspect || (!host->is_healthy && (host->is_awaited || host->was_healthy));
        }
    }
    judge->n_unproven = (proven & ~step->proven) != 0 ? 0 : judge->n_unproven;
    step->proven = proven;
    judge->had_witness |= step->n_witnesses > 0;
    judge->n_tried_max = number_max(judge->n_tried_max, n_tried);
    const struct judge_share tolerated = judge->tolerated;
    const size_t n_tolerated =
        tolerated.is_percent ? judge->n_tried_max * tolerated.number / 100 : tolerated.number;
    if (n_failed > n_tolerated || (n_failed > 0 && n_failed == n_tried && is_filled)) {
        return JUDGE_FAILED;
    }
    if (n_tried == 0) {
        return survivors_judge(step, 0, judge_empty_step(&look));
    }
    step->vacant_ms = 0;
    const bool has_enough = is_filled && step->n_witnesses > 0 &&
                            step->n_witnesses + n_failed >= number_min(n_places, n_tried);
    step->had_enough |= has_enough;
    if (has_enough && n_doubtful == 0) {
        const enum judge_verdict verdict = keys_judge(&look);
        if (verdict != JUDGE_WAIT) {
            return survivors_judge(step, n_tolerated - n_failed, verdict);
        }
    }
    return step->churned_ms >= CHURN_ROUNDS * (judge->bake_ms + judge->timeout_ms) ? JUDGE_DESERTED
                                                                                   : JUDGE_WAIT;
}
