/* The sentences of `tierbench run`: what it found, and how far that holds. */
#include "tierbench/base/ranking.h"
#include "tierbench/base/results.h"
#include "tierbench/run/report.h"
#include "tierbench/run/splits.h"

#include <assert.h>

#define LATE_SECONDS_TOLD 0.1

static_assert(RUN_POLICIES_MAX <= RANKING_CONTENDERS_MAX, "every policy can be ranked");

json_t *run_report_findings(const struct run_report *report)
{
    struct contender contenders[RUN_POLICIES_MAX];
    json_t *findings = json_array();

    for (size_t i = 0; i < report->n_outcomes; i++) {
        contenders[i] = (struct contender){report->outcomes[i]->rounds[0]->policy,
                                           report->outcomes[i]->figures};
    }
    ranking_tell(findings, contenders, report->n_outcomes, report->options->rounds);
    if (report->n_outcomes < report->options->n_policies) {
        results_say(findings, "%zu of %zu policies failed and are left out.",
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
            results_say(notes, "The splits come from a model: a simulated hot tier, a warm tier "
                               "with the most popular values, and the measured latency of each "
                               "tier. They leave out the engine's fixed memory.");
            explained = true;
        }
        results_say(notes,
                    "For the sizes of this run and %s, the model predicts a mean read of %s; the "
                    "run measured %s.%s%s",
                    outcome->rounds[0]->policy,
                    figure_text(FIGURE_read_mean_us, splits.measured.latency_us).text,
                    figure_text(FIGURE_read_mean_us, latency_mean_us(&outcome->reads)).text,
                    splits.caveat != NULL ? " " : "", splits.caveat != NULL ? splits.caveat : "");
    }
}

json_t *run_report_notes(const struct run_report *report, bool with_splits)
{
    json_t *notes = json_array();

    ranking_explain(notes, report->options->rounds, report->same_requests);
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
    if (with_splits) {
        note_splits(report, notes);
    }
    return notes;
}
