/* Recommends the cheapest split, that is, sizes of memory, SSD and disk, in plain sentences. Sizes
 * and costs are rounded as on the HTML page. */
#include "tierbench/run/advice.h"

#include "tierbench/base/results.h"
#include "tierbench/base/text.h"
#include "tierbench/page/number.h"

#include <math.h>
#include <string.h>

#define GB_BYTES 1e9
/* The cost model's prediction may differ from the measured value by this factor, before the report
 * warns about it. */
#define FACTOR_TOLERATED 1.25
#define SHARE_TOLERATED  0.002 /* Additional absolute tolerance for the share of cold reads. */

/* Formats a size for terminals, with an ordinary space before the unit instead of a no-break space.
 */
static struct number size_text(double bytes)
{
    struct number size = number_text(bytes, NUMBER_BYTES);
    char *blank = strstr(size.text, "\u00a0");

    if (blank != NULL) {
        *blank = ' ';
        const char *unit = blank + strlen("\u00a0");
        memmove(blank + 1, unit, strlen(unit) + 1);
    }
    return size;
}

static struct number cost_text(double cost)
{
    return number_text(cost, NUMBER_PLAIN);
}

static struct figure_text read_text(double latency_us)
{
    return figure_text(FIGURE_read_mean_us, latency_us);
}

static void tell_answer(json_t *findings, const struct run_options *options,
                        const struct run_result *first, const struct run_splits *splits)
{
    const struct tiers_cost_split *split = &splits->cheapest;
    char sizes[512], segment[128] = "";

    text_format(sizes, sizeof(sizes),
                "%s of memory, %s of SSD and %s%s disk, with %s, for %s a month%s",
                size_text(split->hot_bytes).text, size_text(split->warm_bytes).text,
                split->cold_bytes > 0 ? size_text(split->cold_bytes).text : "no",
                split->cold_bytes > 0 ? " of" : "", first->policy, cost_text(split->cost).text,
                first->sample_share < 1 ? ", for all keys" : "");
    if (split->cold_bytes > 0) {
        text_format(segment, sizeof(segment),
                    " The newest segment takes %s of this disk, and adds %s a month.",
                    size_text(RUN_SEGMENT_BYTES).text,
                    cost_text(RUN_SEGMENT_BYTES / GB_BYTES * options->prices_each.hdd).text);
    }
    if (split->feasible) {
        results_say(findings, "The cheapest split for a mean read of %s%s is an estimated %s.%s",
                    read_text(splits->target_us).text,
                    options->target_us > 0 ? ""
                    : splits->raised       ? ", as with the sizes of this run,"
                                           : ", as in this run,",
                    sizes, segment);
    } else {
        results_say(
            findings, "No split meets the target of %s. The nearest takes an estimated %s: %s.%s",
            read_text(splits->target_us).text, read_text(split->latency_us).text, sizes, segment);
    }
}

void run_advice_doubts(json_t *sentences, const struct run_outcome *outcome,
                       const struct run_splits *splits)
{
    const struct tiers_cost_split *measured = &splits->measured;
    double sample_share = outcome->rounds[0]->sample_share;
    bool off = fmax(splits->predicted_us, measured->latency_us) >
               FACTOR_TOLERATED * fmin(splits->predicted_us, measured->latency_us);

    if (splits->raised) {
        results_say(sentences,
                    "The run's reads were faster than disks are, as happens with the page cache. "
                    "The splits take %s for memory, %s for the SSD and %s for the disk. Give "
                    "--latencies for your own devices.",
                    read_text(splits->latencies.memory).text, read_text(splits->latencies.ssd).text,
                    read_text(splits->latencies.hdd).text);
    }
    results_say(sentences,
                "%sFor the sizes of this run the model predicts a mean read of %s; %s %s. Check "
                "the split before you buy: run again with --hot-bytes %.0fKiB "
                "--warm-bytes %.0fKiB%s.",
                off ? "Warning: the model is far off. " : "", read_text(splits->predicted_us).text,
                splits->raised ? "with these latencies the run's reads take" : "the run measured",
                read_text(measured->latency_us).text,
                ceil(splits->cheapest.hot_bytes * sample_share / 1024 - 1e-6),
                ceil(splits->cheapest.warm_bytes * sample_share / 1024 - 1e-6),
                sample_share < 1 ? ", its sizes for the sample" : "");
    if (measured->share_cold > splits->share_cold_best * FACTOR_TOLERATED + SHARE_TOLERATED) {
        results_say(sentences,
                    "Warning: the tiers had not settled. The cold tier answered %s of the reads; "
                    "with the most popular values on the SSD it would be %s. The estimate assumes "
                    "that this stays so. A longer run may find a cheaper split.",
                    figure_text(FIGURE_share_cold, measured->share_cold).text,
                    figure_text(FIGURE_share_cold, splits->share_cold_best).text);
    }
}

