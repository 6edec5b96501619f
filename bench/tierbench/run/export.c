/* Writes the results of `tierbench run` as CSV or JSON. CSV columns and JSON fields have the same
 * names. Latencies are in microseconds, sizes in bytes.
 *
 * A round is one repetition of the measurement. The kinds of "call" are hot, warm and cold reads,
 * and writes. Each number of the summary is the mean of the rounds, except that the latencies of a
 * kind of call cover all rounds together.
 */
#include "tierbench/run/export.h"

#include "tierbench/base/results.h"
#include "tierbench/base/text.h"
#include "tierbench/run/advice.h"
#include "tierbench/run/findings.h"

#include <inttypes.h>

/* X(name, value): the summary of a result, without its latencies. */
#define SUMMARY(X)                                                                                 \
    X(seconds, result->seconds)                                                                    \
    X(load_seconds, result->load_seconds)                                                          \
    X(absent, (double)result->absent)                                                              \
    X(flushed_bytes, (double)(result->after.flushed_bytes - result->before.flushed_bytes))         \
    X(flushes, (double)(result->after.flushes - result->before.flushes))                           \
    X(demoted_bytes, (double)(result->after.demoted_bytes - result->before.demoted_bytes))         \
    X(compacted_bytes, (double)(result->after.compacted_bytes - result->before.compacted_bytes))   \
    X(promoted_warm_keys,                                                                          \
      (double)(result->after.promoted_warm_keys - result->before.promoted_warm_keys))              \
    X(promoted_hot_keys,                                                                           \
      (double)(result->after.promoted_hot_keys - result->before.promoted_hot_keys))                \
    X(evictions, (double)(result->after.evictions - result->before.evictions))                     \
    X(hot_bytes, (double)result->after.hot_bytes)                                                  \
    X(warm_bytes, (double)result->after.warm_used_bytes)                                           \
    X(cold_bytes, (double)result->after.cold_bytes)                                                \
    X(put_bytes, (double)result->running.put_bytes)                                                \
    X(written_bytes, (double)result->running.disk_bytes)                                           \
    X(write_amplification,                                                                         \
      run_write_amplification(result->running.disk_bytes, result->running.put_bytes))              \
    X(write_amplification_loading,                                                                 \
      run_write_amplification(result->loading.disk_bytes, result->loading.put_bytes))              \
    X(memory_bytes, (double)result->memory_bytes)                                                  \
    X(mapped_bytes, (double)result->mapped_bytes)                                                  \
    X(cost, cost->tiered)                                                                          \
    X(cost_in_memory, cost->memory)

/* X(name, value): the fields of one interval of the time series. */
#define SERIES(X)                                                                                  \
    X(seconds, rates.seconds)                                                                      \
    X(reads_per_second, rates.reads_per_second)                                                    \
    X(writes_per_second, rates.writes_per_second)                                                  \
    X(share_hot, rates.share_hot)                                                                  \
    X(share_warm, rates.share_warm)                                                                \
    X(share_cold, rates.share_cold)                                                                \
    X(flushed_bytes_per_second, rates.flushed_per_second)                                          \
    X(demoted_bytes_per_second, rates.demoted_per_second)                                          \
    X(compacted_bytes_per_second, rates.compacted_per_second)                                      \
    X(promoted_warm_per_second, rates.promoted_warm_per_second)                                    \
    X(promoted_hot_per_second, rates.promoted_hot_per_second)                                      \
    X(hot_bytes, (double)rates.hot_bytes)                                                          \
    X(warm_bytes, (double)rates.warm_bytes)                                                        \
    X(cold_bytes, (double)rates.cold_bytes)

/* The measured quantities that get CSV columns for their confidence intervals. */
static const enum figure_id interval_columns[] = {
    FIGURE_reads_per_second, FIGURE_writes_per_second,   FIGURE_share_hot,   FIGURE_share_warm,
    FIGURE_share_cold,       FIGURE_read_mean_us,        FIGURE_read_p50_us, FIGURE_read_p99_us,
    FIGURE_write_p99_us,     FIGURE_write_amplification, FIGURE_cost};

#define N_INTERVAL_COLUMNS (sizeof(interval_columns) / sizeof(interval_columns[0]))

struct summary {
#define X(name, value) double name;
    SUMMARY(X)
#undef X
};

static struct summary summarize(const struct run_outcome *outcome)
{
    struct summary summary = {0};

    for (size_t i = 0; i < outcome->n_rounds; i++) {
        const struct run_result *result = outcome->rounds[i];
        const struct run_cost *cost = &outcome->costs[i];
#define X(name, value) summary.name += (value) / (double)outcome->n_rounds;
        SUMMARY(X)
#undef X
    }
    return summary;
}

/* Returns the mean number of calls of one kind per round. It is rounded up, so that 0 means that no
 * such call happened. */
