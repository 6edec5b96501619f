/* Finds the cheapest split of the data over memory, SSD and hard disk that meets a target latency
 * (include/tiers/cost.h). Has no state and does no I/O.
 *
 * Two curves give the share of reads that a hot tier, and a warm tier, of a given size can answer.
 * Both are piecewise linear, and the cost is linear. Within one piece of each curve, this is a
 * linear program of two variables and one constraint. So the cheapest split that meets a mean
 * latency has one of the two sizes at an end of its piece. It is enough to try each end of each
 * piece, with the smallest other size that then meets the target.
 *
 * If the warm tier answers no more reads than memory does, it is best empty, or full if the SSD is
 * cheaper than the hard disk. Both sizes are ends of pieces. If the target is for a quantile, the
 * smallest sizes that answer that share of reads are tried too.
 */
#include "profiler/cost.h"

#include "tiers/tiers.h"

#include <math.h>
#include <stdlib.h>

/* The most sizes to try for one tier: the curve's points, both of its ends, the minimum size, and
 * the size that reaches the quantile. */
#define CANDIDATES_MAX (TIERS_COST_POINTS_MAX + 4)
/* Tolerance of comparisons, so that rounding errors do not reject a split that meets the target
 * exactly. */
#define TOLERANCE 1e-9

/* A complete curve: rising, from (0, 0) to (all bytes, 1). */
struct line {
    size_t n;
    struct tiers_cost_point points[TIERS_COST_POINTS_MAX + 2];
};

struct problem {
    const struct tiers_cost_input *input;
    struct line hot;
    struct line values;
    double hot_bytes_max; /* Of the search */
};

struct candidates {
    size_t n;
    double bytes[CANDIDATES_MAX];
};

static bool figure_valid(double figure)
{
    return isfinite(figure) && figure >= 0;
}

static bool tiers_valid(const struct tiers_cost_tiers *tiers)
{
    return figure_valid(tiers->memory) && figure_valid(tiers->ssd) && figure_valid(tiers->hdd);
}

static bool curve_valid(const struct tiers_cost_curve *curve)
{
    if (curve->n > TIERS_COST_POINTS_MAX) {
        return false;
    }
    for (size_t i = 0; i < curve->n; i++) {
        if (!figure_valid(curve->points[i].bytes) || !figure_valid(curve->points[i].share) ||
            curve->points[i].share > 1 ||
            (i > 0 && curve->points[i].bytes < curve->points[i - 1].bytes)) {
            return false;
        }
    }
    return true;
}

static bool input_valid(const struct tiers_cost_input *input)
{
    return tiers_valid(&input->prices) && tiers_valid(&input->latencies) &&
           input->latencies.memory <= input->latencies.ssd &&
           input->latencies.ssd <= input->latencies.hdd && figure_valid(input->target_us) &&
           figure_valid(input->quantile) && input->quantile < 1 &&
           figure_valid(input->hot_bytes_min) && figure_valid(input->memory_bytes) &&
           figure_valid(input->data_bytes) && figure_valid(input->index_bytes) &&
           figure_valid(input->hdd_bytes_per_byte) && curve_valid(&input->hot_curve) &&
           curve_valid(&input->value_curve);
}

static void line_make(const struct tiers_cost_curve *curve, double bytes_all, struct line *ret_line)
{
    struct line line = {.n = 1};
    double share = 0;

    for (size_t i = 0; i < curve->n && curve->points[i].bytes < bytes_all; i++) {
        share = fmax(share, curve->points[i].share);
        if (curve->points[i].bytes > line.points[line.n - 1].bytes) {
            line.points[line.n++].bytes = curve->points[i].bytes;
        }
        line.points[line.n - 1].share = share;
    }
    line.points[line.n++] = (struct tiers_cost_point){.bytes = bytes_all, .share = 1};
    *ret_line = line;
}

static double line_share(const struct line *line, double bytes)
{
    size_t i = 1;

    while (i + 1 < line->n && line->points[i].bytes < bytes) {
        i++;
    }
    const struct tiers_cost_point *from = &line->points[i - 1], *to = &line->points[i];
    if (bytes >= to->bytes) {
        return to->share;
    }
    return from->share +
           (to->share - from->share) * (bytes - from->bytes) / (to->bytes - from->bytes);
}

