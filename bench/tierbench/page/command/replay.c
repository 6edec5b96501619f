/* Writes the HTML report of `tierbench replay` from its JSON results. */
#include "tierbench/page/command/command.h"

#include "tierbench/page/chart/dots.h"
#include "tierbench/page/chart/lines.h"
#include "tierbench/page/command/measured.h"
#include "tierbench/page/command/timeline.h"
#include "tierbench/page/member.h"
#include "tierbench/page/table.h"

#include <math.h>
#include <stdlib.h>

#define TIERS 3
/* Maximum number of points in a chart; in a longer series, neighbouring samples are averaged. */
#define STEPS_MAX 100

static const char *const tiers[TIERS] = {"hot", "warm", "cold"};

static void write_facts(struct page *page, const json_t *results)
{
    html_facts_begin(page);
    html_fact(page, "Level of reads", member_text(results, "level"));
    if (measured_rounds(results) > 1) {
        char text[64];
        snprintf(text, sizeof(text), "means of %zu rounds", measured_rounds(results));
        html_fact(page, "Counts", text);
    }
    member_fact(page, "Duration", results, "seconds", NUMBER_SECONDS);
    member_fact(page, "Reads", json_object_get(results, "read"), "answered", NUMBER_COUNT);
    member_fact(page, "Writes", json_object_get(results, "write"), "answered", NUMBER_COUNT);
    member_fact(page, "Errors", results, "errors", NUMBER_COUNT);
    member_fact(page, "Wrong values", results, "wrong", NUMBER_COUNT);
    member_fact(page, "Absent keys", results, "absent", NUMBER_COUNT);
    member_fact(page, "Redirects", results, "redirects", NUMBER_COUNT);
    html_facts_end(page);
}

/* Draws a bar for each tier, unless no value is known. */
static void draw_tiers(struct page *page, const struct estimate values[TIERS], struct axis axis,
                       const char *title, const char *explanation)
{
    struct dot_row rows[TIERS];
    struct dots chart = {.axis = axis, .rows = rows, .bars = !axis.logarithmic};

    for (size_t t = 0; t < TIERS; t++) {
        if (isfinite(values[t].mean)) {
            struct svg_style style = {.shape = SVG_CIRCLE};
            snprintf(style.classes, sizeof(style.classes), "%s", tiers[t]);
            rows[chart.n++] = dots_row(tiers[t], style, values[t], axis.unit);
        }
    }
    if (chart.n == 0) {
        return;
    }
    html_figure_begin(page, title, explanation);
    dots_draw(page, &chart, false);
    struct table table = table_begin_numbers(page);
    table_text_column(&table, "Tier");
    table_column(&table, axis.title, axis.unit);
    for (size_t i = 0; i < chart.n; i++) {
        table_row(&table);
        table_text(&table, rows[i].name);
        table_estimate(&table, rows[i].marks[0], axis.unit, false);
    }
    table_end(&table);
    html_figure_end(page);
}

static void draw_shares(struct page *page, const json_t *results)
{
    struct estimate shares[TIERS] = {measured_estimate(results, FIGURE_share_hot),
                                     measured_estimate(results, FIGURE_share_warm),
                                     measured_estimate(results, FIGURE_share_cold)};

    if (json_array_size(json_object_get(results, "series")) > 0) {
        timeline_figure(page, &results, 1, TIMELINE_SHARES);
    } else if (isfinite(shares[0].mean)) {
        draw_tiers(page, shares, axis_make("Share of reads", NUMBER_SHARE, false), "Reads by tier",
                   "Hot is memory, warm is SSD, cold is disk.");
    } else {
        html_remark(
            page,
            "The shares of the tiers are not known: the cluster's metrics did not tell them.");
    }
}

/* Adds the JSON field `member` of the samples to the chart's current line. Each point is the mean
 * of `stride` samples. */
