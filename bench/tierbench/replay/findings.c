/* Describes the results of `tierbench replay` and their limits in plain sentences. */
#include "tierbench/replay/findings.h"

#include "tierbench/base/ranking.h"
#include "tierbench/base/results.h"
#include "tierbench/base/text.h"
#include "tierbench/replay/loading.h"
#include "tierbench/trace/caveats.h"

#include <inttypes.h>

#define SILENCE_SECONDS_TOLD 0.5

static void tell_failures(const struct replay_report *report, json_t *findings)
{
    const struct replay_counts *counts = &report->counts;
    const struct replay_options *options = report->options;
    uint64_t errors = replay_counts_errors(counts);

    if (counts->wrong > 0) {
        results_say(findings, "Reads that returned a wrong value: %" PRIu64 ".", counts->wrong);
    }
    if (report->failure != NULL) {
        results_say(findings, "These results cover %s, because the next one failed: %s",
                    text_count(options->rounds, "whole round").text, report->failure);
    }
    if (errors > 0) {
        results_say(findings,
                    "%" PRIu64 " of %s failed. Rates and latencies leave failed requests out.",
                    errors, text_count(errors + replay_counts_answered(counts), "request").text);
    }
    if (report->rounds_unanswered > 0 && options->rounds > 1) {
        results_say(findings, "No request succeeded in %" PRIu64 " of %" PRIu64 " rounds.",
                    report->rounds_unanswered, options->rounds);
    } else if (report->rounds_unanswered > 0 && errors == 0) {
        results_say(findings, "No answer came in the measured time: %s still waited at its end.",
                    text_count(counts->unfinished, "request").text);
    }
    /* Report a long time without a successful request as an outage. With --speed or --rate, do so
     * only if there were errors: otherwise the load itself may have paused. */
    if ((errors > 0 || (options->speed == 0 && options->rate == 0)) &&
        report->silence_seconds >= SILENCE_SECONDS_TOLD) {
        results_say(findings,
                    "No request succeeded for %.1f s in a row. The rates include this outage.",
                    report->silence_seconds);
    }
    if (counts->statuses[404] > counts->absent && options->load == 0) {
        results_say(findings, "Keys were not found, because --load 0 did not write them.");
    }
    if (counts->statuses[413] > 0) {
        results_say(findings, "Values were too large (status 413).%s", replay_remedy(413));
    }
}

static void tell_nodes(const struct replay_report *report, json_t *findings)
{
    for (size_t i = 0; i < report->options->n_addresses; i++) {
        const struct replay_node *node = &report->nodes[i];
        const char *address = report->options->addresses[i];
        if (node->absent) {
            results_say(findings, "The node %s did not answer at the start.", address);
        }
        if (node->lost) {
            results_say(findings, "The node %s stopped answering.", address);
        }
        if (node->restarted) {
            results_say(findings, "The node %s restarted.", address);
        }
    }
}

static void tell_figures(const struct replay_report *report, json_t *findings)
{
    const struct contender cluster = {"the cluster", report->figures};
    uint64_t rounds = report->options->rounds;
    size_t rounds_read = report->figures[FIGURE_read_p99_us].n;

    if (rounds_read > 0 && rounds_read < rounds) {
        /* Some repetitions of the measurement had no reads. State the read rate here, because the
         * usual summary, ranking_tell(), would then give the write rate instead. */
        enum figure_id id = FIGURE_reads_per_second;
        results_say(findings, "The read rate of the cluster is %s.",
                    figure_text_interval(id, figure_interval(id, &report->figures[id])).text);
    } else if (replay_counts_answered(&report->counts) > 0) {
        ranking_tell(findings, &cluster, 1, rounds);
    }
}

json_t *replay_report_findings(const struct replay_report *report)
{
    json_t *findings = json_array();

    tell_failures(report, findings);
    tell_nodes(report, findings);
    if (report->rounds_idle > 0) {
        char rounds[96] = "";
        if (report->options->rounds > 1) {
            text_format(rounds, sizeof(rounds), " of %s",
                        text_count(report->rounds_idle, "round").text);
        }
        results_say(findings, "No request fell into the measured time%s. %s", rounds,
                    report->options->speed > 0
                        ? "The trace pauses there: raise --speed or --seconds, or lower --warmup."
                        : "Raise --seconds.");
    }
    if (report->interrupted && report->failure == NULL) {
        results_say(findings, "A signal ended the replay. These results cover %s.",
                    text_count(report->options->rounds, "whole round").text);
    }
    tell_figures(report, findings);
    source_tell_coverage(findings, report->trace->n_requests, report->sent_least,
                         report->sent_most);
    trace_tell_caveats(report->trace, findings);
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
    if (options->rate > 0) {
        results_say(notes,
                    "--rate limited the load to %g requests a second. A latency counts from the "
                    "planned time of its request.",
                    options->rate);
    }
    if (options->speed > 0) {
        results_say(notes,
                    "Requests followed the trace's clock at %g times its speed, which limits the "
                    "rates. A latency counts from the planned time of its request.",
                    options->speed);
    }
    if (report->hits_unknown != NULL) {
        results_say(notes, "The overall shares of the tiers are unknown: %s.",
                    report->hits_unknown);
    } else {
        results_say(notes, "The figures of the tiers come from /metrics, and include the warm-up "
                           "and other clients. Their times are measured inside the nodes, and "
                           "their quantiles can be off by a factor of 2.");
    }
    return notes;
}
