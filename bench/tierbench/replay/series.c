/* See series.h. The lock guards only `runs`. */
#include "tierbench/replay/series.h"

#include "tierbench/base/clock.h"

#include <string.h>

static void add_sample(struct replay_series *series, const struct replay_hits *hits, double seconds)
{
    if (series->n > 0) {
        const struct replay_sample *last = &series->samples[series->n - 1];
        if (seconds <= last->seconds || hits->hot < last->hot || hits->warm < last->warm ||
            hits->cold < last->cold) {
            return;
        }
    }
    if (series->n == REPLAY_SAMPLES_MAX) {
        series->n /= 2;
        for (size_t i = 1; i < series->n; i++) {
            series->samples[i] = series->samples[2 * i];
        }
        series->interval *= 2;
    }
    uint64_t completed = series->n > 0 ? atomic_load(&series->replay->completed) : 0;
    series->samples[series->n++] =
        (struct replay_sample){seconds, completed, hits->hot, hits->warm, hits->cold};
}

/* Waits for the next whole interval. Returns false if the series has been stopped. */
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

    while (wait_for_turn(series)) {
        struct replay_hits hits;
        if (replay_metrics_ask(series->replay->options, &hits) == series->n_nodes) {
            add_sample(series, &hits,
                       (double)(clock_now_ns() - series->replay->began_ns) / NS_PER_SECOND);
        }
    }
    return NULL;
}

void replay_series_start(struct replay_series *series, struct replay *replay,
                         const struct replay_hits *before, size_t n_nodes)
{
    pthread_condattr_t attributes;

    series->replay = replay;
    series->n_nodes = n_nodes;
    series->interval = replay->options->interval;
    add_sample(series, before, 0);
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

void replay_series_finish(struct replay_series *series, const struct replay_hits *after,
                          double seconds)
{
    /* Rates over a very short interval mean little. */
    if (series->n > 1 && seconds - series->samples[series->n - 1].seconds < series->interval / 2) {
        series->n--;
    }
    add_sample(series, after, seconds);
}
