/* `tierbench replay`: each round writes all keys, warms up and measures. The report follows the
 * last round. The loading threads end before the measuring threads begin. The main thread only
 * watches the time.
 *
 * During the first round, a signal ends the process at once. Later, a signal aborts the current
 * round, and the completed rounds are reported first. They are also reported if a later round
 * cannot load its keys.
 */
#include "tierbench/replay/replay.h"

#include "tierbench/base/clock.h"
#include "tierbench/base/ending_signals.h"
#include "tierbench/base/pace.h"
#include "tierbench/base/text.h"
#include "tierbench/replay/files.h"
#include "tierbench/replay/loading.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define WATCH_NS      10000000
#define WATCHES_SHOWN 50 /* The progress line is updated once in this many periods of WATCH_NS */

/* Whether at least `calls` requests have ended. Always false if `calls` is 0, which means no limit.
 */
static bool calls_completed(struct replay *replay, uint64_t calls)
{
    return calls > 0 && atomic_load_explicit(&replay->completed, memory_order_relaxed) >= calls;
}

/* Tracks the longest time without a successful response. `passed_ns` is the time since the previous
 * check. */
static void watch_silence(struct replay *replay, uint64_t passed_ns)
{
    uint64_t good = atomic_load(&replay->completed);

    good -= atomic_load(&replay->failures);
    replay->silent_ns += passed_ns;
    if ((int64_t)(good - replay->answered) > 0) {
        replay->answered = good;
        replay->silent_ns = 0;
    } else if (atomic_load(&replay->phase) == REPLAY_MEASURE &&
               replay->silent_ns > replay->silence_ns) {
        replay->silence_ns = replay->silent_ns;
    }
}

/* Waits and shows the progress until the time `until_ns`, until `calls` requests have ended (0: no
 * such limit), or until a failure. */
