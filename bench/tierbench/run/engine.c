/* Measures the tier engine with one policy.
 *
 * The calling thread opens the engine and writes every key once. The workers then run through
 * warm-up and measurement, while the calling thread takes samples. Finally it flushes, closes, and
 * fills in the result. The first error ends the run.
 *
 * The workers share struct run. Only the holder of its lock applies writes to the engine.
 */
#include "tierbench/run/engine.h"

#include "tierbench/base/clock.h"
#include "tierbench/run/process_usage.h"
#include "tierbench/run/worker.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define LOAD_GROUP     64 /* Keys in one atomic batch of writes while loading */
#define PROGRESS_EVERY 16384
#define WAIT_NS_MAX    10000000

void run_fail(struct run *run, const char *what, const char *why)
{
    if (!atomic_exchange(&run->failed, true)) {
        fprintf(stderr, "tierbench: %s: %s\n", what, why);
    }
    atomic_store(&run->phase, RUN_STOP);
}

static void on_ready(void *context)
{
    struct run *run = context;

    pthread_mutex_lock(&run->lock);
    pthread_cond_broadcast(&run->ready);
    pthread_mutex_unlock(&run->lock);
}

static void on_failed(void *context, int error, const char *detail)
{
    run_fail(context, tiers_strerror(error), detail);
    on_ready(context);
}

/* Waits until the engine accepts writes. Returns false if the run has failed. The caller holds the
 * lock. */
static bool write_ready(struct run *run)
{
    while (!tiers_apply_ready(run->tiers) && !atomic_load(&run->failed)) {
        struct timespec until;
        clock_gettime(CLOCK_REALTIME, &until);
        until.tv_sec++; /* Time out, in case the engine's background thread fails */
        pthread_cond_timedwait(&run->ready, &run->lock, &until);
    }
    return !atomic_load(&run->failed);
}

/* Puts or deletes the key with this number. Call this with the lock held, between
 * tiers_apply_begin() and tiers_apply_end(). */
static int write_one(struct run *run, uint64_t number, bool put)
{
    char key[WORKLOAD_KEY_BYTES + 1];
    bool existed;

    workload_key(number, key);
    if (!put) {
        return tiers_delete(run->tiers, TIERS_SPACE_USER, key, WORKLOAD_KEY_BYTES,
                            tiers_revision_next(run->tiers), &existed);
    }
    uint32_t value_bytes = source_value_bytes(run->source, number);
    workload_value(number, run->next_version++, run->value, value_bytes);
    run->put_bytes += WORKLOAD_KEY_BYTES + value_bytes;
    return tiers_put(run->tiers, TIERS_SPACE_USER, key, WORKLOAD_KEY_BYTES, run->value, value_bytes,
                     0, 0, tiers_revision_next(run->tiers));
}

void run_write(struct run *run, uint64_t first, uint64_t n, bool put)
{
    int error = 0;

    pthread_mutex_lock(&run->lock);
    if (write_ready(run)) {
        tiers_apply_begin(run->tiers, run->next_index++);
        for (uint64_t i = 0; i < n && error == 0; i++) {
            error = write_one(run, first + i, put);
        }
        tiers_apply_end(run->tiers);
        atomic_fetch_add_explicit(&run->writes, n, memory_order_relaxed);
    }
    pthread_mutex_unlock(&run->lock);
    if (error != 0) {
        run_fail(run, "write", tiers_strerror(error));
    }
}

/* Makes all writes durable. */
static void flush_engine(struct run *run)
{
    int error = tiers_flush(run->tiers);

    if (error != 0) {
        run_fail(run, "flush", tiers_strerror(error));
    }
}

static void load_engine(struct run *run, const char *policy)
{
    uint64_t keys = run->source->keys;
    bool shown = isatty(STDERR_FILENO) != 0;

    for (uint64_t first = 0; first < keys && !atomic_load(&run->failed); first += LOAD_GROUP) {
        run_write(run, first, keys - first < LOAD_GROUP ? keys - first : LOAD_GROUP, true);
        if (shown && first % PROGRESS_EVERY == 0) {
            fprintf(stderr, "\r\033[K%s: loading, %.0f %%", policy,
                    100 * (double)first / (double)keys);
        }
    }
    flush_engine(run);
}

/* Returns the bytes written to files so far.
 *
 * LMDB's bytes come from the kernel's I/O accounting. If the kernel has no such accounting,
 * *ret_by_kernel is false, and only the flushed keys and values count, not whole pages. The
 * kernel's count omits cold segments, which io_uring writes. Their bytes come from the engine,
 * which counts values without headers.
 */
