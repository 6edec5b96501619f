/* See findings.h. */
#include "tierbench/replay/findings.h"

#include "tierbench/base/ranking.h"
#include "tierbench/base/results.h"
#include "tierbench/base/text.h"
#include "tierbench/trace/caveats.h"

#include <inttypes.h>

#define SILENCE_SECONDS_TOLD 0.5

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
        results_say(
            findings, "%" PRIu64 " of %s failed. Rates and latencies leave failed requests out.",
            errors, text_count(errors + replay_counts_answered(&report->counts), "request").text);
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
