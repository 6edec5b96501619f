/* See judge.h. A look judges each host, fills the step's free places, and counts the witnesses. */
#include "client/cli/rollout/judge.h"

#include "base/number.h"

/* A share is one of the affected hosts, so it waits this long for their previews. */
#define SURVEY_MS 5000
/* While its hosts keep leaving, a step may take this many bakes and timeouts. */
#define CHURN_ROUNDS 10
/* For each place of the step. A candidate that stops its hosts must not go through the whole fleet. */
#define UNPROVEN_MAX 3
/* At a shutdown the service may end first. The host must sign off this soon after a failed check, or after giving up. */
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

/* ---- One host ---- */

static enum judge_effect effect_of(const struct look *look, const struct judge_host *host)
{
    const struct judge_report *report = &host->report;
    if (!report->has_previewed &&
        (!report->has_candidate || host->effect != JUDGE_EFFECT_UNKNOWN)) {
        return host->effect;
    }
    if (report->has_previewed || host->is_known) {
        return report->is_unaffected ? JUDGE_EFFECT_NONE : JUDGE_EFFECT_CHANGED;
    }
    for (size_t i = 0; i < look->n; i++) { /* It may have restarted */
        const struct judge_host *former = look->hosts[i];
        if (former->report.rank == report->rank && former->effect != JUDGE_EFFECT_UNKNOWN) {
            return former->effect;
        }
    }
    return JUDGE_EFFECT_UNSURE;
}

/* A shutdown looks like a candidate that stops its host. So a host that leaves unhealthy proves nothing, and is replaced:
 * once for each place, and once more. */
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

/* Each host that the candidate may have stopped counts towards one limit, whether its last check failed or it had none. */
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

/* A failed check starts the bake again. A missing report only pauses it, since the host counts its failed checks. */
static enum judge_fault bake_judge(const struct look *look, struct judge_host *host)
{
    const struct judge *judge = look->judge;
    const struct judge_report *report = &host->report;
    const bool is_up = report->has_candidate &&
                       (report->health == JUDGE_UNCHECKED || report->health == JUDGE_PASSING),
               is_healthy = is_up && report->idle_ms < JUDGE_FRESH_MS;
    host->serial = host->baked_ms < judge->bake_ms ? report->serial : host->serial;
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
    /* Checks may be rarer than the bake is long, so one must end it. Release 0.5 shows a check only in its serial. */
    const bool is_checked = report->health == JUDGE_UNCHECKED || judge->bake_ms == 0 ||
                            (report->has_previewed ? report->healthy_ms >= judge->bake_ms
                                                   : report->serial != host->serial);
    if (is_healthy && is_checked && host->baked_ms >= judge->bake_ms) {
        host->is_witness = host->effect == JUDGE_EFFECT_CHANGED;
        host->is_suspect = false;
    }
    const bool is_check_overdue =
        !is_checked && host->baked_ms >= judge->bake_ms + judge->timeout_ms + look->silence_ms;
    return is_check_overdue || host->waited_ms >= judge->timeout_ms ? JUDGE_LATE : JUDGE_NO_FAULT;
}

