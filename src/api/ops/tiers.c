/* Serves /tiers, /tiers/curve and /tiers/cost. Each endpoint gets its numbers from the storage
 * engine, without disk I/O, and encodes them as JSON. If an allocation fails, the response either
 * lacks a field or is a 503 error.
 *
 * A "split" is one way to divide the data among memory, SSD and hard disk.
 */
#include "api/ops/tiers.h"

#include "api/ops/bill.h"
#include "api/ops/cost_query.h"
#include "api/ops/size_advice.h"
#include "cluster/replica/replica.h"
#include "core/monitor/totals.h"
#include "runtime/metrics_system.h"

#include "tiers/advice.h"
#include "tiers/cost.h"
#include "tiers/fit.h"

#include <jansson.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

/* Significant digits of the floating-point numbers in a response, such as ratios and prices. */
#define DIGITS_SENT 6

#define MIB (1u << 20)
/* Prices are for a GB. */
#define GB 1e9

static void send_figures(struct report *report, json_t *object)
{
    report_object(report, object, JSON_INDENT(2) | JSON_REAL_PRECISION(DIGITS_SENT));
}

/* ---- /tiers ---- */

static json_t *tier_json(const struct tiers_placement_tier *tier)
{
    json_t *object = json_object();

    json_object_set_new(object, "bytes", json_integer(tier->bytes));
    if (tier->budget_bytes > 0) {
        json_object_set_new(object, "budget_bytes", json_integer(tier->budget_bytes));
    }
    json_object_set_new(object, "keys", json_integer(tier->keys));
    return object;
}

static json_t *share(uint64_t part, uint64_t whole)
{
    return json_real(whole > 0 ? (double)part / (double)whole : 0);
}

static json_t *read_us_json(const struct totals *totals)
{
    static const char *const names[] = {"hot", "warm", "cold"};
    json_t *object = json_object();

    for (size_t tier = 0; tier <= TIERS_TIER_COLD; tier++) {
        const uint64_t n = totals->of[TOTAL_TIMED_READS + tier];
        if (n > 0) {
            json_object_set_new(object, names[tier], share(totals->of[TOTAL_TIMED_US + tier], n));
        }
    }
    return object;
}

static json_t *moves_json(const struct totals *growth)
{
    json_t *object = json_object();

    json_object_set_new(object, "seconds", json_real((double)growth->of[TOTAL_MS] / 1000));
    json_object_set_new(object, "flushed_bytes", json_integer(growth->of[TOTAL_FLUSHED_BYTES]));
    json_object_set_new(object, "admitted_keys", json_integer(growth->of[TOTAL_ADMITTED_KEYS]));
    json_object_set_new(object, "demoted_bytes", json_integer(growth->of[TOTAL_DEMOTED_BYTES]));
    json_object_set_new(object, "promoted_bytes", json_integer(growth->of[TOTAL_PROMOTED_BYTES]));
    json_object_set_new(object, "writes", json_integer(growth->of[TOTAL_WRITES]));
    return object;
}

static json_t *hits_json(const struct tiers_placement_hits *hits, const struct totals *totals)
{
    uint64_t present = hits->hot + hits->warm + hits->cold;
    json_t *object = json_object();

    json_object_set_new(object, "seconds", json_real((double)hits->span_ms / 1000));
    json_object_set_new(object, "hot", json_integer(hits->hot));
    json_object_set_new(object, "warm", json_integer(hits->warm));
    json_object_set_new(object, "cold", json_integer(hits->cold));
    json_object_set_new(object, "absent", json_integer(hits->absent));
    json_object_set_new(object, "share_hot", share(hits->hot, present));
    json_object_set_new(object, "share_warm", share(hits->warm, present));
    json_object_set_new(object, "share_cold", share(hits->cold, present));
    json_object_set_new(object, "read_us", read_us_json(totals));
    return object;
}

