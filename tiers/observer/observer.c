/* See observer.h. Under load there are ten steps per second: take the samples, let the simulation
 * adapt, update the sampler. Results for other threads are copied under the mutex, which is never
 * held during simulation. Only opening can fail.
 */
#include "observer/observer.h"

#include "base/clock.h"
#include "mover/mover.h"
#include "observer/cache_model.h"
#include "observer/hit_windows.h"
#include "observer/policy_choice.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#define BATCH_SAMPLES    64
#define STEP_SAMPLES_MAX 2048
#define BUSY_SLEEP_MS    100
#define IDLE_SLEEP_MS    500
#define NICE_LEAST       19

struct observer {
    struct tiers *tiers;
    pthread_t thread;
    bool threaded;
    bool automatic;
    struct cache_model *model; /* Observer's thread. NULL: nothing is sampled */
    uint64_t reads_seen;
    uint64_t dropped_seen;

    pthread_mutex_t mutex; /* Guards the rest */
    pthread_cond_t cond;
    bool stop;
    struct tiers_curve curve;
    struct hit_windows windows;
    uint64_t opened_ms;
    const struct policy_type *policy; /* The current one */
    struct policy_choice choice;      /* If `automatic`, its policy is the wanted one */
    struct policy_choice_decision decision;
    uint64_t switches;
};

/* ---- Opening and closing ---- */

/* Only for a built-in policy. The automatic choice never meets another one. */
static size_t policy_number(const struct policy_type *policy)
{
    size_t i = 0;

    while (policy_at(i) != policy) {
        assert(policy_at(i) != NULL);
        i++;
    }
    return i;
}

static int simulation_open(struct observer *observer)
{
    struct cache_model_options options = {.hot_bytes = observer->tiers->options.hot_bytes,
                                          .now_ms = observer->opened_ms};

    observer->model = cache_model_new(&options);
    if (observer->model == NULL) {
        return TIERS_NO_MEMORY;
    }
    cache_model_curve(observer->model, &observer->curve);
    sampler_threshold_set(observer->tiers->sampler, cache_model_threshold(observer->model));
    return 0;
}

int observer_open(struct tiers *tiers, const struct observer_options *options,
                  struct observer **ret_observer)
{
    struct observer *observer = calloc(1, sizeof(*observer));

    assert(options->curve || !options->automatic);
    if (observer == NULL) {
        return TIERS_NO_MEMORY;
    }
    observer->tiers = tiers;
    observer->opened_ms = engine_now_ms(tiers);
    observer->policy = options->policy;
    observer->automatic = options->automatic;
    observer->choice =
        (struct policy_choice){.policy = options->automatic ? policy_number(options->policy) : 0,
                               .switched_ms = observer->opened_ms};
    if (options->curve && simulation_open(observer) != 0) {
        free(observer);
        return TIERS_NO_MEMORY;
    }
    clock_condition_init(&observer->cond);
    pthread_mutex_init(&observer->mutex, NULL);
    *ret_observer = observer;
    return 0;
}

void observer_close(struct observer *observer)
{
    if (observer->threaded) {
        pthread_mutex_lock(&observer->mutex);
        observer->stop = true;
        pthread_cond_signal(&observer->cond);
        pthread_mutex_unlock(&observer->mutex);
        pthread_join(observer->thread, NULL);
    }
    pthread_cond_destroy(&observer->cond);
    pthread_mutex_destroy(&observer->mutex);
    cache_model_free(observer->model);
    free(observer);
}

/* ---- A step ---- */

static size_t samples_take(struct observer *observer)
{
    struct sample batch[BATCH_SAMPLES];
    size_t n = 0, taken = 0;

    do {
        taken = sampler_pop(observer->tiers->sampler, batch, BATCH_SAMPLES);
        cache_model_feed(observer->model, batch, taken);
        n += taken;
    } while (taken == BATCH_SAMPLES && n < STEP_SAMPLES_MAX);
    return n;
}

/* Adapts the simulation, and what the sampler takes. True: a window has ended. */
static bool simulation_step(struct observer *observer, uint64_t now_ms, uint64_t reads)
{
    struct sampler *sampler = observer->tiers->sampler;
    uint64_t dropped = sampler_dropped(sampler), excluded[SAMPLER_EXCLUDED_MAX];
    struct cache_model_step step = {.now_ms = now_ms,
                                    .reads = reads - observer->reads_seen,
                                    .dropped = dropped - observer->dropped_seen};
    bool ended = cache_model_step(observer->model, &step);

    observer->reads_seen = reads;
    observer->dropped_seen = dropped;
    size_t n_excluded = cache_model_excluded(observer->model, excluded);
    sampler_exclude(sampler, excluded, n_excluded);
    sampler_threshold_set(sampler, cache_model_threshold(observer->model));
    return ended;
}

/* Decides on a new policy, but not while a switch is pending. True: the mover should switch. The
 * caller holds the mutex. */
