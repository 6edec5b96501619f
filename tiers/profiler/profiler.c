/* The profiler thread, which predicts the hot tier's hit rates and tracks the recent hits of all
 * tiers (profiler.h).
 *
 * Under load it makes ten steps per second. A step feeds the sampled accesses to the cache model,
 * lets the model adapt its sampling rates, and updates the sampler. Results for other threads are
 * copied under the lock, which is never held while the model runs. Only opening and starting can
 * fail.
 */
#include "profiler/profiler.h"

#include "base/number.h"
#include "base/thread.h"
#include "mover/mover.h"
#include "profiler/advice.h"
#include "profiler/cache_model.h"
#include "profiler/hit_windows.h"
#include "profiler/outlook.h"
#include "profiler/policy_choice.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#define BATCH_SAMPLES    64
#define STEP_SAMPLES_MAX 2048
#define BUSY_SLEEP_MS    100
#define IDLE_SLEEP_MS    500

struct profiler {
    struct tiers *tiers;
    bool automatic;
    struct cache_model *model; /* NULL if nothing is sampled. Only the profiler thread uses it */
    struct outlook *outlook;   /* The same */
    uint64_t model_hot_bytes;
    /* Samples counted by earlier cache models. The model is replaced when the hot tier is resized.
     */
    uint64_t samples_before;
    uint64_t reads_seen;
    uint64_t dropped_seen;
    /* In simulations, which run without the profiler thread: the time of the next step. */
    uint64_t due_ms;

    /* Reads by scans, for each tier. Any thread may add to them. */
    _Atomic uint64_t scanned[TIERS_TIER_COLD + 1];
    _Atomic uint64_t cold_listed; /* Cold reads by other lists. Any thread may add to them */

    struct thread thread;     /* The thread's lock guards the fields below */
    struct tiers_curve curve; /* As the cache model has simulated it */
    struct outlook_view view;
    struct hit_windows windows;
    uint64_t opened_ms;
    const struct policy_type *policy; /* The eviction policy that the hot tier uses now */
    /* If `automatic`, choice.policy is the policy that the hot tier should use. */
    struct policy_choice choice;
    struct policy_choice_decision decision;
    uint64_t switches;
};

void profiler_scanned(struct profiler *profiler, enum tiers_tier tier, uint64_t n)
{
    assert(tier <= TIERS_TIER_COLD);
    profiler->scanned[tier] += n;
}

void profiler_cold_listed(struct profiler *profiler)
{
    profiler->cold_listed++;
}

void profiler_listed(struct profiler *profiler, uint64_t key_hash,
                     const struct tiers_access *access)
{
    struct sampler *sampler = profiler->tiers->sampler;

    if (sampler_wants(sampler, key_hash)) {
        const double bytes = (double)access->value_len + OUTLOOK_BYTES_PER_KEY;
        sampler_push(sampler, key_hash, access->value != NULL ? (uint32_t)bytes : 0, SAMPLE_LISTED);
    }
}

static void scans_add(const struct profiler *profiler, struct tiers_stats *stats)
{
    stats->hits_hot += profiler->scanned[TIERS_TIER_HOT];
    stats->hits_warm += profiler->scanned[TIERS_TIER_WARM];
    stats->hits_cold += profiler->scanned[TIERS_TIER_COLD];
}

/* ---- Opening and closing ---- */

/* Returns the index of `policy` for policy_at. The policy must be a built-in one, which is always
 * so when the choice is automatic. */
static size_t policy_number(const struct policy_type *policy)
{
    size_t i = 0;

    while (policy_at(i) != policy) {
        assert(policy_at(i) != NULL);
        i++;
    }
    return i;
}

static int simulation_open(struct profiler *profiler)
{
    struct cache_model_options options = {.hot_bytes = profiler->tiers->budgets.hot_bytes,
                                          .now_ms = profiler->opened_ms};

    profiler->model = cache_model_new(&options);
    profiler->model_hot_bytes = options.hot_bytes;
    profiler->outlook = outlook_new(profiler->opened_ms);
    if (profiler->model == NULL || profiler->outlook == NULL) {
        cache_model_free(profiler->model);
        outlook_free(profiler->outlook);
        return TIERS_NO_MEMORY;
    }
    cache_model_curve(profiler->model, &profiler->curve);
    sampler_threshold_set(profiler->tiers->sampler, cache_model_threshold(profiler->model));
    return 0;
}

int profiler_open(struct tiers *tiers, const struct profiler_options *options,
                  struct profiler **ret_profiler)
{
    struct profiler *profiler = calloc(1, sizeof(*profiler));

