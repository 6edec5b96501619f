/* Compares the third quarter of a trace with the last, to tell whether a placement policy was still
 * learning while it was measured. There are two signs:
 *
 * - The share of cold reads falls.
 * - The share of first reads falls, so the trace is still reaching keys that are in use. Cold reads
 *   may then stay level, and drop only later, as when a scan begins its second pass.
 *
 * A steady share of first reads is no sign, because some loads always bring new keys.
 */
#include "tierbench/tiers/trend.h"

#include "tierbench/base/results.h"

#include <math.h>

/* A share has fallen clearly if it has lost at least FALL_SHARE_MIN of all reads, and at least
 * FALL_ERRORS_MIN standard errors. The second limit rules out chance among few reads. */
#define FALL_SHARE_MIN  0.02
#define FALL_ERRORS_MIN 3

#define ADVICE "So the prediction may be too high: use a longer recording."

struct share {
    double value, variance;
};

static struct share share_of(uint64_t part, uint64_t reads)
{
    const double value = (double)part / (double)reads;

    return (struct share){.value = value, .variance = value * (1 - value) / (double)reads};
}

static bool falls_clearly(struct share early, struct share late)
{
    const double standard_error = sqrt(early.variance + late.variance);

    return early.value - late.value >= fmax(FALL_SHARE_MIN, FALL_ERRORS_MIN * standard_error);
}

void placement_trend_tell(const char *title, const struct placement_figures *figures,
                          json_t *advice)
{
    const struct placement_reads *early = &figures->third_quarter, *late = &figures->last_quarter;

    if (early->all == 0 || late->all == 0) {
        return;
    }
    const struct share early_cold = share_of(early->cold, early->all);
    const struct share late_cold = share_of(late->cold, late->all);
    if (falls_clearly(early_cold, late_cold)) {
        results_say(
            advice,
            "On %s, the best row's cold reads were still falling: from %.1f %% in the third "
            "quarter of the trace to %.1f %% in the last. " ADVICE,
            title, 100 * early_cold.value, 100 * late_cold.value);
        return;
    }
    /* With so few cold reads, further learning cannot change the prediction much. */
    if (late_cold.value < FALL_SHARE_MIN) {
        return;
    }
    const struct share early_first = share_of(early->first, early->all);
    const struct share late_first = share_of(late->first, late->all);
    if (falls_clearly(early_first, late_first)) {
        results_say(advice,
                    "On %s, the policy was still learning which keys are in use. The first read of "
                    "a key made up %.1f %% of the reads in the third quarter of the trace, and "
                    "%.1f %% in the last. " ADVICE,
                    title, 100 * early_first.value, 100 * late_first.value);
    }
}