static json_t *policy_json(const struct tiers_placement_policy *policy)
{
    json_t *object = json_object();

    json_object_set_new(object, "name", json_string(policy->name));
    json_object_set_new(object, "auto", json_boolean(policy->automatic));
    json_object_set_new(object, "reason", json_string(policy->reason));
    json_object_set_new(object, "predicted_best", json_string(policy->best));
    json_object_set_new(object, "predicted_gain", json_real(policy->gain));
    json_object_set_new(object, "in_use_seconds", json_real((double)policy->in_use_ms / 1000));
    json_object_set_new(object, "switches", json_integer(policy->switches));
    return object;
}

static json_t *rule_json(const struct tiers_placement_rule *rule)
{
    json_t *object = json_object();

    json_object_set_new(object, "rule", json_string(rule->name));
    json_object_set_new(object, "reason", json_string(rule->reason));
    return object;
}

static json_t *placement_json(const struct tiers_placement *placement, const struct totals *totals)
{
    static const uint64_t windows_ms[TIERS_PLACEMENT_WINDOWS] = {10000, 60000, 300000};
    const uint64_t disk_bytes = metrics_disk_space(METRICS_DISK_COLD).size_bytes;
    json_t *object = json_object(), *reads = json_object(), *recent = json_array(),
           *moves = json_array(), *controller = json_object(), *cold = tier_json(&placement->cold);

    json_object_set_new(object, "hot", tier_json(&placement->hot));
    json_object_set_new(object, "warm", tier_json(&placement->warm));
    if (disk_bytes > 0) {
        json_object_set_new(cold, "disk_bytes", json_integer(disk_bytes));
    }
    json_object_set_new(object, "cold", cold);
    for (size_t i = 0; i < TIERS_PLACEMENT_WINDOWS; i++) {
        const struct totals growth = totals_growth(totals, windows_ms[i]);
        json_array_append_new(recent, hits_json(&placement->windows[i], &growth));
        json_array_append_new(moves, moves_json(&growth));
    }
    json_object_set_new(reads, "total", hits_json(&placement->total, totals));
    json_object_set_new(reads, "recent", recent);
    json_object_set_new(object, "reads", reads);
    json_object_set_new(object, "moves", moves);
    json_object_set_new(object, "policy", policy_json(&placement->policy));
    json_object_set_new(object, "placement", rule_json(&placement->rule));
    json_object_set_new(controller, "promote_heat_min", json_integer(placement->promote_heat_min));
    json_object_set_new(controller, "demote_heat_max", json_integer(placement->demote_heat_max));
    json_object_set_new(controller, "demoting", json_boolean(placement->demoting));
    json_object_set_new(controller, "hot_has_room", json_boolean(placement->hot_has_room));
    json_object_set_new(controller, "cold_read_share_max",
                        json_real((double)placement->control.cold_read_permille_max / 1000));
    json_object_set_new(controller, "admit_heat_min",
                        json_integer(placement->control.admit_heat_min));
    json_object_set_new(controller, "admit_reason", json_string(placement->control.admit_reason));
    json_object_set_new(controller, "reason", json_string(placement->control.reason));
    json_object_set_new(controller, "unchanged_seconds",
                        json_real((double)placement->control.changed_ms / 1000));
    json_object_set_new(controller, "promote_us_per_second_max",
                        json_integer(placement->control.promote_us_max));
    json_object_set_new(object, "controller", controller);
    return object;
}

static json_t *keep_warm_json(const struct tiers_stats *stats)
{
    json_t *object = json_object();

    json_object_set_new(object, "keys", json_integer(stats->keep_warm_keys));
    json_object_set_new(object, "bytes", json_integer(stats->keep_warm_bytes));
    json_object_set_new(object, "cold_keys", json_integer(stats->keep_warm_cold_keys));
    json_object_set_new(object, "over_budget", json_boolean(stats->keep_warm_over_budget));
    if (stats->keep_warm_over_budget) {
        json_object_set_new(object, "warning",
                            json_string("the values under keep-warm alone exceed warm-bytes"));
    }
    return object;
}

/* Returns the warning that the on-disk index of all keys fills over three quarters of the warm tier
 * (the SSD). The warning advises setting warm-bytes, the tier's size limit, to twice the index's
 * size. That leaves half of the tier to the values, and lets the index grow by half before the next
 * warning. */