    assert(options->curve || !options->automatic);
    if (profiler == NULL) {
        return TIERS_NO_MEMORY;
    }
    profiler->tiers = tiers;
    profiler->opened_ms = engine_now_ms(tiers);
    profiler->policy = options->policy;
    profiler->automatic = options->automatic;
    profiler->choice =
        (struct policy_choice){.policy = options->automatic ? policy_number(options->policy) : 0,
                               .switched_ms = profiler->opened_ms};
    if (options->curve && simulation_open(profiler) != 0) {
        free(profiler);
        return TIERS_NO_MEMORY;
    }
    *ret_profiler = profiler;
    return 0;
}

void profiler_close(struct profiler *profiler)
{
    thread_stop(&profiler->thread);
    cache_model_free(profiler->model);
    outlook_free(profiler->outlook);
    free(profiler);
}

/* ---- One step: processing the samples, and choosing the eviction policy ---- */

/* Replaces the cache model if the hot tier's size has changed, because the simulated sizes are
 * multiples of that size. Keeps the old model if out of memory. */
static void simulation_resize(struct profiler *profiler, uint64_t now_ms)
{
    const struct cache_model_options options = {.hot_bytes = profiler->tiers->budgets.hot_bytes,
                                                .now_ms = now_ms};
    if (options.hot_bytes == profiler->model_hot_bytes) {
        return;
    }
    struct cache_model *model = cache_model_new(&options);
    if (model != NULL) {
        cache_model_free(profiler->model);
        profiler->model = model;
        profiler->model_hot_bytes = options.hot_bytes;
        /* Reading `curve` needs no lock, because no other thread writes it. */
        profiler->samples_before = profiler->curve.samples;
    }
}

/* Moves the samples that the cache model needs to the front, and returns their number. */
static size_t samples_select(const struct cache_model *model, struct sample *samples, size_t n)
{
    const uint64_t threshold = cache_model_threshold(model);
    size_t selected = 0;

    for (size_t i = 0; i < n; i++) {
        if (samples[i].key_hash < threshold && samples[i].kind != SAMPLE_LISTED) {
            samples[selected++] = samples[i];
        }
    }
    return selected;
}

static size_t samples_take(struct profiler *profiler)
{
    struct sample batch[BATCH_SAMPLES];
    size_t n = 0, taken = 0;

    do {
        taken = sampler_pop(profiler->tiers->sampler, batch, BATCH_SAMPLES);
        outlook_feed(profiler->outlook, batch, taken);
        cache_model_feed(profiler->model, batch, samples_select(profiler->model, batch, taken));
        n += taken;
    } while (taken == BATCH_SAMPLES && n < STEP_SAMPLES_MAX);
    return n;
}

/* Ends a step of the cache model, and tells the sampler which keys to take from now on. Returns
 * true if one of the model's measurement windows has ended. */
static bool simulation_step(struct profiler *profiler, uint64_t now_ms, uint64_t reads)
{
    struct sampler *sampler = profiler->tiers->sampler;
    uint64_t dropped = sampler_dropped(sampler), excluded[SAMPLER_EXCLUDED_MAX];
    struct cache_model_step step = {.now_ms = now_ms,
                                    .reads = reads - profiler->reads_seen,
                                    .dropped = dropped - profiler->dropped_seen};
    bool ended = cache_model_step(profiler->model, &step);

    profiler->reads_seen = reads;
    profiler->dropped_seen = dropped;
    size_t n_excluded = cache_model_excluded(profiler->model, excluded);
    sampler_exclude(sampler, excluded, n_excluded);
    sampler_threshold_set(sampler, number_max(cache_model_threshold(profiler->model),
                                              outlook_threshold(profiler->outlook)));
    return ended;
}

/* Tells how the placement policy chooses the values for the SSD. Nothing is known of a user's own
 * policy, so it is taken to be as good as the default. */
static enum tiers_reuse_order warm_order_of(const struct tiers_rule *rule)
{
    if (rule == tiers_rule_find("recency") || rule == tiers_rule_find("balanced")) {
        return TIERS_REUSE_RECENCY;
    }
    if (rule == tiers_rule_find("frequency") || rule == tiers_rule_find("scan")) {
        return TIERS_REUSE_READS;
    }
    return TIERS_REUSE_READS_PER_BYTE;
}