static uint64_t written_so_far(struct run *run, bool *ret_by_kernel)
{
    struct process_usage usage;
    struct tiers_stats stats;

    process_usage(&usage);
    tiers_stats(run->tiers, &stats);
    *ret_by_kernel = usage.io_known;
    return (usage.io_known ? usage.written_bytes : stats.flushed_bytes) + stats.demoted_bytes +
           stats.compacted_bytes;
}

static void take_sample(struct run *run, uint64_t began_ns, struct run_result *result,
                        size_t samples_max)
{
    run_series_make_room(result->samples, &result->n_samples, samples_max,
                         &result->sample_interval);
    struct run_sample *sample = &result->samples[result->n_samples++];
    sample->seconds = (double)(clock_now_ns() - began_ns) / NS_PER_SECOND;
    sample->writes = atomic_load_explicit(&run->writes, memory_order_relaxed);
    tiers_stats(run->tiers, &sample->stats);
}

/* Drops the last sample if the final sample, at `seconds`, would follow within half an interval.
 * Rates over a very short interval mean little. */
static void drop_last_if_recent(struct run_result *result, double seconds)
{
    if (result->n_samples > 1 &&
        seconds - result->samples[result->n_samples - 1].seconds < result->sample_interval / 2) {
        result->n_samples--;
    }
}

static void show_progress(const struct run_result *result, const char *doing)
{
    struct run_rates rates;

    if (result->n_samples < 2 || isatty(STDERR_FILENO) == 0) {
        return;
    }
    run_series_rates(&result->samples[result->n_samples - 2],
                     &result->samples[result->n_samples - 1], &rates);
    fprintf(stderr, "\r\033[K%s: %s, %.0f s, %.0f reads/s, hot %.1f %%, cold %.2f %%",
            result->policy, doing, rates.seconds, rates.reads_per_second, rates.share_hot * 100,
            rates.share_cold * 100);
}

/* Whether the number of requests is limited, and the workers have taken them all. */
static bool requests_exhausted(const struct run *run)
{
    return run->source->requests_max > 0 &&
           atomic_load_explicit(&run->source->taken, memory_order_relaxed) >=
               run->source->requests_max;
}

/* Returns the time at which the next sample is due, as a value of clock_now_ns(). */
static uint64_t next_sample_ns(const struct run_result *result, uint64_t began_ns)
{
    return began_ns + (uint64_t)(result->sample_interval * NS_PER_SECOND) * result->n_samples;
}

/* Takes samples until `until_ns`, or until the requests or the run end. */
static void watch_workers(struct run *run, const char *doing, uint64_t began_ns, uint64_t until_ns,
                          struct run_result *result, size_t samples_max)
{
    uint64_t next_ns = next_sample_ns(result, began_ns);

    for (uint64_t now_ns = clock_now_ns();
         now_ns < until_ns && !atomic_load(&run->failed) && !requests_exhausted(run);
         now_ns = clock_now_ns()) {
        if (now_ns >= next_ns) {
            take_sample(run, began_ns, result, samples_max);
            show_progress(result, doing);
            next_ns = next_sample_ns(result, began_ns);
            continue;
        }
        uint64_t wait_ns = (next_ns < until_ns ? next_ns : until_ns) - now_ns;
        struct timespec pause = {.tv_nsec = (long)(wait_ns < WAIT_NS_MAX ? wait_ns : WAIT_NS_MAX)};
        nanosleep(&pause, NULL);
    }
}

static uint64_t seconds_ns(double seconds)
{
    return (uint64_t)(seconds * NS_PER_SECOND);
}

static void measure_engine(struct run *run, struct run_result *result, size_t samples_max)
{
    const struct run_options *options = run->options;
    struct run_worker **workers = calloc(options->threads, sizeof(struct run_worker *));

    if (workers == NULL) {
        run_fail(run, "start", tiers_strerror(TIERS_NO_MEMORY));
        return;
    }
    source_rewind(run->source);
    /* Skip the warm-up if --requests fixes the number of requests: all of them are then measured.
     */
    bool warms_up = run->source->requests_max == 0 && options->warmup > 0;
    if (!warms_up) {
        atomic_store(&run->phase, RUN_MEASURE);
    }
    uint64_t first_ns = clock_now_ns(), began_ns = first_ns;
    run->began_ns = first_ns;
    result->sample_interval = options->interval;
    take_sample(run, first_ns, result, samples_max);
    result->before = result->samples[0].stats;
    for (uint64_t i = 0; i < options->threads && !atomic_load(&run->failed); i++) {
        workers[i] = run_worker_start(run, i);
    }
    if (warms_up) {
        watch_workers(run, "warming up", first_ns, first_ns + seconds_ns(options->warmup), result,
                      samples_max);
        tiers_stats(run->tiers, &result->before);
        began_ns = clock_now_ns();
        if (!atomic_load(&run->failed)) {
            atomic_store(&run->phase, RUN_MEASURE);
        }
    }
    watch_workers(run, "measuring", first_ns,
                  run->source->requests_max > 0 ? UINT64_MAX
                                                : began_ns + seconds_ns(options->seconds),
                  result, samples_max);
    if (run->source->requests_max == 0) {
        atomic_store(&run->phase, RUN_STOP);
    }
    uint64_t ended_ns = began_ns + 1;
    for (uint64_t i = 0; i < options->threads; i++) {
        uint64_t worker_ns = run_worker_join(workers[i], result);
        ended_ns = worker_ns > ended_ns ? worker_ns : ended_ns;
    }
    result->seconds = (double)(ended_ns - began_ns) / NS_PER_SECOND;
    tiers_stats(run->tiers, &result->after);
    drop_last_if_recent(result, (double)(clock_now_ns() - first_ns) / NS_PER_SECOND);
    take_sample(run, first_ns, result, samples_max);
    free(workers);
}

