/* Prints the results of `tierbench replay` as plain text. */
#include "tierbench/replay/table.h"

#include "tierbench/base/results.h"
#include "tierbench/base/text.h"
#include "tierbench/replay/findings.h"

#include <inttypes.h>

#define MIB 1048576.0

static const char *const names[REPLAY_CALLS] = {"read", "write"};

static void table_hits(const struct replay_report *report, FILE *out)
{
    const struct replay_hits *hits = &report->hits;
    double reads = (double)(hits->hot + hits->warm + hits->cold);

    if (report->hits_unknown != NULL) {
        fprintf(out, "reads answered by, and moved there: unknown: %s\n", report->hits_unknown);
        return;
    }
    fputs("reads answered by, on ", out);
    if (report->nodes_counted < report->options->n_addresses) {
        fprintf(out, "%zu of ", report->nodes_counted);
    }
    fprintf(out, "the %s named: hot %.2f %%, warm %.2f %%, cold %.2f %%\n",
            text_count(report->options->n_addresses, "node").text,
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
            (double)replay_counts_answered(counts) / report->seconds,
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

int replay_report_table(const void *context, FILE *out)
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