/* Ends a step of the outlook. `stats` has the hits of all tiers, with those of scans. */
static const struct outlook_view *outlook_update(struct profiler *profiler, uint64_t now_ms,
                                                 const struct tiers_stats *stats)
{
    struct tiers *tiers = profiler->tiers;
    struct warm_usage warm;
    struct hot_stats hot;

    warm_usage(tiers->warm, &warm);
    hot_stats(tiers->hot, &hot);
    const struct outlook_step step = {
        .now_ms = now_ms,
        .reads = {(double)stats->hits_hot, (double)stats->hits_warm, (double)stats->hits_cold,
                  (double)profiler->cold_listed},
        .samples_dropped = profiler->dropped_seen,
        .hot_budget_bytes = tiers->budgets.hot_bytes,
        .warm_budget_bytes = tiers->budgets.warm_bytes,
        .keys = warm.keys,
        .keys_held = number_max(hot.keys, warm.keys - warm.cold_keys),
        .value_bytes = warm.sums.value_bytes + warm.sums.cold_value_bytes,
        .warm_order = warm_order_of(tiers->placement_rule)};
    return outlook_step(profiler->outlook, &step);
}

/* Decides whether to switch the hot tier's eviction policy, unless a switch is already pending.
 * Returns true if the engine's background thread (the mover) should now make a switch. The caller
 * holds the lock of profiler->thread. */
static bool policy_choose(struct profiler *profiler, uint64_t now_ms)
{
    const struct tiers_curve *curve = &profiler->curve;
    const struct tiers_curve_point *point = &curve->points[curve->point_now];

    if (policy_at(profiler->choice.policy) != profiler->policy) {
        return false;
    }
    double hit_rates[TIERS_CURVE_POLICIES_MAX];
    for (size_t i = 0; i < curve->n_policies; i++) {
        hit_rates[i] = curve->policies[i].hit_rate[curve->point_now];
    }
    struct policy_choice_input input = {.now_ms = now_ms,
                                        .samples = point->reads * point->sample_rate,
                                        .n = curve->n_policies,
                                        .hit_rates = hit_rates};
    policy_choice_step(&profiler->choice, &input, &profiler->decision);
    return profiler->decision.switched;
}

/* Makes one step: feeds the new samples to the cache model, publishes the results, and wakes the
 * mover if the policy should change. Returns whether there were any samples. */
static bool profiler_update(struct profiler *profiler)
{
    size_t n = 0;
    uint64_t now_ms = engine_now_ms(profiler->tiers);

    if (profiler->model != NULL) {
        simulation_resize(profiler, now_ms);
        n = samples_take(profiler);
    }
    struct tiers_stats stats = {0};
    engine_counters_sum(profiler->tiers, &stats);
    const uint64_t reads = stats.hits_hot + stats.hits_warm + stats.hits_cold;
    const struct outlook_view *view = NULL;
    bool ended = false;
    scans_add(profiler, &stats);
    if (profiler->model != NULL) {
        ended = simulation_step(profiler, now_ms, reads);
        view = outlook_update(profiler, now_ms, &stats);
    }
    thread_lock(&profiler->thread);
    const uint64_t totals[HIT_WINDOWS_COUNTERS] = {stats.hits_hot, stats.hits_warm, stats.hits_cold,
                                                   stats.misses};
    hit_windows_read(&profiler->windows, now_ms, totals);
    if (view != NULL) {
        profiler->view = *view;
        cache_model_curve(profiler->model, &profiler->curve);
        profiler->curve.samples += profiler->samples_before;
        profiler->curve.samples_dropped = profiler->dropped_seen;
    }
    bool wanted = ended && profiler->automatic && policy_choose(profiler, now_ms);
    thread_unlock(&profiler->thread);
    if (wanted) {
        mover_wake(profiler->tiers->mover);
    }
    return n > 0;
}

void profiler_step(struct profiler *profiler)
{
    assert(!profiler->thread.started);
    (void)profiler_update(profiler);
}

void profiler_simulate(struct profiler *profiler)
{
    uint64_t now_ms = engine_now_ms(profiler->tiers);

    if (profiler->model != NULL && now_ms >= profiler->due_ms) {
        profiler->due_ms = now_ms + BUSY_SLEEP_MS;
        profiler_step(profiler);
    }
}

/* ---- Running the steps periodically on the profiler thread ---- */

static void profiler_run(void *argument)
{
    struct profiler *profiler = argument;

    bool busy = true;
    while (thread_pause(&profiler->thread, busy ? BUSY_SLEEP_MS : IDLE_SLEEP_MS)) {
        busy = profiler_update(profiler);
    }
}

int profiler_start(struct profiler *profiler)
{
    if (thread_start(&profiler->thread, "tiers profiler", profiler_run, profiler) != 0) {
        return TIERS_NO_MEMORY;
    }
    return 0;
}

/* ---- Functions through which other threads get the results ---- */

