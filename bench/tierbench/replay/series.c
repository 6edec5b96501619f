/* A thread that samples the request counts and the nodes' metrics at intervals during a replay.
 * series->lock guards only the flag series->runs, which is cleared to stop the thread. */
#include "tierbench/replay/series.h"

#include "tierbench/base/clock.h"

#include <math.h>
#include <string.h>

/* A request for /metrics times out after the interval between two samples, or after this time if
 * that is longer. --timeout is the upper limit in both cases. */
#define ASK_SECONDS_MIN 1

/* Adds each tier's reads since the previous snapshot of the metrics to the sums. These reads are
 * unknown if no node answers, or if a node has left, returned or restarted; `gaps` then grows
 * instead. */
static void add_reading(struct replay_series *series, const struct replay_reading *reading)
{
    struct replay_hits grown = {0};
    bool any = false, steady = true;

    for (size_t i = 0; i < series->replay->options->n_addresses; i++) {
        bool answers = reading->statuses[i] == 200;
        steady &= answers == (series->last.statuses[i] == 200);
        series->last.statuses[i] = reading->statuses[i];
        if (!answers) {
            continue;
        }
        if (!replay_hits_add(&grown, &series->last.hits[i], &reading->hits[i])) {
            series->restarted[i] = true;
            steady = false;
        }
        series->last.hits[i] = reading->hits[i];
        any = true;
    }
    if (any && steady) {
        series->sums.hot += grown.hot;
        series->sums.warm += grown.warm;
        series->sums.cold += grown.cold;
    } else {
        series->sums.gaps++;
    }
}

static void add_sample(struct replay_series *series, const struct replay_reading *reading,
                       double seconds)
{
    add_reading(series, reading);
    if (seconds <= series->samples[series->n - 1].seconds) {
        return;
    }
    if (series->n == REPLAY_SAMPLES_MAX) {
        series->n /= 2;
        for (size_t i = 1; i < series->n; i++) {
            series->samples[i] = series->samples[2 * i];
        }
        series->interval *= 2;
    }
    series->sums.seconds = seconds;
    series->sums.completed = atomic_load(&series->replay->completed);
    series->sums.failures = atomic_load(&series->replay->failures);
    series->samples[series->n++] = series->sums;
}

/* Sleeps until the next sample is due, at a multiple of series->interval after the start of the
 * requests. Returns false if the sampling has been stopped. */
static bool wait_for_turn(struct replay_series *series)
{
    uint64_t began_ns = series->replay->began_ns;
    uint64_t interval_ns = (uint64_t)(series->interval * NS_PER_SECOND);
    uint64_t due_ns = began_ns + ((clock_now_ns() - began_ns) / interval_ns + 1) * interval_ns;
    struct timespec due = {.tv_sec = (time_t)(due_ns / NS_PER_SECOND),
                           .tv_nsec = (long)(due_ns % NS_PER_SECOND)};

    pthread_mutex_lock(&series->lock);
    while (series->runs && pthread_cond_timedwait(&series->stopped, &series->lock, &due) == 0) {
    }
    bool runs = series->runs;
    pthread_mutex_unlock(&series->lock);
    return runs;
}

static void *take_samples(void *argument)
{
    struct replay_series *series = argument;
    const struct replay_options *options = series->replay->options;

    while (wait_for_turn(series)) {
        struct replay_reading reading;
        replay_metrics_ask(options, fmin(options->timeout, fmax(series->interval, ASK_SECONDS_MIN)),
                           &reading);
        add_sample(series, &reading,
                   (double)(clock_now_ns() - series->replay->began_ns) / NS_PER_SECOND);
    }
    return NULL;
}

void replay_series_start(struct replay_series *series, struct replay *replay,
                         const struct replay_reading *before)
{
    pthread_condattr_t attributes;

    series->replay = replay;
    series->interval = replay->options->interval;
    series->last = *before;
    series->n = 1;
    pthread_mutex_init(&series->lock, NULL);
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(&series->stopped, &attributes);
    pthread_condattr_destroy(&attributes);
    series->runs = true;
    int error = pthread_create(&series->thread, NULL, take_samples, series);
    if (error != 0) {
        series->runs = false;
        replay_fail(replay, "thread", strerror(error));
    }
}

void replay_series_stop(struct replay_series *series)
{
    if (!series->runs) {
        return;
    }
    pthread_mutex_lock(&series->lock);
    series->runs = false;
    pthread_cond_signal(&series->stopped);
    pthread_mutex_unlock(&series->lock);
    pthread_join(series->thread, NULL);
    pthread_cond_destroy(&series->stopped);
    pthread_mutex_destroy(&series->lock);
}

void replay_series_finish(struct replay_series *series, const struct replay_reading *after,
                          double seconds)
{
    /* Replace the last sample if it is recent, because rates over a very short interval mean
     * little. */
    if (series->n > 1 && seconds - series->samples[series->n - 1].seconds < series->interval / 2) {
        series->n--;
    }
    add_sample(series, after, seconds);
}