static json_t *index_warning_json(const struct tiers_stats *stats)
{
    return json_sprintf(
        "the index takes %.1f MiB, over three quarters of warm-bytes (%.1f MiB), so "
        "few values stay on the SSD: set warm-bytes to %lluMiB or more and reload, or delete keys",
        (double)stats->warm_index_bytes / MIB, (double)stats->warm_budget_bytes / MIB,
        (unsigned long long)(2 * stats->warm_index_bytes + MIB - 1) / MIB);
}

static json_t *fit_tier_json(const struct tiers_fit_tier *tier)
{
    return json_pack("{sI sI}", "bytes", (json_int_t)tier->bytes, "moves_from_bytes",
                     (json_int_t)tier->moves_from_bytes);
}

/* Returns the object "fits". It has the field "hot" if all data fits in memory, and "warm" if all
 * data fits on the SSD. */
static json_t *fits_json(struct tiers *tiers)
{
    json_t *object = json_object();
    struct tiers_fit fit;

    tiers_fit_measure(tiers, &fit);
    if (fit.tier == TIERS_TIER_HOT) {
        json_object_set_new(object, "hot", fit_tier_json(&fit.hot));
    }
    if (fit.tier != TIERS_TIER_COLD) {
        json_t *warm = fit_tier_json(&fit.warm);
        json_object_set_new(warm, "disk_fills_first", json_boolean(fit.disk_fills_first));
        json_object_set_new(object, "warm", warm);
    }
    return object;
}

void tiers_report(struct report *report)
{
    const struct totals totals = totals_now(report->loop->server->options.tiers);
    struct tiers_placement placement;
    struct tiers_stats stats;

    tiers_stats(report->loop->server->options.tiers, &stats);
    tiers_placement(report->loop->server->options.tiers, &placement);
    json_t *object = placement_json(&placement, &totals);
    json_object_set_new(object, "keep_warm", keep_warm_json(&stats));
    json_object_set_new(json_object_get(object, "warm"), "index_bytes",
                        json_integer(stats.warm_index_bytes));
    json_object_set_new(object, "fits", fits_json(report->loop->server->options.tiers));
    if (stats.warm_index_over_budget) {
        json_object_set_new(object, "warning", index_warning_json(&stats));
    }
    send_figures(report, object);
}

/* ---- /tiers/curve ---- */

static bool has_enough_reads(struct tiers *tiers)
{
    struct tiers_advice advice = {0};

    return tiers_advice_measure(tiers, &advice) == 0 && advice.enough_reads;
}

static json_t *point_json(const struct tiers_curve *curve, size_t i)
{
    const struct tiers_curve_point *point = &curve->points[i];
    json_t *object = json_object(), *rates = json_object();

    json_object_set_new(object, "hot_bytes", json_integer(point->hot_bytes));
    json_object_set_new(object, "sample_rate", json_real(point->sample_rate));
    json_object_set_new(object, "reads_in_view", json_integer((uint64_t)point->reads));
    for (size_t j = 0; point->reads > 0 && j < curve->n_policies; j++) {
        json_object_set_new(rates, curve->policies[j].name,
                            json_real(curve->policies[j].hit_rate[i]));
    }
    json_object_set_new(object, "hit_rate", rates);
    return object;
}

void tiers_curve_report(struct report *report)
{
    struct tiers_curve curve;
    json_t *object = json_object(), *points = json_array();

    tiers_curve(report->loop->server->options.tiers, &curve);
    /* If the engine predicts no hit rates, n_policies is 0, and the list of points stays empty. */
    for (size_t i = 0; curve.n_policies > 0 && i < TIERS_CURVE_POINTS; i++) {
        json_array_append_new(points, point_json(&curve, i));
    }
    json_object_set_new(object, "hot_bytes_now",
                        json_integer(curve.points[curve.point_now].hot_bytes));
    json_object_set_new(object, "points", points);
    json_object_set_new(object, "enough_reads",
                        json_boolean(has_enough_reads(report->loop->server->options.tiers)));
    json_object_set_new(object, "keys_tracked", json_integer(curve.keys_tracked));
    json_object_set_new(object, "samples", json_integer(curve.samples));
    json_object_set_new(object, "samples_dropped", json_integer(curve.samples_dropped));
    send_figures(report, object);
}