/* Returns the smallest size, in bytes, that answers `share` of the reads. `share` is at most 1. */
static double line_bytes(const struct line *line, double share)
{
    size_t i = 0;

    while (i + 1 < line->n && line->points[i].share < share) {
        i++;
    }
    if (i == 0) {
        return 0;
    }
    const struct tiers_cost_point *from = &line->points[i - 1], *to = &line->points[i];
    return from->bytes +
           (to->bytes - from->bytes) * (share - from->share) / (to->share - from->share);
}

/* Computes the cost and the latency of the split with these tier sizes, and whether it meets the
 * target. */
static void split_judge(const struct problem *problem, double hot_bytes, double warm_bytes,
                        struct tiers_cost_split *ret_split)
{
    const struct tiers_cost_input *input = problem->input;
    const struct tiers_cost_tiers *latencies = &input->latencies;
    double hot = line_share(&problem->hot, hot_bytes);
    double upper = fmax(hot, line_share(&problem->values, warm_bytes));
    struct tiers_cost_split split = {
        .hot_bytes = hot_bytes,
        .warm_bytes = warm_bytes,
        .cold_bytes = (input->data_bytes - warm_bytes) *
                      (input->hdd_bytes_per_byte > 0 ? input->hdd_bytes_per_byte : 1),
        .share_hot = hot,
        .share_warm = upper - hot,
        .share_cold = 1 - upper,
    };

    split.cost =
        (input->prices.memory * hot_bytes + input->prices.ssd * (warm_bytes + input->index_bytes) +
         input->prices.hdd * split.cold_bytes) /
        COST_GB_BYTES;
    if (input->quantile == 0) {
        split.latency_us = latencies->memory * split.share_hot + latencies->ssd * split.share_warm +
                           latencies->hdd * split.share_cold;
    } else if (hot >= input->quantile - TOLERANCE) {
        split.latency_us = latencies->memory;
    } else {
        split.latency_us = upper >= input->quantile - TOLERANCE ? latencies->ssd : latencies->hdd;
    }
    split.feasible = split.latency_us <= input->target_us * (1 + TOLERANCE);
    *ret_split = split;
}

static bool split_better(const struct tiers_cost_split *split, const struct tiers_cost_split *than)
{
    if (split->feasible != than->feasible) {
        return split->feasible;
    }
    if (!split->feasible && split->latency_us != than->latency_us) {
        return split->latency_us < than->latency_us;
    }
    return split->cost < than->cost;
}

static void split_consider(const struct problem *problem, double hot_bytes, double warm_bytes,
                           struct tiers_cost_split *best)
{
    struct tiers_cost_split split;

    split_judge(problem, fmin(hot_bytes, problem->hot_bytes_max), warm_bytes, &split);
    if (split_better(&split, best)) {
        *best = split;
    }
}

static void candidates_make(const struct line *line, double bytes_min, double quantile,
                            struct candidates *ret_candidates)
{
    size_t n = 0;

    ret_candidates->bytes[n++] = bytes_min;
    ret_candidates->bytes[n++] = fmax(bytes_min, line_bytes(line, quantile));
    for (size_t i = 0; i < line->n; i++) {
        if (line->points[i].bytes >= bytes_min) {
            ret_candidates->bytes[n++] = line->points[i].bytes;
        }
    }
    ret_candidates->n = n;
}

/* Returns the share of reads, at most 1, that one tier must answer to bring the mean latency down
 * to the target. Each read that it answers saves `saving_per_share_us`. The other tier already
 * lowers the mean by `saved_us`. */
static double share_missing(const struct tiers_cost_input *input, double saved_us,
                            double saving_per_share_us)
{
    double wanted_us = input->latencies.hdd - input->target_us - saved_us;

    if (wanted_us <= 0) {
        return 0;
    }
    return saving_per_share_us > wanted_us ? wanted_us / saving_per_share_us : 1;
}

/* For each candidate size of the warm tier, tries the smallest hot tier that meets the target for
 * the mean latency. Then does the same with the tiers swapped. Updates *best. */