static struct number range_text(double least, double most)
{
    struct number range = size_text(least);

    if (strcmp(range.text, size_text(most).text) != 0) {
        text_format(range.text, sizeof(range.text), "%s to %s", size_text(least).text,
                    size_text(most).text);
    }
    return range;
}

static void tell_range(json_t *findings, const struct run_outcome *outcome,
                       const struct run_splits *splits)
{
    const struct tiers_cost_split *least = &splits->least, *most = &splits->most;

    if (outcome->n_rounds == 1) {
        results_say(findings, "The split moves with the measured latencies. Several rounds give "
                              "its range.");
        return;
    }
    results_say(findings,
                "Over the %zu rounds the split has %s of memory, %s of SSD and %s of disk.",
                outcome->n_rounds, range_text(least->hot_bytes, most->hot_bytes).text,
                range_text(least->warm_bytes, most->warm_bytes).text,
                range_text(least->cold_bytes, most->cold_bytes).text);
}

static void tell_costs(json_t *findings, const struct run_outcome *outcome,
                       const struct run_splits *splits)
{
    double sample_share = outcome->rounds[0]->sample_share, fixed = 0, fixed_bytes = 0;

    for (size_t i = 0; i < outcome->n_rounds; i++) {
        fixed += outcome->costs[i].fixed / (double)outcome->n_rounds;
        fixed_bytes += outcome->costs[i].fixed_bytes / (double)outcome->n_rounds;
    }
    results_say(
        findings,
        "The tiers of this run cost %s a month%s, and all data in memory would cost %s. The "
        "engine's fixed memory of %s adds %s to these and to each split. Only the measured "
        "cost of %s includes it.",
        cost_text(splits->measured.cost).text, sample_share < 1 ? " if scaled to all keys" : "",
        cost_text(splits->memory_cost).text, size_text(fixed_bytes).text, cost_text(fixed).text,
        cost_text(run_outcome_mean(outcome, FIGURE_cost)).text);
    if (sample_share < 1) {
        results_say(
            findings,
            "The trace samples %g %% of the keys. Sizes and costs of the splits are for all "
            "keys: %g times those of the sample. The measured figures are the sample's.",
            sample_share * 100, 1 / sample_share);
    }
}

/* Appends each policy's measured mean read latency to `findings`. A user who repeats the benchmark
 * with the recommended tier sizes needs this number, even if no new recommendation can be made. */
static void tell_means(json_t *findings, const struct run_report *report)
{
    for (size_t i = 0; i < report->n_outcomes; i++) {
        const struct run_outcome *outcome = report->outcomes[i];
        if (outcome->figures[FIGURE_read_mean_us].n > 0) {
            results_say(findings, "With %s the run measured a mean read of %s.",
                        outcome->rounds[0]->policy,
                        read_text(run_outcome_mean(outcome, FIGURE_read_mean_us)).text);
        }
    }
}

/* Whether `splits` is a better recommendation than `than`. Without --target-us, each policy's
 * target is its own measured latency. Costs are then not comparable, so the faster policy wins. */
static bool is_preferred(const struct run_options *options, const struct run_splits *splits,
                         const struct run_splits *than)
{
    return options->target_us > 0 ? run_split_better(&splits->cheapest, &than->cheapest)
                                  : splits->target_us < than->target_us;
}

void run_advice_tell(json_t *findings, const struct run_report *report)
{
    const struct run_outcome *chosen = report->outcomes[0];
    struct run_splits best, splits;

    run_splits(report->options, chosen, &best);
    for (size_t i = 1; i < report->n_outcomes; i++) {
        run_splits(report->options, report->outcomes[i], &splits);
        if (splits.unknown == NULL &&
            (best.unknown != NULL || is_preferred(report->options, &splits, &best))) {
            best = splits;
            chosen = report->outcomes[i];
        }
    }
    if (best.unknown != NULL) {
        results_say(findings, "The cheapest split is not known. %s", best.unknown);
        if (report->options->target_us > 0) {
            tell_means(findings, report);
        }
        return;
    }
    tell_answer(findings, report->options, chosen->rounds[0], &best);
    run_advice_doubts(findings, chosen, &best);
    tell_range(findings, chosen, &best);
    tell_costs(findings, chosen, &best);
}
