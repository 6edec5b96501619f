/* Converts the results of `tierbench replay` to JSON. A round is one repetition of the measurement.
 * Most counts are given as the mean per round, rounded up so that a single error does not become 0.
 * Latencies cover all rounds together. All functions return NULL if out of memory. */
#include "tierbench/replay/export.h"

#include "tierbench/base/results.h"
#include "tierbench/replay/findings.h"

#include <math.h>

/* Returns the mean of `count` per round, rounded up. */
static json_t *json_of_count(const struct replay_report *report, uint64_t count)
{
    uint64_t rounds = report->options->rounds;

    return json_integer((json_int_t)((count + rounds - 1) / rounds));
}

static json_t *json_of_latency(const struct replay_report *report, enum replay_call call)
{
    const struct latency *latency = &report->counts.latencies[call];
    enum figure_id rate = call == REPLAY_READ ? FIGURE_reads_per_second : FIGURE_writes_per_second;
    json_t *object = json_pack("{s:o, s:f}", "answered", json_of_count(report, latency->count),
                               "per_second", figure_interval(rate, &report->figures[rate]).mean);
    int error = 0;

    for (size_t i = 0; i < REPLAY_QUANTILES; i++) {
        char name[16];
        snprintf(name, sizeof(name), "%s_us", replay_quantile_names[i]);
        error |= json_object_set_new(object, name,
                                     json_real(latency_quantile_us(latency, replay_quantiles[i])));
    }
    error |= json_object_set_new(object, "mean_us", json_real(latency_mean_us(latency)));
    return results_unless(error, object);
}

static json_t *json_of_statuses(const struct replay_report *report)
{
    json_t *object = json_object();
    int error = 0;

    for (size_t status = 0; status < REPLAY_STATUS_MAX; status++) {
        char name[16];
        snprintf(name, sizeof(name), "%zu", status);
        if (report->counts.statuses[status] > 0) {
            error |= json_object_set_new(object, name,
                                         json_of_count(report, report->counts.statuses[status]));
        }
    }
    return results_unless(error, object);
}

/* Returns the number of reads by tier, or JSON null if they are unknown. */
static json_t *json_of_hits(const struct replay_report *report)
{
    const struct replay_hits *hits = &report->hits;

    if (report->hits_unknown != NULL) {
        return json_null();
    }
    return json_pack("{s:o, s:o, s:o, s:o}", "hot", json_of_count(report, hits->hot), "warm",
                     json_of_count(report, hits->warm), "cold", json_of_count(report, hits->cold),
                     "misses", json_of_count(report, hits->misses));
}

static json_t *json_of_tier_latency(const struct replay_report *report)
{
    const uint64_t calls[REPLAY_TIERS] = {report->hits.hot, report->hits.warm, report->hits.cold};
    json_t *object = json_object();
    int error = 0;

    for (size_t tier = 0; tier < REPLAY_TIERS && report->hits_unknown == NULL; tier++) {
        const struct replay_histogram *histogram = &report->hits.latencies[tier];
        if (histogram->count > 0) {
            error |= json_object_set_new(
                object, replay_tier_names[tier],
                json_pack("{s:o, s:f, s:f, s:f}", "calls", json_of_count(report, calls[tier]),
                          "mean_us", replay_histogram_mean_us(histogram), "p50_us",
                          replay_histogram_quantile_us(histogram, 0.5), "p99_us",
                          replay_histogram_quantile_us(histogram, 0.99)));
        }
    }
    if (error == 0 && json_object_size(object) == 0) {
        json_decref(object);
        return json_null();
    }
    return results_unless(error, object);
}

/* Returns the request rates and the tiers' shares of reads between two samples. Unknown shares are
 * JSON null. */
static json_t *json_of_interval(const struct replay_sample *from, const struct replay_sample *to)
{
    double hot = (double)(to->hot - from->hot), warm = (double)(to->warm - from->warm);
    double cold = (double)(to->cold - from->cold), reads = fmax(hot + warm + cold, 1);
    double seconds = to->seconds - from->seconds, failed = (double)(to->failures - from->failures);
    double answered = fmax((double)(to->completed - from->completed) - failed, 0);
    bool known = to->gaps == from->gaps;

    return json_pack(
        "{s:f, s:f, s:o, s:o, s:o, s:f}", "seconds", to->seconds, "requests_per_second",
        answered / seconds, "share_hot", known ? json_real(hot / reads) : json_null(), "share_warm",
        known ? json_real(warm / reads) : json_null(), "share_cold",
        known ? json_real(cold / reads) : json_null(), "errors_per_second", failed / seconds);
}

static json_t *json_of_series(const struct replay_series *series)
{
    json_t *array = json_array();
    int error = 0;

    for (size_t i = 1; i < series->n; i++) {
        error |= json_array_append_new(
            array, json_of_interval(&series->samples[i - 1], &series->samples[i]));
    }
    return results_unless(error, array);
}

/* Returns a summary of the failures. Its counts are sums over all rounds, not means. */
static json_t *json_of_failures(const struct replay_report *report)
{
    uint64_t errors = replay_counts_errors(&report->counts);
    uint64_t requests = errors + replay_counts_answered(&report->counts);

    return json_pack("{s:I, s:I, s:I, s:o}", "failed", (json_int_t)errors, "requests",
                     (json_int_t)requests, "rounds_unanswered",
                     (json_int_t)report->rounds_unanswered, "ended_by",
                     report->failure != NULL ? results_text(report->failure) : json_null());
}

json_t *replay_report_json(const struct replay_report *report)
{
    const struct replay_options *options = report->options;
    const struct replay_counts *counts = &report->counts;
    const struct {
        const char *name;
        json_t *value;
    } members[] = {
        {"load", results_text(report->load)},
        {"level", json_string(options->level)},
        {"load_seconds", json_real(report->load_seconds / (double)options->rounds)},
        {"seconds", json_real(report->seconds / (double)options->rounds)},
        {"read", json_of_latency(report, REPLAY_READ)},
        {"write", json_of_latency(report, REPLAY_WRITE)},
        {"statuses", json_of_statuses(report)},
        {"errors", json_of_count(report, replay_counts_errors(counts))},
        {"wrong", json_of_count(report, counts->wrong)},
        {"absent", json_of_count(report, counts->absent)},
        {"redirects", json_of_count(report, counts->redirects)},
        {"hits", json_of_hits(report)},
        {"threads", json_integer((json_int_t)options->threads)},
        {"in_flight", json_integer((json_int_t)options->in_flight)},
        {"speed", json_real(options->speed)},
        {"rate", json_real(options->rate)},
        {"prefix", json_string(options->prefix)},
        {"intervals", figure_intervals_json(report->figures)},
        {"series", json_of_series(&report->series)},
        {"tier_latency", json_of_tier_latency(report)},
        {"about",
         results_about_rounds("replay", !report->same_requests, report->seed, options->rounds)},
        {"findings", replay_report_findings(report)},
        {"notes", replay_report_notes(report)},
        {"failures", json_of_failures(report)},
    };
    json_t *root = json_object();
    int error = 0;

    for (size_t i = 0; i < sizeof(members) / sizeof(members[0]); i++) {
        error |= json_object_set_new(root, members[i].name, members[i].value);
    }
    return results_unless(error, root);
}