static uint64_t calls_per_round(const struct run_outcome *outcome, size_t call)
{
    return (outcome->latencies[call].count + outcome->n_rounds - 1) / outcome->n_rounds;
}

static const char *written_by(const struct run_result *result)
{
    return result->written_by_kernel ? "proc+engine" : "engine";
}

static void csv_head(FILE *out)
{
    fputs("policy,written_by", out);
#define X(name, value) fputs("," #name, out);
    SUMMARY(X)
#undef X
    for (size_t call = 0; call < RUN_CALLS; call++) {
        fprintf(out, ",%s_calls", run_call_names[call]);
        for (size_t i = 0; i < RUN_QUANTILES; i++) {
            fprintf(out, ",%s_%s_us", run_call_names[call], run_quantile_names[i]);
        }
    }
    fputs(",rounds", out);
    for (size_t i = 0; i < N_INTERVAL_COLUMNS; i++) {
        const char *name = figures[interval_columns[i]].name;
        fprintf(out, ",%s_mean,%s_low,%s_high", name, name, name);
    }
    for (size_t call = 0; call < RUN_CALLS; call++) {
        fprintf(out, ",%s_mean_us", run_call_names[call]);
    }
    fputc('\n', out);
}

static void csv_line(const struct run_outcome *outcome, FILE *out)
{
    struct summary summary = summarize(outcome);

    text_write_csv(out, outcome->rounds[0]->policy);
    fprintf(out, ",%s", written_by(outcome->rounds[0]));
#define X(name, value) fprintf(out, ",%.10g", summary.name);
    SUMMARY(X)
#undef X
    for (size_t call = 0; call < RUN_CALLS; call++) {
        fprintf(out, ",%" PRIu64, calls_per_round(outcome, call));
        for (size_t i = 0; i < RUN_QUANTILES; i++) {
            fprintf(out, ",%.3f", latency_quantile_us(&outcome->latencies[call], run_quantiles[i]));
        }
    }
    fprintf(out, ",%zu", outcome->n_rounds);
    for (size_t i = 0; i < N_INTERVAL_COLUMNS; i++) {
        enum figure_id id = interval_columns[i];
        if (outcome->figures[id].n == 0) {
            fputs(",,,", out);
            continue;
        }
        struct interval interval = figure_interval(id, &outcome->figures[id]);
        fprintf(out, ",%.10g,%.10g,%.10g", interval.mean, interval.low, interval.high);
    }
    for (size_t call = 0; call < RUN_CALLS; call++) {
        fprintf(out, ",%.3f", latency_mean_us(&outcome->latencies[call]));
    }
    fputc('\n', out);
}

int run_report_csv(const void *context, FILE *out)
{
    const struct run_report *report = context;

    csv_head(out);
    for (size_t i = 0; i < report->n_outcomes; i++) {
        csv_line(report->outcomes[i], out);
    }
    return 0;
}

int run_report_series(const void *context, FILE *out)
{
    const struct run_report *report = context;

    fputs("policy", out);
#define X(name, value) fputs("," #name, out);
    SERIES(X)
#undef X
    fputc('\n', out);
    for (size_t r = 0; r < report->n_outcomes; r++) {
        const struct run_result *result = report->outcomes[r]->rounds[0];
        for (size_t i = 1; i < result->n_samples; i++) {
            struct run_rates rates;
            run_series_rates(&result->samples[i - 1], &result->samples[i], &rates);
            text_write_csv(out, result->policy);
#define X(name, value) fprintf(out, ",%.10g", value);
            SERIES(X)
#undef X
            fputc('\n', out);
        }
    }
    return 0;
}

/* Returns the count, the latency quantiles and the mean latency of one kind of call. Returns NULL
 * if out of memory, like all functions below. */
static json_t *json_of_latency(const struct run_outcome *outcome, size_t call)
{
    const struct latency *latency = &outcome->latencies[call];
    json_t *object = json_pack("{s:I}", "calls", (json_int_t)calls_per_round(outcome, call));
    int error = 0;

    for (size_t i = 0; i < RUN_QUANTILES; i++) {
        char name[16];
        snprintf(name, sizeof(name), "%s_us", run_quantile_names[i]);
        error |= json_object_set_new(object, name,
                                     json_real(latency_quantile_us(latency, run_quantiles[i])));
    }
    error |= json_object_set_new(object, "mean_us", json_real(latency_mean_us(latency)));
    return results_unless(error, object);
}

static json_t *json_of_series(const struct run_result *result)
{
    json_t *array = json_array();

    for (size_t i = 1; array != NULL && i < result->n_samples; i++) {
        struct run_rates rates;
        int error = 0;
        json_t *object = json_object();
        run_series_rates(&result->samples[i - 1], &result->samples[i], &rates);
#define X(name, value) error |= json_object_set_new(object, #name, json_real(value));
        SERIES(X)
#undef X
        error |= json_array_append_new(array, object);
        if (error != 0) {
            json_decref(array);
            return NULL;
        }
    }
    return array;
}

