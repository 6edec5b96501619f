/* See report.h. Chooses the reports, and prints the one for people. One thread. */
#include "tierbench/replay/report.h"

#include "tierbench/base/output.h"
#include "tierbench/base/ranking.h"
#include "tierbench/base/results.h"
#include "tierbench/base/text.h"
#include "tierbench/page/page.h"

#include <inttypes.h>

#define MIB                  1048576.0
#define SILENCE_SECONDS_TOLD 0.5

static const char *const names[REPLAY_CALLS] = {"read", "write"};
const double replay_quantiles[REPLAY_QUANTILES] = {0.5, 0.9, 0.99, 0.999};
const char *const replay_quantile_names[REPLAY_QUANTILES] = {"p50", "p90", "p99", "p99.9"};

static uint64_t count_answered(const struct replay_counts *counts)
{
    return counts->latencies[REPLAY_READ].count + counts->latencies[REPLAY_WRITE].count;
}

static void table_hits(const struct replay_report *report, FILE *out)
{
    const struct replay_hits *hits = &report->hits;
    double reads = (double)(hits->hot + hits->warm + hits->cold);

    if (report->hits_unknown != NULL) {
        fprintf(out, "reads answered by, and moved there: unknown: %s\n", report->hits_unknown);
        return;
    }
    fprintf(out, "reads answered by, on the %s named: hot %.2f %%, warm %.2f %%, cold %.2f %%\n",
            text_count(report->nodes_counted, "node").text,
            reads > 0 ? 100 * (double)hits->hot / reads : 0,
            reads > 0 ? 100 * (double)hits->warm / reads : 0,
            reads > 0 ? 100 * (double)hits->cold / reads : 0);
    fprintf(out, "moved there: flushed %.1f MiB, demoted %.1f MiB, compacted %.1f MiB\n",
            (double)hits->flushed_bytes / MIB, (double)hits->demoted_bytes / MIB,
            (double)hits->compacted_bytes / MIB);
    for (size_t tier = 0; tier < REPLAY_TIERS; tier++) {
        const struct replay_histogram *histogram = &hits->latencies[tier];
        if (histogram->count > 0) {
            fprintf(out, "time to find a value there, %s: mean %.1f us, p50 %.1f us, p99 %.1f us\n",
                    replay_tier_names[tier], replay_histogram_mean_us(histogram),
                    replay_histogram_quantile_us(histogram, 0.5),
                    replay_histogram_quantile_us(histogram, 0.99));
        }
    }
}

static void table_calls(const struct replay_report *report, FILE *out)
{
    const struct replay_counts *counts = &report->counts;

    if (report->load_seconds > 0) {
        fprintf(out, "loaded in %.1f s, %.0f keys per second\n", report->load_seconds,
                (double)(report->keys * report->options->rounds) / report->load_seconds);
    }
    fprintf(out, "\n%-6s %12s %12s", "calls", "answered", "per second");
    for (size_t i = 0; i < REPLAY_QUANTILES; i++) {
        fprintf(out, " %7s us", replay_quantile_names[i]);
    }
    fprintf(out, " %10s\n", "max us");
    for (size_t call = 0; call < REPLAY_CALLS; call++) {
        const struct latency *latency = &counts->latencies[call];
        fprintf(out, "%-6s %12" PRIu64 " %12.0f", names[call], latency->count,
                (double)latency->count / report->seconds);
        for (size_t i = 0; i < REPLAY_QUANTILES; i++) {
            fprintf(out, " %10.1f", latency_quantile_us(latency, replay_quantiles[i]));
        }
        fprintf(out, " %10.1f\n", (double)latency->max_ns / 1000);
    }
    fprintf(out, "\nrequests per second: %.0f, with %s followed\n",
            (double)count_answered(counts) / report->seconds,
            text_count(counts->redirects, "redirect").text);
    fprintf(out, "errors: %" PRIu64, replay_counts_errors(counts));
    for (size_t status = 0; status < REPLAY_STATUS_MAX; status++) {
        uint64_t n = counts->statuses[status] - (status == 404 ? counts->absent : 0);
        if (status != 200 && n > 0 && status == 0) {
            fprintf(out, ", %" PRIu64 " without an answer", n);
        } else if (status != 200 && n > 0) {
            fprintf(out, ", %" PRIu64 " with %zu", n, status);
        }
    }
    fprintf(out, "%s\n", counts->wrong > 0 ? ", WRONG VALUES" : "");
    table_hits(report, out);
}