static void add_rate(struct lines *chart, const json_t *series, size_t stride, const char *member)
{
    size_t n = json_array_size(series);

    for (size_t first = 0; first < n; first += stride) {
        size_t end = first + stride < n ? first + stride : n;
        double sum = 0;
        for (size_t i = first; i < end; i++) {
            sum += member_number(json_array_get(series, i), member);
        }
        lines_add_point(chart, member_number(json_array_get(series, end - 1), "seconds"),
                        estimate_exact(sum / (double)(end - first)));
    }
}

static bool has_errors(const json_t *series)
{
    for (size_t i = 0; i < json_array_size(series); i++) {
        if (member_number(json_array_get(series, i), "errors_per_second") > 0) {
            return true;
        }
    }
    return false;
}

static void draw_rate(struct page *page, const json_t *results)
{
    const json_t *series = json_object_get(results, "series");
    struct axis x = axis_make("Time", NUMBER_SECONDS, false);
    size_t n = json_array_size(series), stride = (n + STEPS_MAX - 1) / STEPS_MAX;

    if (n < 2) {
        return;
    }
    x.tight = true;
    struct lines *chart = lines_make(page, x, axis_make("Requests", NUMBER_RATE, false));
    if (chart == NULL) {
        return;
    }
    lines_add(chart, "answered", svg_style_of(1));
    add_rate(chart, series, stride, "requests_per_second");
    if (has_errors(series)) {
        lines_add(chart, "failed", svg_style_of(2));
        add_rate(chart, series, stride, "errors_per_second");
    }
    axis_include(&chart->x, 0);
    axis_include(&chart->y, 0);
    lines_figure(page, chart, "Requests over time",
                 measured_rounds(results) > 1
                     ? "The first round only. Each point covers the time since the point before it."
                     : "Each point covers the time since the point before it.");
    free(chart);
}

/* Draws the read latency of each tier: the quantiles if the server's metrics had them, else the
 * means. Draws nothing if neither is known. */
static void draw_tier_latencies(struct page *page, const json_t *by_tier)
{
    struct measured_latency latencies[TIERS];
    struct estimate means[TIERS];
    bool quantiles = false;

    for (size_t t = 0; t < TIERS; t++) {
        const json_t *tier = json_object_get(by_tier, tiers[t]);
        latencies[t] = (struct measured_latency){NULL, tiers[t], tiers[t], tier};
        means[t] = estimate_exact(member_number(tier, "mean_us"));
        quantiles |= !isnan(member_number(tier, "p50_us"));
    }
    if (quantiles) {
        measured_latencies(page, latencies, TIERS, "Latency by tier, inside the server");
    } else {
        draw_tiers(page, means, axis_make("Mean latency", NUMBER_MICROSECONDS, true),
                   "Latency by tier, inside the server",
                   "The mean time of a read, from the cluster's metrics.");
    }
}

static void write_statuses(struct page *page, json_t *statuses, bool means)
{
    struct table table =
        table_begin(page, means ? "Answers, as means of the rounds" : "Answers", false);

    table_text_column(&table, "HTTP status");
    table_column(&table, "Answers", NUMBER_COUNT);
    for (void *at = json_object_iter(statuses); at != NULL;
         at = json_object_iter_next(statuses, at)) {
        table_row(&table);
        table_text(&table, json_object_iter_key(at));
        table_number(&table, member_value(json_object_iter_value(at)), NUMBER_COUNT);
    }
    table_end(&table);
}

void page_of_replay(struct page *page, const json_t *results)
{
    const struct measured_latency calls[] = {
        {NULL, "Reads", "colour1", json_object_get(results, "read")},
        {NULL, "Writes", "colour0", json_object_get(results, "write")},
    };

    write_facts(page, results);
    measured_latencies(page, calls, 2, "Latency for the client");
    draw_tier_latencies(page, json_object_get(results, "tier_latency"));
    draw_shares(page, results);
    draw_rate(page, results);
    measured_comparison(page, &results, 1);
    measured_tables(page, &results, 1);
    write_statuses(page, json_object_get(results, "statuses"), measured_rounds(results) > 1);
}
