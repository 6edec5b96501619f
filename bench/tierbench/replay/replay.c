/* `tierbench replay`: in each round it writes all keys, warms up and measures. Then it reports. The
 * threads that load end before those that measure begin. The main thread only watches the time.
 *
 * A signal ends the process at once during the first round. Later it ends only the current round;
 * the whole ones are reported first. */
#include "tierbench/replay/replay.h"

#include "tierbench/base/clock.h"
#include "tierbench/base/ending.h"
#include "tierbench/base/pace.h"
#include "tierbench/base/text.h"
#include "tierbench/replay/files.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define WATCH_NS      10000000
#define WATCHES_SHOWN 50 /* The progress is shown after this number of checks */

/* Whether `calls` calls have ended. */
static bool calls_completed(struct replay *replay, uint64_t calls)
{
    return calls > 0 && atomic_load_explicit(&replay->completed, memory_order_relaxed) >= calls;
}

/* Watches until `until_ns` on the clock, until `calls` calls have ended (0: no such limit), or
 * until a failure. */
static void watch_workers(struct replay *replay, const char *doing, uint64_t until_ns,
                          uint64_t calls)
{
    bool shown = isatty(STDERR_FILENO) != 0;
    const struct timespec pause = {.tv_nsec = WATCH_NS};
    uint64_t answered = 0, answered_ns = clock_now_ns();

    for (uint64_t i = 0; clock_now_ns() < until_ns && !atomic_load(&replay->failed) &&
                         !calls_completed(replay, calls);
         i++) {
        nanosleep(&pause, NULL);
        uint64_t good = atomic_load(&replay->completed), now_ns = clock_now_ns();
        good -= atomic_load(&replay->failures);
        if ((int64_t)(good - answered) > 0) {
            answered = good;
            answered_ns = now_ns;
        } else if (atomic_load(&replay->phase) == REPLAY_MEASURE &&
                   now_ns - answered_ns > replay->silence_ns) {
            replay->silence_ns = now_ns - answered_ns;
        }
        if (ending_signal() != 0) {
            atomic_store(&replay->failed, true);
            atomic_store(&replay->phase, REPLAY_STOP);
        }
        if (shown && i % WATCHES_SHOWN == 0) {
            fprintf(stderr, "\r\033[K%s: %s", doing,
                    text_count(atomic_load(&replay->completed), "request").text);
        }
    }
    if (shown) {
        fputs("\r\033[K", stderr);
    }
}

static struct replay_worker **start_workers(struct replay *replay)
{
    uint64_t n = replay->options->threads;
    struct replay_worker **workers = calloc(n, sizeof(struct replay_worker *));

    if (workers == NULL) {
        replay_fail(replay, "start", "out of memory");
        return NULL;
    }
    atomic_store(&replay->completed, 0);
    atomic_store(&replay->failures, 0);
    for (uint64_t i = 0; i < n && !atomic_load(&replay->failed); i++) {
        workers[i] = replay_worker_start(replay, i);
    }
    return workers;
}

static void join_workers(struct replay *replay, struct replay_worker **workers,
                         struct replay_counts *counts)
{
    for (uint64_t i = 0; workers != NULL && i < replay->options->threads; i++) {
        replay_worker_join(workers[i], counts);
    }
    free(workers);
}

static double seconds_since(uint64_t began_ns)
{
    return (double)(clock_now_ns() - began_ns) / NS_PER_SECOND;
}

static void load_cluster(struct replay *replay, struct replay_counts *counts, double *ret_seconds)
{
    atomic_store(&replay->phase, REPLAY_LOAD);
    atomic_store(&replay->load, 0);
    uint64_t began_ns = clock_now_ns();
    struct replay_worker **workers = start_workers(replay);

    watch_workers(replay, "loading", UINT64_MAX, replay->source->keys);
    join_workers(replay, workers, counts);
    *ret_seconds = seconds_since(began_ns);
}