/* ---- /tiers/cost ---- */

static json_t *media_json(const struct tiers_cost_tiers *figures)
{
    return json_pack("{sf sf sf}", "memory", figures->memory, "ssd", figures->ssd, "hdd",
                     figures->hdd);
}

static json_t *split_json(const struct tiers_cost_input *input,
                          const struct tiers_cost_split *split)
{
    json_t *object = json_object();

    json_object_set_new(object, "meets_target", json_boolean(split->feasible));
    json_object_set_new(object, "hot_bytes", json_integer((uint64_t)split->hot_bytes));
    /* Add the size of the on-disk key index, because the setting warm-bytes limits the SSD space
     * for the values and that index together. */
    json_object_set_new(object, "warm_bytes",
                        json_integer((uint64_t)(split->warm_bytes + input->index_bytes)));
    json_object_set_new(object, "cold_bytes", json_integer((uint64_t)split->cold_bytes));
    json_object_set_new(object, "cost", json_real(split->cost));
    json_object_set_new(object, "latency_us", json_real(split->latency_us));
    json_object_set_new(object, "share_hot", json_real(split->share_hot));
    json_object_set_new(object, "share_warm", json_real(split->share_warm));
    json_object_set_new(object, "share_cold", json_real(split->share_cold));
    return object;
}

/* Returns a split for this value of the setting warm-bytes. The cost model prices memory by its
 * setting, but the SSD only as far as data fills it. This adds the price of the SSD's empty room, so
 * that both have the same basis. */
static json_t *budgeted_json(const struct tiers_cost_input *input, struct tiers_cost_split split,
                             double warm_bytes)
{
    /* A large index counts only in part against the setting, so the SSD may hold more. */
    const double empty_bytes = fmax(warm_bytes - split.warm_bytes - input->index_bytes, 0);

    split.cost += input->prices.ssd * empty_bytes / GB;
    json_t *object = split_json(input, &split);
    json_object_set_new(object, "warm_bytes", json_integer((uint64_t)warm_bytes));
    return object;
}

static json_t *cost_json(const struct tiers_advice *advice, const struct tiers_cost *cost,
                         const struct tiers_cost_split *now)
{
    const struct tiers_cost_input *input = &advice->input;
    json_t *object = json_object(), *target = json_object(), *data = json_object();

    json_object_set_new(target, "latency_us", json_real(input->target_us));
    if (input->quantile > 0) {
        json_object_set_new(target, "quantile", json_real(input->quantile));
    }
    json_object_set_new(data, "memory_bytes", json_integer((uint64_t)input->memory_bytes));
    json_object_set_new(data, "value_bytes", json_integer((uint64_t)input->data_bytes));
    json_object_set_new(data, "index_bytes", json_integer((uint64_t)input->index_bytes));
    json_object_set_new(object, "target", target);
    json_object_set_new(object, "prices", media_json(&input->prices));
    json_object_set_new(object, "latencies_us", media_json(&input->latencies));
    json_object_set_new(object, "data", data);
    json_object_set_new(object, "cheapest", split_json(input, &cost->cheapest));
    json_object_set_new(object, "now", budgeted_json(input, *now, advice->warm_budget_bytes));
    json_object_set_new(object, "all_in_memory_cost", json_real(cost->memory_cost));
    return object;
}

/* Returns the split for these values of the settings hot-bytes and warm-bytes. */
static json_t *settings_json(const struct tiers_advice *advice, double hot_bytes, double warm_bytes)
{
    struct tiers_cost_split split = {0};

    /* This cannot fail, since the search for the cheapest split has accepted the input. */
    (void)tiers_advice_of(advice, hot_bytes, tiers_advice_value_room(advice, warm_bytes), &split);
    return budgeted_json(&advice->input, split, warm_bytes);
}

/* Adds the field "asked": the prediction for the tier sizes and the policy in the query, if it
 * names any. Returns false if the policy is unknown. */