static void watch_workers(struct replay *replay, const char *doing, uint64_t until_ns,
                          uint64_t calls)
{
    bool shown = isatty(STDERR_FILENO) != 0;
    const struct timespec pause = {.tv_nsec = WATCH_NS};
    uint64_t watched_ns = clock_now_ns();

    for (uint64_t i = 0; clock_now_ns() < until_ns && !atomic_load(&replay->failed) &&
                         !calls_completed(replay, calls);
         i++) {
        nanosleep(&pause, NULL);
        uint64_t now_ns = clock_now_ns();
        watch_silence(replay, now_ns - watched_ns);
        watched_ns = now_ns;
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
    replay->answered = 0;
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
    replay->silent_ns = 0;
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
    if (requests > 0) {
        /* With a fixed number of requests, measure up to the time at which a worker finished the
         * last one. This thread only polls, and so notices the end late. */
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
    if (replay_counts_answered(counts) == 0) {
        bool sent = replay_counts_errors(counts) + counts->unfinished > 0;
        report->rounds_unanswered += sent;
        report->rounds_idle += !sent;
    }
    replay_counts_add(&report->counts, counts);
    report->seconds += seconds;
}

/* Records which nodes disappeared or restarted, and returns the summed growth of the nodes'
 * counters. The sum is meaningless if a node has disappeared or restarted in any round. */
static struct replay_hits add_nodes(struct replay_report *report,
                                    const struct replay_reading *before,
                                    const struct replay_reading *after)
{
    struct replay_hits grown = {0};
    size_t n_counted = 0;

    for (size_t i = 0; i < report->options->n_addresses; i++) {
        struct replay_node *node = &report->nodes[i];
        bool began = before->statuses[i] == 200, ended = after->statuses[i] == 200;
        node->lost |= began ? !ended : !node->absent;
        node->restarted |= report->series.restarted[i];
        if (began && ended) {
            node->restarted |= !replay_hits_add(&grown, &before->hits[i], &after->hits[i]);
            n_counted++;
        }
        if (began && !ended) {
            report->hits_unknown = "a node did not answer at the end";
        } else if (node->restarted) {
            report->hits_unknown = "a node restarted during the measurement";
        } else if (!began && ended) {
            report->hits_unknown = "a node did not answer at the start";
        }
    }
    if (n_counted == 0 && report->hits_unknown == NULL) {
        report->hits_unknown = "no node answered";
    }
    report->nodes_counted = n_counted < report->nodes_counted ? n_counted : report->nodes_counted;
    return grown;
}

static void add_hits(struct replay_report *report, const struct replay_hits *grown)
{
    static const enum figure_id ids[REPLAY_TIERS] = {FIGURE_share_hot, FIGURE_share_warm,
                                                     FIGURE_share_cold};
    static const struct replay_hits none;
    const uint64_t hits[REPLAY_TIERS] = {grown->hot, grown->warm, grown->cold};
    uint64_t reads = hits[0] + hits[1] + hits[2];

    (void)replay_hits_add(&report->hits, &none, grown);
    for (size_t tier = 0; tier < REPLAY_TIERS; tier++) {
        if (report->hits_unknown != NULL) {
            report->figures[ids[tier]].n = 0;
        } else if (reads > 0) {
            figure_add(&report->figures[ids[tier]], (double)hits[tier] / (double)reads);
        }
    }
}

/* Loads and measures one round. Adds its results to the report, unless the replay fails. */
static void run_round(struct replay *replay, uint64_t round, struct replay_report *report)
{
    const struct replay_options *options = replay->options;
    struct replay_counts counts = {0};
    struct replay_reading before, after;
    double seconds = 0, load_seconds = 0;

    replay->round = round;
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
    replay_metrics_ask(options, options->timeout, &before);
    source_rewind(replay->source);
    atomic_store(&replay->completed, 0);
    replay->began_ns = clock_now_ns();
    if (round == 0 && (options->json || options->report[0] != '\0')) {
        replay_series_start(&report->series, replay, &before);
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
    report->load_seconds += load_seconds;
    add_calls(report, &counts, seconds);
    replay_metrics_ask(options, options->timeout, &after);
    if (round == 0 && report->series.n > 0) {
        replay_series_finish(&report->series, &after, seconds_all);
    }
    struct replay_hits grown = add_nodes(report, &before, &after);
    add_hits(report, &grown);
}

/* Probes /metrics on all nodes. Warns about each node that does not answer, and fails the replay if
 * none answers. */
static void find_nodes(struct replay *replay, struct replay_report *report)
{
    const struct replay_options *options = replay->options;
    struct replay_reading reading;
    char why[REPLAY_FAILURE_BYTES];

    report->nodes_counted = replay_metrics_ask(options, options->timeout, &reading);
    for (size_t i = 0; i < options->n_addresses; i++) {
        int status = reading.statuses[i];
        report->nodes[i].absent = status != 200;
        if (status == 0 && report->nodes_counted > 0) {
            replay_warn(options->addresses[i], "no answer to GET /metrics; the replay goes on");
        } else if (status != 0 && status != 200) {
            text_format(why, sizeof(why), "GET /metrics got status %d.%s", status,
                        replay_remedy(status));
            replay_warn(options->addresses[i], why);
        }
    }
    if (report->nodes_counted == 0) {
        replay_fail(replay, options->http, "no node answers GET /metrics over HTTP/2");
    }
}

/* Writes the reports of the completed rounds. Returns the exit status. */
static int write_report(const struct replay *replay, struct replay_report *report)
{
    report->interrupted = atomic_load(&replay->failed);
    if (replay->failure[0] != '\0') {
        report->failure = replay->failure;
    } else if (report->interrupted && ending_signal() == 0) {
        report->failure = "its trace could not be made.";
    }
    bool answered = report->counts.statuses[200] > 0;
    if (!answered && report->options->output[0] != '\0') {
        replay_warn(report->options->output, "no request succeeded; the findings there say more");
    }
    bool good = answered && report->counts.wrong == 0 && report->failure == NULL;
    return replay_files_write(report) == 0 && good ? 0 : 1;
}

static int run_replay(const struct replay_options *options, struct source *source)
{
    struct replay replay = {.options = options, .source = source};
    struct replay_report *report = calloc(1, sizeof(*report));
    int result = 1;

    if (report == NULL) {
        replay_fail(&replay, "start", "out of memory");
        return 1;
    }
    report->options = options;
    report->keys = source->keys;
    report->trace = &source->trace;
    /* Note whether all rounds send the same requests. They do with a trace file. With --load 0 (the
     * keys are already in the cluster), a generated trace is reused too: a newly generated one
     * would have keys that the cluster lacks. */
    report->same_requests = options->source.trace != NULL ||
                            (source->from_trace && options->load == 0 && options->rounds > 1);
    report->seed = source_seed(source, &options->source);
    source_describe(source, &options->source, report->load, sizeof(report->load));
    find_nodes(&replay, report);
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
    if (done.rounds > 0) {
        report->options = &done;
        result = write_report(&replay, report);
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
    int result = 2;
    if (pace_check(options.speed, source.timed) == 0) {
        result = run_replay(&options, &source);
    }
    source_close(&source);
    ending_raise();
    return result;
}