static json_t *json_of_curve(const struct tiers_cost_curve *curve, double sample_share)
{
    json_t *array = json_array();
    int error = 0;

    for (size_t i = 0; i < curve->n; i++) {
        error |= json_array_append_new(array, json_pack("{s:f, s:f}", "bytes",
                                                        curve->points[i].bytes / sample_share,
                                                        "miss_ratio", 1 - curve->points[i].share));
    }
    return results_unless(error, array);
}

static json_t *json_of_split(const struct tiers_cost_split *split)
{
    return json_pack("{s:f, s:f, s:f, s:f, s:f, s:f, s:f, s:f}", "hot_bytes", split->hot_bytes,
                     "warm_bytes", split->warm_bytes, "cold_bytes", split->cold_bytes, "cost",
                     split->cost, "latency_us", split->latency_us, "share_hot", split->share_hot,
                     "share_warm", split->share_warm, "share_cold", split->share_cold);
}

static json_t *json_of_splits(const struct run_outcome *outcome, const struct run_splits *splits)
{
    json_t *frontier = json_array(), *doubts = json_array();
    int error = 0;

    for (size_t i = 0; i < splits->n_frontier; i++) {
        error |= json_array_append_new(frontier, json_of_split(&splits->frontier[i]));
    }
    run_advice_doubts(doubts, outcome, splits);
    return json_pack("{s:o, s:o, s:o, s:f, s:b, s:f, s:f, s:f, s:o, s:{s:f, s:f, s:f}}", "frontier",
                     results_unless(error, frontier), "measured", json_of_split(&splits->measured),
                     "cheapest", json_of_split(&splits->cheapest), "target_us", splits->target_us,
                     "feasible", (int)splits->cheapest.feasible, "memory_cost", splits->memory_cost,
                     "predicted_us", splits->predicted_us, "sample_share",
                     outcome->rounds[0]->sample_share, "doubts", doubts, "latencies_us", "memory",
                     splits->latencies.memory, "ssd", splits->latencies.ssd, "hdd",
                     splits->latencies.hdd);
}

static json_t *json_of_outcome(const struct run_report *report, const struct run_outcome *outcome)
{
    const struct run_result *first = outcome->rounds[0];
    json_t *object =
        json_pack("{s:s, s:s}", "policy", first->policy, "written_by", written_by(first));
    struct summary summary = summarize(outcome);
    struct run_splits splits;
    int error = 0;

#define X(name, value) error |= json_object_set_new(object, #name, json_real(summary.name));
    SUMMARY(X)
#undef X
    for (size_t call = 0; call < RUN_CALLS; call++) {
        error |= json_object_set_new(object, run_call_names[call], json_of_latency(outcome, call));
    }
    error |= json_object_set_new(object, "series", json_of_series(first));
    error |= json_object_set_new(object, "intervals", figure_intervals_json(outcome->figures));
    if (first->modelled) {
        error |= json_object_set_new(object, "curve",
                                     json_of_curve(&first->model.hot_curve, first->sample_share));
    }
    run_splits(report->options, outcome, &splits);
    if (splits.unknown != NULL) {
        error |= json_object_set_new(object, "splits_unknown", json_string(splits.unknown));
    } else {
        error |= json_object_set_new(object, "splits", json_of_splits(outcome, &splits));
    }
    return results_unless(error, object);
}

json_t *run_report_json(const struct run_report *report)
{
    const struct run_options *options = report->options;
    const struct tiers_cost_tiers *prices = &options->prices_each;
    json_t *policies = json_array();
    char cold[512];
    int error = 0;

    run_report_cold(report, cold, sizeof(cold));
    for (size_t i = 0; i < report->n_outcomes; i++) {
        error |= json_array_append_new(policies, json_of_outcome(report, report->outcomes[i]));
    }
    json_t *root = json_pack(
        "{s:o, s:o, s:b, s:I, s:I, s:I, s:o, s:{s:f, s:f, s:f}, s:f}", "load",
        results_text(report->load), "cold", results_text(cold), "cold_modelled",
        (int)options->cold_modelled, "threads", (json_int_t)options->threads, "hot_bytes_max",
        (json_int_t)options->hot_bytes, "warm_bytes_aim", (json_int_t)options->warm_bytes,
        "policies", results_unless(error, policies), "prices", "memory", prices->memory, "ssd",
        prices->ssd, "hdd", prices->hdd, "speed", options->speed);
    if (options->target_us > 0) {
        error |= json_object_set_new(root, "target_us", json_real(options->target_us));
    }
    error |= json_object_set_new(
        root, "about",
        results_about_rounds("run", !report->same_requests, report->seed, options->rounds));
    error |= json_object_set_new(root, "findings", run_report_findings(report));
    error |= json_object_set_new(root, "notes", run_report_notes(report));
    return results_unless(error, root);
}