static void consider_means(const struct problem *problem, const struct candidates *hot,
                           const struct candidates *warm, struct tiers_cost_split *best)
{
    const struct tiers_cost_input *input = problem->input;
    double by_memory = input->latencies.ssd - input->latencies.memory;
    double by_ssd = input->latencies.hdd - input->latencies.ssd;

    for (size_t i = 0; i < warm->n; i++) {
        double share = line_share(&problem->values, warm->bytes[i]);
        double hot_share = share_missing(input, share * by_ssd, by_memory);
        /* If memory must answer more reads than the warm tier does, the warm tier adds nothing.
         * Each read from memory then replaces a read from the hard disk. */
        if (hot_share > share) {
            hot_share = share_missing(input, 0, by_memory + by_ssd);
        }
        split_consider(problem, fmax(input->hot_bytes_min, line_bytes(&problem->hot, hot_share)),
                       warm->bytes[i], best);
    }
    for (size_t i = 0; i < hot->n; i++) {
        double share = line_share(&problem->hot, fmin(hot->bytes[i], problem->hot_bytes_max));
        double warm_share = share_missing(input, share * by_memory, by_ssd);
        split_consider(problem, hot->bytes[i], line_bytes(&problem->values, warm_share), best);
    }
}

static int problem_make(const struct tiers_cost_input *input, struct problem *ret_problem)
{
    if (!input_valid(input)) {
        return TIERS_INVALID;
    }
    ret_problem->input = input;
    line_make(&input->hot_curve, input->memory_bytes, &ret_problem->hot);
    line_make(&input->value_curve, input->data_bytes, &ret_problem->values);
    return 0;
}

int cost_cheapest(const struct tiers_cost_input *input, double hot_bytes_max,
                  struct tiers_cost *ret_cost)
{
    struct problem problem;

    if (problem_make(input, &problem) != 0) {
        return TIERS_INVALID;
    }
    problem.hot_bytes_max = fmax(hot_bytes_max, input->hot_bytes_min);
    struct candidates hot, warm;
    candidates_make(&problem.hot, input->hot_bytes_min, input->quantile, &hot);
    candidates_make(&problem.values, 0, input->quantile, &warm);
    struct tiers_cost_split best;
    split_judge(&problem, hot.bytes[0], warm.bytes[0], &best);
    for (size_t i = 0; i < hot.n; i++) {
        for (size_t j = 0; j < warm.n; j++) {
            split_consider(&problem, hot.bytes[i], warm.bytes[j], &best);
        }
    }
    if (input->quantile == 0) {
        consider_means(&problem, &hot, &warm, &best);
    }
    *ret_cost = (struct tiers_cost){.cheapest = best,
                                    .memory_cost =
                                        input->prices.memory * input->memory_bytes / COST_GB_BYTES};
    return 0;
}

int tiers_cost(const struct tiers_cost_input *input, struct tiers_cost *ret_cost)
{
    return cost_cheapest(input, INFINITY, ret_cost);
}

int tiers_cost_of(const struct tiers_cost_input *input, double hot_bytes, double warm_bytes,
                  struct tiers_cost_split *ret_split)
{
    struct problem problem;

    if (!figure_valid(hot_bytes) || !figure_valid(warm_bytes) ||
        problem_make(input, &problem) != 0) {
        return TIERS_INVALID;
    }
    split_judge(&problem, hot_bytes, fmin(warm_bytes, input->data_bytes), ret_split);
    return 0;
}

bool tiers_cost_tiers_parse(const char *text, struct tiers_cost_tiers *ret_tiers)
{
    double figures[3];

    for (size_t i = 0; i < 3; i++) {
        char *end = NULL;
        /* Allow only digits and the point. strtod alone would also accept blanks, signs, words and
         * hexadecimal numbers. */
        size_t digits = 0;
        while ((text[digits] >= '0' && text[digits] <= '9') || text[digits] == '.') {
            digits++;
        }
        figures[i] = strtod(text, &end);
        if (digits == 0 || end != text + digits || *end != (i < 2 ? ',' : '\0')) {
            return false;
        }
        text = end + 1;
    }
    *ret_tiers =
        (struct tiers_cost_tiers){.memory = figures[0], .ssd = figures[1], .hdd = figures[2]};
    return tiers_valid(ret_tiers);
}