/* Moves the simulated hit rates so that those of the policy in use are the outlook's, and makes
 * them rise. The simulations compare policies well, but not sizes: each size has another sample,
 * and each refuses the keys that the real hot tier found too seldom read for its own size. A policy
 * without a simulation counts as the first, LRU. */
static void curve_level(struct tiers_curve *curve, const struct outlook_view *view,
                        const char *policy)
{
    size_t in_use = 0;

    for (size_t j = 0; j < curve->n_policies; j++) {
        if (strcmp(curve->policies[j].name, policy) == 0) {
            in_use = j;
        }
    }
    for (size_t i = 0; i < TIERS_CURVE_POINTS; i++) {
        const double level =
            advice_share(&view->hot_curve, view->memory_bytes, (double)curve->points[i].hot_bytes);
        const double shift =
            view->hot_curve.n > 0 ? level - curve->policies[in_use].hit_rate[i] : 0;
        for (size_t j = 0; j < curve->n_policies; j++) {
            double *rates = curve->policies[j].hit_rate;
            rates[i] = fmin(fmax(rates[i] + shift, i > 0 ? rates[i - 1] : 0), 1);
        }
    }
}

void profiler_curve(struct profiler *profiler, struct tiers_curve *ret_curve)
{
    thread_lock(&profiler->thread);
    *ret_curve = profiler->curve;
    curve_level(ret_curve, &profiler->view, profiler->policy->name);
    thread_unlock(&profiler->thread);
}

void profiler_outlook(struct profiler *profiler, struct outlook_view *ret_view)
{
    thread_lock(&profiler->thread);
    *ret_view = profiler->view;
    thread_unlock(&profiler->thread);
}

static struct tiers_placement_hits hits_of(const uint64_t counts[static HIT_WINDOWS_COUNTERS],
                                           uint64_t span_ms)
{
    return (struct tiers_placement_hits){.span_ms = span_ms,
                                         .hot = counts[0],
                                         .warm = counts[1],
                                         .cold = counts[2],
                                         .absent = counts[3]};
}

void profiler_placement(struct profiler *profiler, struct tiers_placement *placement)
{
    static const uint64_t spans_ms[TIERS_PLACEMENT_WINDOWS] = {10000, 60000, 300000};
    struct tiers_stats stats = {0};

    engine_counters_sum(profiler->tiers, &stats);
    uint64_t now_ms = engine_now_ms(profiler->tiers);
    scans_add(profiler, &stats);
    const uint64_t totals[HIT_WINDOWS_COUNTERS] = {stats.hits_hot, stats.hits_warm, stats.hits_cold,
                                                   stats.misses};
    placement->total = hits_of(totals, now_ms - profiler->opened_ms);
    thread_lock(&profiler->thread);
    uint64_t growth[HIT_WINDOWS_COUNTERS];
    for (size_t i = 0; i < TIERS_PLACEMENT_WINDOWS; i++) {
        uint64_t span_ms =
            hit_windows_growth(&profiler->windows, now_ms, spans_ms[i], totals, growth);
        placement->windows[i] = hits_of(growth, span_ms);
    }
    placement->policy = (struct tiers_placement_policy){
        .name = profiler->policy->name,
        .automatic = profiler->automatic,
        .reason = profiler->automatic ? policy_choice_reason_text(profiler->decision.reason)
                                      : "the settings name this policy",
        .best = (profiler->automatic ? policy_at(profiler->decision.best) : profiler->policy)->name,
        .gain = profiler->decision.gain,
        .in_use_ms = now_ms - profiler->choice.switched_ms,
        .switches = profiler->switches};
    thread_unlock(&profiler->thread);
}

const struct policy_type *profiler_policy_wanted(struct profiler *profiler)
{
    thread_lock(&profiler->thread);
    const struct policy_type *wanted = policy_at(profiler->choice.policy);
    bool differs = profiler->automatic && wanted != profiler->policy;
    thread_unlock(&profiler->thread);
    return differs ? wanted : NULL;
}

void profiler_policy_switched(struct profiler *profiler, int error)
{
    thread_lock(&profiler->thread);
    if (error == 0) {
        profiler->policy = policy_at(profiler->choice.policy);
        profiler->switches++;
    } else {
        profiler->choice.policy = policy_number(profiler->policy);
    }
    thread_unlock(&profiler->thread);
}

void profiler_stats(struct profiler *profiler, struct tiers_stats *stats)
{
    scans_add(profiler, stats);
    thread_lock(&profiler->thread);
    stats->policy_switches = profiler->switches;
    stats->samples = profiler->curve.samples;
    stats->samples_dropped = profiler->curve.samples_dropped;
    thread_unlock(&profiler->thread);
}
