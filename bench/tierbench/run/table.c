/* Prints the results of `tierbench run` as plain text. */
#include "tierbench/run/table.h"

#include "tierbench/base/results.h"
#include "tierbench/base/text.h"
#include "tierbench/run/findings.h"
#include "tierbench/run/splits.h"

#include <inttypes.h>
#include <string.h>

#define MIB              1048576.0
#define SERIES_LINES_MAX 20

static void table_latencies(const struct run_outcome *outcome, FILE *out)
{
    fprintf(out, "%-6s %12s %12s", "calls", "number", "per second");
    for (size_t i = 0; i < RUN_QUANTILES; i++) {
        fprintf(out, " %7s us", run_quantile_names[i]);
    }
    fprintf(out, " %10s\n", "max us");
    for (size_t call = 0; call < RUN_CALLS; call++) {
        const struct latency *latency = &outcome->latencies[call];
        fprintf(out, "%-6s %12" PRIu64 " %12.0f", run_call_names[call], latency->count,
                (double)latency->count / outcome->seconds);
        for (size_t i = 0; i < RUN_QUANTILES; i++) {
            fprintf(out, " %10.1f", latency_quantile_us(latency, run_quantiles[i]));
        }
        fprintf(out, " %10.1f\n", (double)latency->max_ns / 1000);
    }
}

/* Prints the rates over time in at most SERIES_LINES_MAX lines. All lines but the last cover the
 * same number of samples. */
static void table_series(const struct run_result *result, FILE *out)
{
    size_t intervals = result->n_samples - 1;
    size_t step = (intervals + SERIES_LINES_MAX - 1) / SERIES_LINES_MAX;

    if (step == 0) {
        return;
    }
    fprintf(out, "\n%9s %10s %10s %7s %7s %7s %10s %10s %10s\n", "seconds", "reads/s", "writes/s",
            "hot %", "warm %", "cold %", "flush MB/s", "demot MB/s", "compa MB/s");
    for (size_t i = 0; i < intervals; i += step) {
        size_t end = i + step < intervals ? i + step : intervals;
        struct run_rates rates;
        run_series_rates(&result->samples[i], &result->samples[end], &rates);
        fprintf(out, "%9.1f %10.0f %10.0f", rates.seconds, rates.reads_per_second,
                rates.writes_per_second);
        if (rates.reads_per_second > 0) {
            fprintf(out, " %7.2f %7.2f %7.2f", rates.share_hot * 100, rates.share_warm * 100,
                    rates.share_cold * 100);
        } else {
            fprintf(out, " %7s %7s %7s", "-", "-", "-");
        }
        fprintf(out, " %10.1f %10.1f %10.1f\n", rates.flushed_per_second / 1e6,
                rates.demoted_per_second / 1e6, rates.compacted_per_second / 1e6);
    }
}

static void table_moves(const struct run_result *result, FILE *out)
{
    const struct tiers_stats *before = &result->before, *after = &result->after;

    fprintf(out,
            "\nmoved:    flushed %.1f MiB in %s, demoted %.1f MiB, compacted %.1f MiB; %" PRIu64
            " promoted to warm, %" PRIu64 " to hot, %" PRIu64 " evicted\n",
            (double)(after->flushed_bytes - before->flushed_bytes) / MIB,
            text_count(after->flushes - before->flushes, "transaction").text,
            (double)(after->demoted_bytes - before->demoted_bytes) / MIB,
            (double)(after->compacted_bytes - before->compacted_bytes) / MIB,
            after->promoted_warm_keys - before->promoted_warm_keys,
            after->promoted_hot_keys - before->promoted_hot_keys,
            after->evictions - before->evictions);
    fprintf(out, "tiers:    hot %.1f MiB with %s, warm %.1f MiB, cold %.1f MiB with %s in %s\n",
            (double)after->hot_bytes / MIB, text_count(after->hot_keys, "key").text,
            (double)after->warm_used_bytes / MIB, (double)after->cold_bytes / MIB,
            text_count(after->cold_keys, "key").text,
            text_count(after->cold_segments, "segment").text);
    fprintf(out,
            "written:  %.2f bytes for each byte put while loading, %.2f after (%.1f MiB put); %s\n",
            run_write_amplification(result->loading.disk_bytes, result->loading.put_bytes),
            run_write_amplification(result->running.disk_bytes, result->running.put_bytes),
            (double)result->running.put_bytes / MIB,
            result->written_by_kernel
                ? "LMDB's by /proc/self/io, cold segments' by the engine's counters"
                : "all by the engine's counters, LMDB's pages left out");
    fprintf(out, "memory:   %.1f MiB, and %.1f MiB of mapped files\n",
            (double)result->memory_bytes / MIB, (double)result->mapped_bytes / MIB);
    if (result->absent > 0) {
        fprintf(out, "absent:   %s of keys that the trace had deleted\n",
                text_count(result->absent, "read").text);
    }
}