static bool asked_add(json_t *object, struct tiers *tiers, const struct cost_query *asked,
                      struct tiers_advice advice)
{
    if (asked->hot_bytes < 0 && asked->warm_bytes < 0 && *asked->policy == '\0') {
        return true;
    }
    if (*asked->policy != '\0' &&
        tiers_cost_measure_policy(tiers, asked->policy, &advice.input) != 0) {
        return false;
    }
    const double hot_bytes = asked->hot_bytes < 0 ? advice.measured.hot_bytes : asked->hot_bytes;
    const double warm_bytes = asked->warm_bytes < 0 ? advice.warm_budget_bytes : asked->warm_bytes;
    json_object_set_new(object, "asked", settings_json(&advice, hot_bytes, warm_bytes));
    return true;
}

/* Returns the object "sizes": the splits for multiples of each setting, with the other unchanged.
 */
static json_t *sizes_json(const struct tiers_advice *advice)
{
    static const double multiples[] = {0.5, 1, 2, 4};
    const double hot_bytes = advice->measured.hot_bytes, warm_bytes = advice->warm_budget_bytes;
    json_t *hot = json_array(), *warm = json_array();

    for (size_t i = 0; i < sizeof(multiples) / sizeof(*multiples); i++) {
        json_array_append_new(hot, settings_json(advice, hot_bytes * multiples[i], warm_bytes));
        json_array_append_new(warm, settings_json(advice, hot_bytes, warm_bytes * multiples[i]));
    }
    return json_pack("{soso}", "hot", hot, "warm", warm);
}

/* Adds the totals of the splits "now" and "asked", and the object "bill". */
static void bill_add(json_t *object, struct replica *replica, const struct tiers_advice *advice)
{
    json_t *now = json_object_get(object, "now"), *asked = json_object_get(object, "asked");
    struct replica_status status;

    replica_status(replica, &status);
    const double history_bytes = (double)status.history_bytes;
    bill_total_add(now, advice, history_bytes);
    if (asked != NULL) {
        bill_total_add(asked, advice, history_bytes);
    }
    if (advice->enough_reads && advice->input.quantile == 0) {
        json_object_set_new(object, "bill", bill_json(advice, history_bytes, now, settings_json));
    }
}

void tiers_cost_report(struct report *report)
{
    const struct front_server_options *options = &report->loop->server->options;
    const h2o_iovec_t query = report->query;
    struct cost_query asked = {.input = {.prices = options->tier_prices,
                                         .latencies = options->tier_latencies,
                                         .target_us = options->tier_latencies.ssd},
                               .hot_bytes = -1,
                               .warm_bytes = -1};
    struct tiers_cost_split now;
    struct tiers_cost cost;
    const char *error = cost_query_parse(query.base, query.len, &asked);

    if (error != NULL) {
        report_error(report, 400, "bad_query", error);
        return;
    }
    struct tiers_advice advice = {.input = asked.input};
    if (tiers_advice_measure(options->tiers, &advice) != 0) {
        report_error(report, 503, "no_curve",
                     "no reads were sampled yet, or the setting curve is off");
        return;
    }
    if (tiers_advice_cheapest(&advice, &cost) != 0 ||
        tiers_advice_of(&advice, advice.measured.hot_bytes, advice.measured.warm_bytes, &now) !=
            0) {
        report_error(report, 400, "bad_query", "a price or a latency is out of range");
        return;
    }
    json_t *object = cost_json(&advice, &cost, &now);
    json_object_set_new(object, "enough_reads", json_boolean(advice.enough_reads));
    json_object_set_new(object, "sizes", sizes_json(&advice));
    if (advice.enough_reads) {
        json_object_set_new(object, "advice",
                            size_advice_sentence(json_object_get(object, "sizes")));
    }
    if (!asked_add(object, options->tiers, &asked, advice)) {
        json_decref(object);
        report_error(report, 400, "bad_query", "policy must be one of those in /tiers/curve");
        return;
    }
    bill_add(object, options->replica, &advice);
    send_figures(report, object);
}
