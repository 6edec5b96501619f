/* Confidence intervals, comparison and formatting of the measured figures, such as miss ratio and
 * latency. */
#include "tierbench/base/figure.h"

#include "tierbench/base/latency.h"
#include "tierbench/base/results.h"
#include "tierbench/base/text.h"

#include <assert.h>
#include <math.h>

#define DECIMALS_MAX 8

const struct figure figures[FIGURES_N] = {
#define X(name, words, unit, better) {#name, words, UNIT_##unit, BETTER_##better},
    FIGURES(X)
#undef X
};

static const struct {
    double factor;
    int decimals; /* Minimum number of decimals shown */
    const char *suffix, *difference_suffix;
} units[] = {
    [UNIT_SHARE] = {100, 2, " %", " points"}, [UNIT_RATE] = {1, 0, "/s", "/s"},
    [UNIT_MEAN_US] = {1, 1, " us", " us"},    [UNIT_QUANTILE_US] = {1, 1, " us", " us"},
    [UNIT_NUMBER] = {1, 2, "", ""},           [UNIT_BYTES] = {0x1p-20, 1, " MiB", " MiB"},
};

void figure_add(struct figure_values *values, double value)
{
    assert(values->n < STATISTICS_ROUNDS_MAX);
    values->values[values->n++] = value;
}

struct interval figure_interval(enum figure_id id, const struct figure_values *values)
{
    struct interval interval = statistics_interval(values->values, values->n);

    interval.low = fmax(interval.low, 0);
    if (figures[id].unit == UNIT_SHARE) {
        interval.high = fmin(interval.high, 1);
    }
    return interval;
}

enum verdict figure_compare(enum figure_id id, const struct figure_values *a,
                            const struct figure_values *b, bool paired, size_t n_comparisons,
                            struct interval *ret_difference)
{
    struct interval difference;
    enum verdict verdict = statistics_compare_among(a->values, a->n, b->values, b->n, paired,
                                                    n_comparisons, &difference);

    if (figures[id].unit == UNIT_QUANTILE_US && verdict != VERDICT_UNKNOWN) {
        double bucket =
            fmax(figure_interval(id, a).mean, figure_interval(id, b).mean) / LATENCY_STEPS;
        difference.low -= bucket;
        difference.high += bucket;
        if (difference.low <= 0 && difference.high >= 0) {
            verdict = VERDICT_NOISE;
        }
    }
    if (figures[id].unit == UNIT_SHARE) {
        difference.low = fmax(difference.low, -1);
        difference.high = fmin(difference.high, 1);
    }
    *ret_difference = difference;
    return verdict;
}

/* Returns the number of decimals to print. Small numbers get more, so that three significant digits
 * show. */
static int decimals_for(enum figure_unit unit, double shown)
{
    int decimals = units[unit].decimals;

    while (shown != 0 && decimals < DECIMALS_MAX && fabs(shown) * pow(10, decimals) < 99.5) {
        decimals++;
    }
    return decimals;
}

static struct figure_text text_with(enum figure_unit unit, struct interval interval,
                                    const char *suffix)
{
    double factor = units[unit].factor;
    double mean = interval.mean * factor + 0.0; /* Adding 0.0 turns -0 into 0 */
    int decimals =
        decimals_for(unit, fmax(fabs(mean), (interval.high - interval.low) * factor / 2));
    struct figure_text result = {""};

    if (interval.low == interval.high) {
        text_format(result.text, sizeof(result.text), "%.*f%s", decimals, mean, suffix);
    } else {
        text_format(result.text, sizeof(result.text), "%.*f%s (%.*f to %.*f)", decimals, mean,
                    suffix, decimals, interval.low * factor, decimals, interval.high * factor);
    }
    text_group_digits(result.text, sizeof(result.text));
    return result;
}

struct figure_text figure_text(enum figure_id id, double value)
{
    return figure_text_interval(id, (struct interval){value, value, value});
}

struct figure_text figure_text_interval(enum figure_id id, struct interval interval)
{
    return text_with(figures[id].unit, interval, units[figures[id].unit].suffix);
}

struct figure_text figure_text_difference(enum figure_id id, struct interval difference)
{
    return text_with(figures[id].unit, difference, units[figures[id].unit].difference_suffix);
}

json_t *figure_intervals_json(const struct figure_values *all)
{
    json_t *intervals = json_object();

    for (enum figure_id id = 0; id < FIGURES_N; id++) {
        if (all[id].n == 0) {
            continue;
        }
        json_t *interval;
        if (figures[id].unit == UNIT_SHARE) {
            interval = results_share_interval(all[id].values, all[id].n);
        } else {
            interval = results_interval(all[id].values, all[id].n);
        }
        if (json_object_set_new(intervals, figures[id].name, interval) != 0) {
            json_decref(intervals);
            return NULL;
        }
    }
    return intervals;
}

void figure_intervals_print(FILE *out, const struct figure_values *all)
{
    for (enum figure_id id = 0; id < FIGURES_N; id++) {
        if (all[id].n > 0) {
            fprintf(out, "  %-20s %s\n", figures[id].words,
                    figure_text_interval(id, figure_interval(id, &all[id])).text);
        }
    }
}
