/* Describes the results of `tierbench run` and their limits in plain sentences. */
#include "tierbench/run/findings.h"

#include "tierbench/base/ranking.h"
#include "tierbench/base/results.h"
#include "tierbench/base/text.h"
#include "tierbench/run/advice.h"
#include "tierbench/trace/caveats.h"

#include <assert.h>

#define LATE_SECONDS_TOLD 0.1

static_assert(RUN_POLICIES_MAX <= RANKING_CONTENDERS_MAX, "every policy can be ranked");

/* Reports where the results rest on less data than expected: an interruption, rounds without reads,
 * or a partly used trace. */
static void tell_extent(json_t *findings, const struct run_report *report)
{
    uint64_t least = UINT64_MAX, most = 0;

    results_tell_interruption(findings, report->options->rounds, report->rounds_asked);
    for (size_t i = 0; i < report->n_outcomes; i++) {
        const struct run_outcome *outcome = report->outcomes[i];
        size_t with_reads = outcome->figures[FIGURE_share_hot].n;
        for (size_t round = 0; round < outcome->n_rounds; round++) {
            uint64_t sent = outcome->rounds[round]->sent;
            least = sent < least ? sent : least;
            most = sent > most ? sent : most;
        }
        if (with_reads < outcome->n_rounds) {
            results_say(findings,
                        "%s answered no read in %zu of %s. Its shares and read latencies "
                        "leave these out.",
                        outcome->rounds[0]->policy, outcome->n_rounds - with_reads,
                        text_count(outcome->n_rounds, "round").text);
        }
    }
    source_tell_coverage(findings, report->trace->n_requests, least, most);
    trace_tell_caveats(report->trace, findings);
}

json_t *run_report_findings(const struct run_report *report)
{
    struct contender contenders[RUN_POLICIES_MAX];
    json_t *findings = json_array();

    for (size_t i = 0; i < report->n_outcomes; i++) {
        contenders[i] = (struct contender){report->outcomes[i]->rounds[0]->policy,
                                           report->outcomes[i]->figures};
    }
    bool asked = report->options->target_us > 0;
    if (asked) {
        run_advice_tell(findings, report);
        tell_extent(findings, report);
    }
    ranking_tell(findings, contenders, report->n_outcomes, report->options->rounds);
    if (!asked) {
        tell_extent(findings, report);
        run_advice_tell(findings, report);
    }
    if (report->n_outcomes < report->options->n_policies) {
        results_say(findings, "%zu of %zu policies failed. The results leave failed policies out.",
                    report->options->n_policies - report->n_outcomes, report->options->n_policies);
    }
    return findings;
}

static void note_lateness(const struct run_outcome *outcome, json_t *notes)
{
    uint64_t late_ns = 0;

    for (size_t i = 0; i < outcome->n_rounds; i++) {
        late_ns = outcome->rounds[i]->late_ns > late_ns ? outcome->rounds[i]->late_ns : late_ns;
    }
    if ((double)late_ns / 1e9 >= LATE_SECONDS_TOLD) {
        results_say(notes,
                    "%s fell behind the trace's clock by up to %.1f s. Its latencies do not "
                    "include that wait.",
                    outcome->rounds[0]->policy, (double)late_ns / 1e9);
    }
}

static void note_splits(const struct run_report *report, json_t *notes)
{
    bool explained = false;

    for (size_t i = 0; i < report->n_outcomes; i++) {
        const struct run_outcome *outcome = report->outcomes[i];
        struct run_splits splits;
        run_splits(report->options, outcome, &splits);
        if (splits.unknown != NULL) {
            continue;
        }
        if (!explained) {
            results_say(notes,
                        "The splits come from a model: a simulated hot tier, a warm tier with "
                        "popular values, and the latency of each tier, but at least that of "
                        "--latencies. Neither tier does "
                        "better than in this run. The SSD includes the index and LMDB's pages. The "
                        "disk includes keys, headers, dead records and the newest segment.");
            explained = true;
        }
        if (splits.caveat != NULL) {
            results_say(notes, "%s: %s", outcome->rounds[0]->policy, splits.caveat);
        }
    }
}

json_t *run_report_notes(const struct run_report *report)
{
    json_t *notes = json_array();
    bool counted = report->options->source.requests > 0;

    ranking_explain(notes, report->options->rounds, report->same_requests && counted);
    if (report->options->rounds > 1 && report->same_requests && !counted) {
        results_say(notes, "Each round began the same trace anew, and got as far as its time "
                           "allowed. The intervals hold for this trace only.");
    }
    if (report->options->rounds > 1 && report->n_outcomes > 1) {
        results_say(notes, "The policies took turns, and are compared round by round. Noise means "
                           "that these rounds cannot tell; more rounds show smaller differences.");
    }
    if (report->options->speed > 0) {
        results_say(notes,
                    "Requests followed the trace's clock at %g times its speed, which "
                    "limits the rates.",
                    report->options->speed);
    }
    for (size_t i = 0; i < report->n_outcomes; i++) {
        note_lateness(report->outcomes[i], notes);
    }
    note_splits(report, notes);
    return notes;
}