/* Writes all keys into the opened engine, runs the workload, and stores the measurements in
 * `result`. */
static void use_engine(struct run *run, struct run_result *result, size_t samples_max,
                       const struct process_usage *at_start)
{
    struct process_usage usage;
    uint64_t start_bytes = written_so_far(run, &result->written_by_kernel);
    uint64_t loaded_bytes, began_ns = clock_now_ns();

    load_engine(run, result->policy);
    result->load_seconds = (double)(clock_now_ns() - began_ns) / NS_PER_SECOND;
    result->loading.put_bytes = run->put_bytes;
    loaded_bytes = written_so_far(run, &result->written_by_kernel);
    result->loading.disk_bytes = loaded_bytes - start_bytes;
    if (!atomic_load(&run->failed)) {
        measure_engine(run, result, samples_max);
    }
    if (!atomic_load(&run->failed)) {
        flush_engine(run);
    }
    result->running.put_bytes = run->put_bytes - result->loading.put_bytes;
    result->running.disk_bytes = written_so_far(run, &result->written_by_kernel) - loaded_bytes;
    process_usage(&usage);
    result->memory_bytes = usage.anonymous_bytes > at_start->anonymous_bytes
                               ? usage.anonymous_bytes - at_start->anonymous_bytes
                               : 0;
    result->mapped_bytes = usage.mapped_bytes;
    if (isatty(STDERR_FILENO) != 0) {
        fputs("\r\033[K", stderr);
    }
}

static int open_engine(struct run *run, const char *policy, const char *warm_dir,
                       const char *cold_dir)
{
    const struct run_options *options = run->options;
    struct tiers_options engine;
    char error_text[512] = "";

    tiers_options_init(&engine);
    engine.warm_dir = warm_dir;
    engine.cold_dir = cold_dir;
    engine.hot_bytes = options->hot_bytes;
    engine.warm_bytes = options->warm_bytes;
    engine.read_depth_max = (uint32_t)options->depth;
    engine.direct_io = options->direct_io != 0;
    engine.policy = policy;
    engine.context = run;
    engine.on_ready = on_ready;
    engine.on_failed = on_failed;
    int error = tiers_open(&engine, &run->tiers, error_text, sizeof(error_text));
    if (error != 0) {
        run_fail(run, policy, error_text[0] != '\0' ? error_text : tiers_strerror(error));
    }
    return error;
}

bool run_engine(const struct run_options *options, struct source *source, const char *policy,
                const char *warm_dir, const char *cold_dir, struct run_result *result,
                size_t samples_max)
{
    struct run run = {.options = options,
                      .source = source,
                      .lock = PTHREAD_MUTEX_INITIALIZER,
                      .ready = PTHREAD_COND_INITIALIZER,
                      .next_index = 1};
    struct process_usage at_start;

    snprintf(result->policy, sizeof(result->policy), "%s", policy);
    result->sample_share = source->from_trace ? source->trace.traits.sample_share : 1;
    process_usage(&at_start);
    run.value = malloc(source_value_bytes_max(source));
    if (run.value == NULL) {
        run_fail(&run, policy, tiers_strerror(TIERS_NO_MEMORY));
        return false;
    }
    if (open_engine(&run, policy, warm_dir, cold_dir) == 0) {
        use_engine(&run, result, samples_max, &at_start);
        int error = tiers_close(run.tiers);
        if (error != 0) {
            run_fail(&run, "closing", tiers_strerror(error));
        }
    }
    free(run.value);
    return !atomic_load(&run.failed);
}