json_t *replay_report_findings(const struct replay_report *report)
{
    const struct contender cluster = {"the cluster", report->figures};
    uint64_t errors = replay_counts_errors(&report->counts);
    json_t *findings = json_array();

    if (report->counts.wrong > 0) {
        results_say(findings, "Reads that returned a wrong value: %" PRIu64 ".",
                    report->counts.wrong);
    }
    if (errors > 0) {
        results_say(findings,
                    "%" PRIu64 " of %s failed. Rates and latencies leave failed requests out.",
                    errors, text_count(errors + count_answered(&report->counts), "request").text);
    }
    if (errors > 0 && report->silence_seconds >= SILENCE_SECONDS_TOLD) {
        results_say(findings,
                    "No request succeeded for %.1f s in a row. The rates include that time.",
                    report->silence_seconds);
    }
    if (report->counts.statuses[404] > report->counts.absent && report->options->load == 0) {
        results_say(findings, "Keys were not found, because --load 0 did not write them.");
    }
    if (report->interrupted) {
        results_say(findings, "A signal ended the replay. These results cover %s.",
                    text_count(report->options->rounds, "whole round").text);
    }
    ranking_tell(findings, &cluster, 1, report->options->rounds);
    source_tell_coverage(findings, report->trace_requests, report->sent_least, report->sent_most);
    return findings;
}

json_t *replay_report_notes(const struct replay_report *report)
{
    const struct replay_options *options = report->options;
    json_t *notes = json_array();

    ranking_explain(notes, options->rounds, report->same_requests);
    if (options->rounds > 1) {
        results_say(notes, "Each round finds the cluster as the round before left it.");
    }
    if (options->speed > 0) {
        results_say(notes,
                    "Requests followed the trace's clock at %g times its speed, which limits the "
                    "rates. A latency counts from the planned time of its request.",
                    options->speed);
    }
    if (report->hits_unknown != NULL) {
        results_say(notes, "The shares of the tiers are unknown: %s.", report->hits_unknown);
    } else {
        results_say(notes, "The figures of the tiers come from /metrics, and include the warm-up "
                           "and other clients. Their times are measured inside the nodes, and "
                           "their quantiles can be off by a factor of 2.");
    }
    return notes;
}

static int write_table(const void *context, FILE *out)
{
    const struct replay_report *report = context;
    const struct replay_options *options = report->options;
    char load[sizeof(report->load)];

    text_format(load, sizeof(load), "%s", report->load);
    text_make_printable(load);
    fprintf(out, "%s; reads %s; %s, %s in flight each, %s\n", load, options->level,
            text_count(options->threads, "thread").text,
            text_count(options->in_flight, "request").text, options->http);
    if (options->rounds > 1) {
        fprintf(out, "all %" PRIu64 " rounds together:\n", options->rounds);
    }
    table_calls(report, out);
    if (options->rounds > 1) {
        fputs("\nmeans of the rounds, with 95 % intervals:\n", out);
        figure_intervals_print(out, report->figures);
    }
    json_t *findings = replay_report_findings(report), *notes = replay_report_notes(report);
    results_print_sentences(out, findings);
    results_print_sentences(out, notes);
    json_decref(findings);
    json_decref(notes);
    return 0;
}

int replay_report_check(const struct replay_options *options)
{
    const char *const paths[] = {options->source.trace, options->output, options->report};

    if (output_check_apart(paths, 1, 3) != 0 || output_check(options->output) != 0) {
        return -1;
    }
    return options->report[0] != '\0' ? page_check(options->report) : 0;
}

int replay_report(const struct replay_report *report)
{
    const struct replay_options *options = report->options;
    json_t *results = replay_report_json(report);

    if (results == NULL) {
        fputs("tierbench: the report: out of memory\n", stderr);
        return -1;
    }
    int error = options->json ? output_write(options->output, output_json, results)
                              : output_write(options->output, write_table, report);
    if (options->report[0] != '\0' && page_write(results, options->report) != 0) {
        error = -1;
    }
    json_decref(results);
    return error;
}