static void measure_cluster(struct replay *replay, struct replay_counts *counts,
                            double *ret_seconds)
{
    const struct replay_options *options = replay->options;
    uint64_t requests = replay->source->requests_max;
    bool warms_up = requests == 0 && options->warmup > 0;

    atomic_store(&replay->phase, warms_up ? REPLAY_WARMUP : REPLAY_MEASURE);
    uint64_t began_ns = replay->began_ns;
    struct replay_worker **workers = start_workers(replay);
    if (warms_up) {
        watch_workers(replay, "warming up", began_ns + (uint64_t)(options->warmup * NS_PER_SECOND),
                      0);
        began_ns = clock_now_ns();
        if (!atomic_load(&replay->failed)) {
            atomic_store(&replay->phase, REPLAY_MEASURE);
        }
    }
    uint64_t until_ns = began_ns + (uint64_t)(options->seconds * NS_PER_SECOND);
    watch_workers(replay, "measuring", requests > 0 ? UINT64_MAX : until_ns, requests);
    atomic_store(&replay->phase, REPLAY_STOP);
    *ret_seconds = seconds_since(began_ns);
    join_workers(replay, workers, counts);
    if (requests > 0) { /* This thread has noticed the end later */
        *ret_seconds = (double)(replay->ended_ns - began_ns) / NS_PER_SECOND;
    }
}

static void add_calls(struct replay_report *report, const struct replay_counts *counts,
                      double seconds)
{
    static const enum figure_id ids[REPLAY_CALLS][3] = {
        {FIGURE_reads_per_second, FIGURE_read_p50_us, FIGURE_read_p99_us},
        {FIGURE_writes_per_second, FIGURE_write_p50_us, FIGURE_write_p99_us}};

    for (size_t call = 0; call < REPLAY_CALLS; call++) {
        const struct latency *latency = &counts->latencies[call];
        figure_add(&report->figures[ids[call][0]], (double)latency->count / seconds);
        if (latency->count > 0) {
            figure_add(&report->figures[ids[call][1]], latency_quantile_us(latency, 0.5));
            figure_add(&report->figures[ids[call][2]], latency_quantile_us(latency, 0.99));
        }
    }
    replay_counts_add(&report->counts, counts);
    report->seconds += seconds;
}

/* If a node has disappeared or restarted in any round, the differences have no meaning. */
static void add_hits(struct replay_report *report, const struct replay_hits *before,
                     const struct replay_hits *after, bool same_nodes)
{
    static const enum figure_id ids[REPLAY_TIERS] = {FIGURE_share_hot, FIGURE_share_warm,
                                                     FIGURE_share_cold};
    const uint64_t hits[REPLAY_TIERS] = {after->hot - before->hot, after->warm - before->warm,
                                         after->cold - before->cold};
    uint64_t reads = hits[0] + hits[1] + hits[2];

    if (!same_nodes) {
        report->hits_unknown = "a node did not answer at the end";
    } else if (!replay_hits_add(&report->hits, before, after)) {
        report->hits_unknown = "a node restarted during the measurement";
    }
    for (size_t tier = 0; tier < REPLAY_TIERS; tier++) {
        if (report->hits_unknown != NULL) {
            report->figures[ids[tier]].n = 0;
        } else if (reads > 0) {
            figure_add(&report->figures[ids[tier]], (double)hits[tier] / (double)reads);
        }
    }
}