static enum judge_fault host_judge(const struct look *look, struct judge_host *host)
{
    const struct judge_report *report = &host->report;
    host->effect = effect_of(look, host);
    host->silent_ms = host->is_known ? number_least(report->idle_ms, host->silent_ms + look->ms)
                                     : number_least(report->idle_ms, JUDGE_ABSENCE_MS);
    host->is_known = true;
    host->is_gone = report->has_left;
    host->away_ms = report->away_ms;
    host->has_applied |= report->has_candidate;
    /* It may have taken the candidate, failed and left between two looks. */
    host->is_chosen |= report->has_candidate || report->has_rejected || report->failed_checks > 0;
    const uint64_t keys = host->effect == JUDGE_EFFECT_NONE          ? 0
                          : report->has_previewed || host->keys == 0 ? ~report->hidden
                                                                     : host->keys;
    if ((keys & ~host->keys) != 0) { /* An overlay has gone */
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
    /* A host does not poll while it applies the candidate. */
    return host->silent_ms >= look->silence_ms &&
                   (host->has_applied || report->idle_ms == UINT64_MAX || report->is_replaced)
               ? JUDGE_SILENT
               : bake_judge(look, host);
}

/* ---- Selection ---- */

/* Whether it is chosen, or could be. */
static bool takes_part(const struct look *look, const struct judge_host *host)
{
    return host->fault != JUDGE_NO_FAULT ||
           (!host->is_gone && (host->is_chosen || (host->silent_ms < look->silence_ms &&
                                                   host->report.health != JUDGE_FAILING)));
}

static bool may_testify(const struct judge_host *host)
{
    return host->effect == JUDGE_EFFECT_UNKNOWN || host->effect == JUDGE_EFFECT_CHANGED;
}

/* A failed host keeps its place, so that tolerance exposes no further one. */
static bool has_place(const struct judge_host *host)
{
    return host->fault != JUDGE_NO_FAULT || host->is_witness ||
           (host->is_chosen && !host->is_gone && may_testify(host));
}

/* Hosts without a preview show their effect only when chosen. They count as a sample: the unaffected ones use up the share. */
static size_t places_count(const struct look *look)
{
    struct judge *judge = look->judge;
    struct judge_step *step = &judge->step;
    size_t pool = 0, n_unknown = 0, n_blank = 0;
    for (size_t i = 0; i < look->n; i++) {
        const struct judge_host *host = look->hosts[i];
        if (takes_part(look, host) && (may_testify(host) || !host->report.has_previewed)) {
            pool++;
            n_unknown += host->effect == JUDGE_EFFECT_UNKNOWN;
            n_blank += !may_testify(host);
        }
    }
    if (!judge->is_surveyed || step->pool_max == 0) {
        step->pool_max = pool; /* A growing fleet must not prolong the step */
    }
    judge->is_surveyed |= n_unknown == 0 || judge->now_ms >= SURVEY_MS;
    pool = judge->is_surveyed ? number_least(pool, step->pool_max) : pool - n_unknown;
    const size_t share = (pool * step->share.number + 99) / 100;
    return !step->share.is_percent ? step->share.number : share > n_blank ? share - n_blank : 1;
}

/* Returns how many places are taken at the threshold. */
static size_t hosts_enrol(const struct look *look)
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

/* False: the choice is not complete. It stops at a host whose report is late, which would take the candidate uncounted. */
static bool places_fill(const struct look *look, size_t n_places)
{
    struct judge *judge = look->judge;
    const struct judge_share share = judge->step.share;
    bool is_fresh = true;
    if (share.is_percent && share.number == 100) {
        judge->threshold = UINT64_MAX;
    }
    for (size_t i = 0, n = hosts_enrol(look); i < look->n && n < n_places && is_fresh; i++) {
        const struct judge_host *host = look->hosts[i];
        if (!host->is_chosen && takes_part(look, host) && may_testify(host)) {
            is_fresh = judge_may_choose(&host->report);
            judge->threshold = is_fresh ? host->report.rank : judge->threshold;
            n++;
        }
    }
    (void)hosts_enrol(look);
    return is_fresh && (judge->is_surveyed || !share.is_percent);
}

/* Picks hosts for these keys, each time the one that sees most. A higher threshold would expose all hosts in between.
 * Returns the keys that are left. */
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

/* ---- The step ---- */

static bool is_present(const struct look *look, const struct judge_host *host)
{
    return !host->is_gone &&
           (host->report.idle_ms != UINT64_MAX || host->silent_ms < look->silence_ms);
}

/* The keys that need a witness because they reach this host. One that was chosen may have left because of them. */
static uint64_t keys_wanted(const struct look *look, const struct judge_host *host)
{
    /* Any key may reach a host that another rollout keeps from answering. */
    if (host->effect == JUDGE_EFFECT_UNKNOWN && host->report.is_busy && is_present(look, host)) {
        return ~look->judge->step.proven;
    }
    return host->effect == JUDGE_EFFECT_CHANGED && (host->is_chosen || is_present(look, host))
               ? host->keys & ~look->judge->step.proven
               : 0;
}

/* Whether a host that may see an unproven key has just left, and may be restarting. */
static bool is_host_expected(const struct look *look)
{
    const struct judge *judge = look->judge;
    bool is_expected = false, is_back = false;
    for (size_t i = 0; i < look->n; i++) {
        const struct judge_host *host = look->hosts[i];
        is_back |= !host->is_gone;
        is_expected |= (host->keys & ~judge->step.proven) != 0 &&
                       host->away_ms < number_least(JUDGE_ABSENCE_MS, judge->timeout_ms);
        if (i + 1 == look->n || look->hosts[i + 1]->report.rank != host->report.rank) {
            if (is_expected && !is_back) {
                return true;
            }
            is_expected = is_back = false;
        }
    }
    return false;
}

/* For a step that has enough witnesses, which may all hide some key. */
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

/* For a step in which no host tries the candidate. */
static enum judge_verdict vacancy_judge(const struct look *look)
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

/* A step that has run out of replacements must not pass by the few hosts that the candidate has left running. */
static enum judge_verdict survivors_judge(const struct judge_step *step, size_t n_tolerated,
                                          enum judge_verdict verdict)
{
    return (verdict == JUDGE_PASSED || verdict == JUDGE_UNAFFECTED) &&
                   step->n_fallen > number_most(step->n_witnesses + 1, n_tolerated)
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
    judge->n_tried_max = number_most(judge->n_tried_max, n_tried);
    const struct judge_share tolerated = judge->tolerated;
    const size_t n_tolerated =
        tolerated.is_percent ? judge->n_tried_max * tolerated.number / 100 : tolerated.number;
    if (n_failed > n_tolerated || (n_failed > 0 && n_failed == n_tried && is_filled)) {
        return JUDGE_FAILED;
    }
    if (n_tried == 0) {
        return survivors_judge(step, 0, vacancy_judge(&look));
    }
    step->vacant_ms = 0;
    const bool has_enough = is_filled && step->n_witnesses > 0 &&
                            step->n_witnesses + n_failed >= number_least(n_places, n_tried);
    step->had_enough |= has_enough;
    const enum judge_verdict verdict =
        has_enough && n_doubtful == 0 ? keys_judge(&look) : JUDGE_WAIT;
    if (verdict != JUDGE_WAIT) {
        return survivors_judge(step, n_tolerated - n_failed, verdict);
    }
    return step->churned_ms >= CHURN_ROUNDS * (judge->bake_ms + judge->timeout_ms) ? JUDGE_DESERTED
                                                                                   : JUDGE_WAIT;
}