static bool policy_choose(struct observer *observer, uint64_t now_ms)
{
    const struct tiers_curve *curve = &observer->curve;
    const struct tiers_curve_point *point = &curve->points[curve->point_now];

    if (policy_at(observer->choice.policy) != observer->policy) {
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
    policy_choice_step(&observer->choice, &input, &observer->decision);
    return observer->decision.switched;
}

/* True: there were samples. */
static bool observer_update(struct observer *observer)
{
    size_t n = 0;
    uint64_t now_ms = engine_now_ms(observer->tiers);

    if (observer->model != NULL) {
        n = samples_take(observer);
    }
    struct tiers_stats stats = {0};
    engine_counters_sum(observer->tiers, &stats);
    bool ended = false;
    if (observer->model != NULL) {
        ended =
            simulation_step(observer, now_ms, stats.hits_hot + stats.hits_warm + stats.hits_cold);
    }
    pthread_mutex_lock(&observer->mutex);
    const uint64_t totals[HIT_WINDOWS_COUNTERS] = {stats.hits_hot, stats.hits_warm, stats.hits_cold,
                                                   stats.misses};
    hit_windows_read(&observer->windows, now_ms, totals);
    if (observer->model != NULL) {
        cache_model_curve(observer->model, &observer->curve);
        observer->curve.samples_dropped = observer->dropped_seen;
    }
    bool wanted = ended && observer->automatic && policy_choose(observer, now_ms);
    pthread_mutex_unlock(&observer->mutex);
    if (wanted) {
        mover_wake(observer->tiers->mover);
    }
    return n > 0;
}

void observer_step(struct observer *observer)
{
    assert(!observer->threaded);
    (void)observer_update(observer);
}

/* ---- The thread ---- */

/* True: the thread must stop. */
static bool sleep_for(struct observer *observer, unsigned ms)
{
    const struct timespec until = clock_deadline(ms);
    pthread_mutex_lock(&observer->mutex);
    int rc = 0;
    while (rc == 0 && !observer->stop) {
        rc = pthread_cond_timedwait(&observer->cond, &observer->mutex, &until);
    }
    assert(rc == 0 || rc == ETIMEDOUT);
    bool stop = observer->stop;
    pthread_mutex_unlock(&observer->mutex);
    return stop;
}

static void *observer_run(void *argument)
{
    pthread_setname_np(pthread_self(), "tiers observer");
    struct observer *observer = argument;

    /* On Linux this changes the calling thread only. If it is refused, the priority stays the
     * same. */
    (void)setpriority(PRIO_PROCESS, (id_t)gettid(), NICE_LEAST);
    bool busy = true;
    while (!sleep_for(observer, busy ? BUSY_SLEEP_MS : IDLE_SLEEP_MS)) {
        busy = observer_update(observer);
    }
    return NULL;
}

int observer_start(struct observer *observer)
{
    assert(!observer->threaded);
    if (pthread_create(&observer->thread, NULL, observer_run, observer) != 0) {
        return TIERS_NO_MEMORY;
    }
    observer->threaded = true;
    return 0;
}

/* ---- For other threads ---- */

void observer_curve(struct observer *observer, struct tiers_curve *ret_curve)
{
    pthread_mutex_lock(&observer->mutex);
    *ret_curve = observer->curve;
    pthread_mutex_unlock(&observer->mutex);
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

void observer_placement(struct observer *observer, struct tiers_placement *placement)
{
    static const uint64_t spans_ms[TIERS_PLACEMENT_WINDOWS] = {10000, 60000, 300000};
    struct tiers_stats stats = {0};

    engine_counters_sum(observer->tiers, &stats);
    uint64_t now_ms = engine_now_ms(observer->tiers);
    const uint64_t totals[HIT_WINDOWS_COUNTERS] = {stats.hits_hot, stats.hits_warm, stats.hits_cold,
                                                   stats.misses};
    placement->total = hits_of(totals, now_ms - observer->opened_ms);
    pthread_mutex_lock(&observer->mutex);
    uint64_t growth[HIT_WINDOWS_COUNTERS];
    for (size_t i = 0; i < TIERS_PLACEMENT_WINDOWS; i++) {
        uint64_t span_ms =
            hit_windows_growth(&observer->windows, now_ms, spans_ms[i], totals, growth);
        placement->windows[i] = hits_of(growth, span_ms);
    }
    placement->policy = (struct tiers_placement_policy){
        .name = observer->policy->name,
        .automatic = observer->automatic,
        .reason = observer->automatic ? policy_choice_reason_text(observer->decision.reason)
                                      : "the settings name this policy",
        .best = (observer->automatic ? policy_at(observer->decision.best) : observer->policy)->name,
        .gain = observer->decision.gain,
        .in_use_ms = now_ms - observer->choice.switched_ms,
        .switches = observer->switches};
    pthread_mutex_unlock(&observer->mutex);
}

const struct policy_type *observer_policy_wanted(struct observer *observer)
{
    pthread_mutex_lock(&observer->mutex);
    const struct policy_type *wanted = policy_at(observer->choice.policy);
    bool differs = observer->automatic && wanted != observer->policy;
    pthread_mutex_unlock(&observer->mutex);
    return differs ? wanted : NULL;
}

void observer_policy_switched(struct observer *observer, int error)
{
    pthread_mutex_lock(&observer->mutex);
    if (error == 0) {
        observer->policy = policy_at(observer->choice.policy);
        observer->switches++;
    } else {
        observer->choice.policy = policy_number(observer->policy);
    }
    pthread_mutex_unlock(&observer->mutex);
}

void observer_stats(struct observer *observer, struct tiers_stats *stats)
{
    pthread_mutex_lock(&observer->mutex);
    stats->policy_switches = observer->switches;
    stats->samples = observer->curve.samples;
    stats->samples_dropped = observer->curve.samples_dropped;
    pthread_mutex_unlock(&observer->mutex);
}