/* Adds a round to the report, unless the replay fails. */
static void run_round(struct replay *replay, uint64_t round, struct replay_report *report)
{
    const struct replay_options *options = replay->options;
    struct replay_counts counts = {0};
    struct replay_hits before, after;
    double seconds = 0, load_seconds = 0;

    replay->seed = options->source.seed + round;
    if (!report->same_requests &&
        source_begin_round(replay->source, &options->source, round) != 0) {
        atomic_store(&replay->failed, true);
    } else if (options->load != 0) {
        load_cluster(replay, &counts, &load_seconds);
    }
    if (atomic_load(&replay->failed)) {
        return;
    }
    size_t n_nodes = replay_metrics_ask(options, &before);
    source_rewind(replay->source);
    atomic_store(&replay->completed, 0);
    replay->began_ns = clock_now_ns();
    if (round == 0 && (options->json || options->report[0] != '\0')) {
        replay_series_start(&report->series, replay, &before, n_nodes);
    }
    measure_cluster(replay, &counts, &seconds);
    double seconds_all = seconds_since(replay->began_ns);
    replay_series_stop(&report->series);
    if (atomic_load(&replay->failed)) {
        return;
    }
    uint64_t sent = atomic_load(&replay->completed);
    report->sent_least = round == 0 || sent < report->sent_least ? sent : report->sent_least;
    report->sent_most = sent > report->sent_most ? sent : report->sent_most;
    report->silence_seconds = (double)replay->silence_ns / NS_PER_SECOND;
    report->nodes_counted = n_nodes;
    report->load_seconds += load_seconds;
    add_calls(report, &counts, seconds);
    bool same_nodes = replay_metrics_ask(options, &after) == n_nodes && n_nodes > 0;
    add_hits(report, &before, &after, same_nodes);
    if (round == 0 && report->series.n > 0 && report->hits_unknown == NULL) {
        replay_series_finish(&report->series, &after, seconds_all);
    }
}

static int run_replay(const struct replay_options *options, struct source *source)
{
    struct replay replay = {.options = options, .source = source};
    struct replay_report *report = calloc(1, sizeof(*report));
    struct replay_hits hits;
    int result = 1;

    if (report == NULL) {
        replay_fail(&replay, "start", "out of memory");
        return 1;
    }
    report->options = options;
    report->keys = source->keys;
    report->trace = &source->trace;
    /* Another generated trace has other keys, which only a new load brings. */
    report->same_requests = options->source.trace != NULL ||
                            (source->from_trace && options->load == 0 && options->rounds > 1);
    report->seed = source_seed(source, &options->source);
    source_describe(source, &options->source, report->load, sizeof(report->load));
    if (replay_metrics_ask(options, &hits) == 0) {
        replay_fail(&replay, options->http, "no node answers GET /metrics over HTTP/2");
    }
    struct replay_options done = *options;
    for (done.rounds = 0; done.rounds < options->rounds && !atomic_load(&replay.failed);) {
        if (options->rounds > 1 && isatty(STDERR_FILENO) != 0) {
            fprintf(stderr, "round %" PRIu64 " of %" PRIu64 "\n", done.rounds + 1, options->rounds);
        }
        if (done.rounds == 1) {
            ending_defer();
        }
        run_round(&replay, done.rounds, report);
        done.rounds += !atomic_load(&replay.failed);
    }
    if (!atomic_load(&replay.failed) || ending_signal() != 0) {
        report->options = &done;
        report->interrupted = done.rounds < options->rounds;
        bool good = report->counts.wrong == 0 && report->counts.statuses[200] > 0;
        result = replay_files_write(report) == 0 && good ? 0 : 1;
    }
    free(report);
    return result;
}

int replay_main(int argc, char **argv)
{
    struct replay_options options;
    struct source source;
    char error_text[512];
    int parsed = replay_options_parse(&options, argc, argv);

    if (parsed != 0) {
        return parsed > 0 ? 0 : 2;
    }
    if (replay_files_check(&options) != 0) {
        return 1;
    }
    if (source_open(&source, &options.source, error_text, sizeof(error_text)) != 0) {
        fprintf(stderr, "tierbench: %s\n", error_text);
        return 2;
    }
    int result = pace_check(options.speed, source.timed) == 0 ? run_replay(&options, &source) : 2;
    source_close(&source);
    ending_raise();
    return result;
}