static void table_cheapest(const struct run_report *report, const struct run_outcome *outcome,
                           FILE *out)
{
    struct run_splits splits;
    const struct tiers_cost_split *cheapest = &splits.cheapest;

    run_splits(report->options, outcome, &splits);
    if (splits.unknown != NULL) {
        fprintf(out, "cheapest: unknown. %s\n", splits.unknown);
        return;
    }
    fprintf(out,
            "cheapest: hot %.1f MiB, warm %.1f MiB, cold %.1f MiB for %.4f a month; estimated mean "
            "read %.1f us, %s the %g us asked for%s\n",
            cheapest->hot_bytes / MIB, cheapest->warm_bytes / MIB, cheapest->cold_bytes / MIB,
            cheapest->cost, cheapest->latency_us, cheapest->feasible ? "within" : "MISSING",
            splits.target_us,
            outcome->rounds[0]->sample_share < 1 ? "; for all keys, not only the sample" : "");
}

static void table_policy(const struct run_report *report, const struct run_outcome *outcome,
                         FILE *out)
{
    const struct run_result *first = outcome->rounds[0];
    const struct run_cost *cost = &outcome->costs[0];

    fprintf(out,
            "\n== %s: loaded in %.1f s, %.0f keys per second, all durable; measured for %.1f s",
            first->policy, first->load_seconds, (double)report->keys / first->load_seconds,
            outcome->seconds);
    if (outcome->n_rounds > 1) {
        fprintf(out, " in %zu rounds", outcome->n_rounds);
    }
    fputc('\n', out);
    table_latencies(outcome, out);
    if (outcome->n_rounds > 1) {
        fputs("\nmeans of the rounds, with 95 % intervals:\n", out);
        figure_intervals_print(out, outcome->figures);
        fputs("\nin the first round:", out);
    }
    table_series(first, out);
    table_moves(first, out);
    fprintf(out,
            "cost:     %.4f a month: %.3g for the tiers, %.3g for the engine's fixed memory; "
            "all %.1f MiB in memory would cost %.3g in place of the tiers\n",
            cost->tiered, cost->tiered - cost->fixed, cost->fixed, cost->memory_bytes / MIB,
            cost->memory);
    if (report->options->target_us > 0) {
        table_cheapest(report, outcome, out);
    }
}

static void table_comparison(const struct run_report *report, FILE *out)
{
    int width = 10;

    for (size_t i = 0; i < report->n_outcomes; i++) {
        int length = (int)strlen(report->outcomes[i]->rounds[0]->policy);
        width = length > width ? length : width;
    }
    fprintf(out, "\n%-*s %10s %8s %8s %8s %10s %10s %10s %8s %9s\n", width, "policy", "reads/s",
            "hot %", "warm %", "cold %", "p50 us", "p99 us", "p99.9 us", "written", "cost");
    for (size_t i = 0; i < report->n_outcomes; i++) {
        const struct run_outcome *outcome = report->outcomes[i];
        fprintf(out, "%-*s %10.0f", width, outcome->rounds[0]->policy,
                run_outcome_mean(outcome, FIGURE_reads_per_second));
        if (outcome->reads.count == 0) {
            fprintf(out, " %8s %8s %8s %10s %10s %10s", "-", "-", "-", "-", "-", "-");
        } else {
            fprintf(out, " %8.2f %8.2f %8.2f %10.1f %10.1f %10.1f",
                    100 * run_outcome_mean(outcome, FIGURE_share_hot),
                    100 * run_outcome_mean(outcome, FIGURE_share_warm),
                    100 * run_outcome_mean(outcome, FIGURE_share_cold),
                    latency_quantile_us(&outcome->reads, 0.5),
                    latency_quantile_us(&outcome->reads, 0.99),
                    latency_quantile_us(&outcome->reads, 0.999));
        }
        fprintf(out, " %8.2f %9.4f\n", run_outcome_mean(outcome, FIGURE_write_amplification),
                run_outcome_mean(outcome, FIGURE_cost));
    }
}

int run_report_table(const void *context, FILE *out)
{
    const struct run_report *report = context;
    char text[512];

    text_format(text, sizeof(text), "%s", report->load);
    text_make_printable(text);
    fprintf(out, "%s; %s, hot %.1f MiB, warm %.1f MiB\n", text,
            text_count(report->options->threads, "thread").text,
            (double)report->options->hot_bytes / MIB, (double)report->options->warm_bytes / MIB);
    run_report_cold(report, text, sizeof(text));
    text_make_printable(text);
    fprintf(out, "cold tier: %s\n", text);
    for (size_t i = 0; i < report->n_outcomes; i++) {
        table_policy(report, report->outcomes[i], out);
    }
    if (report->n_outcomes > 1) {
        table_comparison(report, out);
    }
    json_t *findings = run_report_findings(report);
    json_t *notes = run_report_notes(report);
    results_print_sentences(out, findings);
    results_print_sentences(out, notes);
    json_decref(findings);
    json_decref(notes);
    return 0;
}
