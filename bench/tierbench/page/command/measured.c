/* Writes the charts and tables that the HTML pages of `tierbench run` and `tierbench replay` share.
 * A figure is a measured quantity, such as the read rate. An owner is the JSON object that holds
 * the figures: one policy of `run`, or the whole results of `replay`. */
#include "tierbench/page/command/measured.h"

#include "tierbench/base/text.h"
#include "tierbench/page/chart/dots.h"
#include "tierbench/page/chart/lines.h"
#include "tierbench/page/member.h"
#include "tierbench/page/table.h"

#include <ctype.h>
#include <math.h>
#include <stdlib.h>

#define ROUNDS_DRAWN_MAX 10
#define QUANTILES        4

/* Lists of figures end with FIGURES_N. */
static const enum figure_id main_figures[] = {
    FIGURE_share_hot,           FIGURE_share_cold,  FIGURE_reads_per_second,
    FIGURE_read_mean_us,        FIGURE_read_p99_us, FIGURE_write_p99_us,
    FIGURE_write_amplification, FIGURE_cost,        FIGURES_N};
static const enum figure_id read_figures[] = {
    FIGURE_share_hot,    FIGURE_share_warm,  FIGURE_share_cold,  FIGURE_reads_per_second,
    FIGURE_read_mean_us, FIGURE_read_p50_us, FIGURE_read_p99_us, FIGURES_N};
static const enum figure_id write_figures[] = {
    FIGURE_writes_per_second,   FIGURE_write_p50_us, FIGURE_write_p99_us,
    FIGURE_write_amplification, FIGURE_cost,         FIGURES_N};

enum number_unit measured_unit(enum figure_id id)
{
    switch (figures[id].unit) {
    case UNIT_SHARE:
        return NUMBER_SHARE;
    case UNIT_RATE:
        return NUMBER_RATE;
    case UNIT_MEAN_US:
    case UNIT_QUANTILE_US:
        return NUMBER_MICROSECONDS;
    case UNIT_BYTES:
        return NUMBER_BYTES;
    default:
        return NUMBER_PLAIN;
    }
}

struct number measured_name(enum figure_id id)
{
    struct number name = {{0}};

    text_format(name.text, sizeof(name.text), "%s", figures[id].words);
    name.text[0] = (char)toupper((unsigned char)name.text[0]);
    return name;
}

static double inner_number(const json_t *owner, const char *object, const char *name)
{
    return member_number(json_object_get(owner, object), name);
}

/* Returns the number of reads that a tier answered. `tierbench run` stores it as TIER.calls, and
 * `tierbench replay` as hits.TIER. */
static double reads_of(const json_t *owner, const char *tier)
{
    return fmax(inner_number(owner, tier, "calls"), inner_number(owner, "hits", tier));
}

/* Calculates a figure from the raw counts. This is for result files of old releases, which lack the
 * JSON member "intervals" with the precomputed figures. */
static double calculate(const json_t *owner, enum figure_id id)
{
    double reads = reads_of(owner, "hot") + reads_of(owner, "warm") + reads_of(owner, "cold");
    double seconds = member_number(owner, "seconds");

    switch (id) {
    case FIGURE_share_hot:
        return reads_of(owner, "hot") / reads;
    case FIGURE_share_warm:
        return reads_of(owner, "warm") / reads;
    case FIGURE_share_cold:
        return reads_of(owner, "cold") / reads;
    case FIGURE_reads_per_second:
        return json_object_get(owner, "read") != NULL ? inner_number(owner, "read", "per_second")
                                                      : reads / seconds;
    case FIGURE_writes_per_second:
        return fmax(inner_number(owner, "write", "per_second"),
                    inner_number(owner, "write", "calls") / seconds);
    case FIGURE_read_p50_us:
        return inner_number(owner, "read", "p50_us");
    case FIGURE_read_p99_us:
        return inner_number(owner, "read", "p99_us");
    case FIGURE_write_p50_us:
        return inner_number(owner, "write", "p50_us");
    case FIGURE_write_p99_us:
        return inner_number(owner, "write", "p99_us");
    default:
        return member_number(owner, figures[id].name);
    }
}

struct estimate measured_estimate(const json_t *owner, enum figure_id id)
{
    bool old = json_object_get(owner, "intervals") == NULL;

    return member_estimate(owner, figures[id].name, old ? calculate(owner, id) : NAN);
}

static bool any_has(const json_t *const *owners, size_t n, enum figure_id id)
{
    for (size_t i = 0; i < n; i++) {
        if (isfinite(measured_estimate(owners[i], id).mean)) {
            return true;
        }
    }
    return false;
}

static void write_table(struct table table, const json_t *const *owners, size_t n,
                        const enum figure_id *ids)
{
    bool named = member_text(owners[0], "policy")[0] != '\0';

    if (named) {
        table_text_column(&table, "Policy");
    }
    for (const enum figure_id *id = ids; *id != FIGURES_N; id++) {
        if (any_has(owners, n, *id)) {
            table_column(&table, measured_name(*id).text, measured_unit(*id));
        }
    }
    for (size_t i = 0; i < n; i++) {
        table_row(&table);
        if (named) {
            table_text(&table, member_text(owners[i], "policy"));
        }
        for (const enum figure_id *id = ids; *id != FIGURES_N; id++) {
            if (any_has(owners, n, *id)) {
                table_estimate(&table, measured_estimate(owners[i], *id), measured_unit(*id),
                               false);
            }
        }
    }
    table_end(&table);
}

void measured_tables(struct page *page, const json_t *const *owners, size_t n)
{
    bool cost = any_has(owners, n, FIGURE_cost);

    html_element(page, "h2", "Tables");
    if (any_has(owners, n, FIGURE_reads_per_second)) {
        write_table(table_begin(page, "Reads", false), owners, n, read_figures);
    }
    if (cost || any_has(owners, n, FIGURE_writes_per_second)) {
        write_table(table_begin(page, cost ? "Writes and cost" : "Writes", false), owners, n,
                    write_figures);
    }
}

static const json_t *rounds_of(const json_t *owner, enum figure_id id)
{
    return json_object_get(json_object_get(json_object_get(owner, "intervals"), figures[id].name),
                           "values");
}

/* Returns how often the measurement was repeated (its "rounds"). That is the number of saved read
 * rates, or of write rates if the workload had no reads. */
size_t measured_rounds(const json_t *owner)
{
    size_t n = json_array_size(rounds_of(owner, FIGURE_reads_per_second));

    return n > 0 ? n : json_array_size(rounds_of(owner, FIGURE_writes_per_second));
}

/* Returns a figure's value in one round, or NAN if it has none. The lists of read shares and read
 * latencies skip rounds without reads. The lists of write figures skip rounds without writes. */
static double value_in_round(const json_t *owner, enum figure_id id, size_t round)
{
    const json_t *values = rounds_of(owner, id);
    bool of_writes = id == FIGURE_write_p99_us || id == FIGURE_write_amplification;
    const json_t *rates =
        rounds_of(owner, of_writes ? FIGURE_writes_per_second : FIGURE_reads_per_second);
    size_t place = 0;

    if (json_array_size(values) >= json_array_size(rates)) {
        return member_value(json_array_get(values, round));
    }
    for (size_t i = 0; i < round; i++) {
        place += member_value(json_array_get(rates, i)) > 0;
    }
    return member_value(json_array_get(rates, round)) > 0
               ? member_value(json_array_get(values, place))
               : NAN;
}

static void draw_panel(struct page *page, const json_t *const *owners, size_t n, enum figure_id id,
                       bool intervals)
{
    static const char *const directions[] = {[BETTER_LOWER] = "Lower is better",
                                             [BETTER_HIGHER] = "Higher is better",
                                             [BETTER_NEITHER] = ""};
    size_t rounds = n == 1 ? measured_rounds(owners[0]) : 0;
    enum number_unit unit = measured_unit(id);
    struct dot_row rows[LINES_MAX];
    char names[ROUNDS_DRAWN_MAX][16];
    struct dots chart = {figures[id].words, axis_make(directions[figures[id].better], unit, false),
                         rows, .bars = !intervals};

    for (size_t i = 0; i < rounds && i < ROUNDS_DRAWN_MAX; i++) {
        snprintf(names[i], sizeof(names[i]), "round %zu", i + 1);
        rows[chart.n++] = dots_row(names[i], svg_style_of(0),
                                   estimate_exact(value_in_round(owners[0], id, i)), unit);
    }
    for (size_t i = 0; i < n; i++) {
        rows[chart.n++] = dots_row(n == 1 ? "mean" : member_text(owners[i], "policy"),
                                   svg_style_of(n == 1 || chart.bars ? 1 : i),
                                   measured_estimate(owners[i], id), unit);
    }
    html_panel_begin(page, measured_name(id).text);
    dots_draw(page, &chart, true);
    html_panel_end(page);
}

static void write_rounds(struct page *page, const json_t *owner)
{
    struct table table = table_begin_numbers(page);

    table_column(&table, "Round", NUMBER_COUNT);
    for (const enum figure_id *id = main_figures; *id != FIGURES_N; id++) {
        if (rounds_of(owner, *id) != NULL) {
            table_column(&table, measured_name(*id).text, measured_unit(*id));
        }
    }
    for (size_t i = 0; i < measured_rounds(owner); i++) {
        table_row(&table);
        table_number(&table, (double)i + 1, NUMBER_COUNT);
        for (const enum figure_id *id = main_figures; *id != FIGURES_N; id++) {
            if (rounds_of(owner, *id) != NULL) {
                table_number(&table, value_in_round(owner, *id, i), measured_unit(*id));
            }
        }
    }
    table_end(&table);
}

void measured_comparison(struct page *page, const json_t *const *owners, size_t n)
{
    bool intervals = measured_rounds(owners[0]) > 1;

    if ((n == 1 && !intervals) ||
        !(any_has(owners, n, FIGURE_reads_per_second) || any_has(owners, n, FIGURE_write_p99_us))) {
        return;
    }
    html_figure_begin(
        page, n == 1 ? "The rounds side by side" : "The policies side by side",
        n == 1 ? "Up to ten rounds, and the mean of all with its 95 % confidence interval."
        : intervals
            ? "Means of the rounds, with 95 % confidence intervals. The axes need not begin at 0."
            : "One round cannot tell a small difference from noise.");
    html_panels_begin(page);
    for (const enum figure_id *id = main_figures; *id != FIGURES_N; id++) {
        if (any_has(owners, n, *id)) {
            draw_panel(page, owners, n, *id, intervals);
        }
    }
    html_panels_end(page);
    if (n == 1) {
        write_rounds(page, owners[0]);
    } else {
        write_table(table_begin_numbers(page), owners, n, main_figures);
    }
    html_figure_end(page);
}

static const char *const quantile_members[QUANTILES] = {"p50_us", "p90_us", "p99_us", "p99.9_us"};
static const char *const quantile_names[QUANTILES] = {"median", "p90", "p99", "p99.9"};

static double calls_of(const struct measured_latency *latency)
{
    return fmax(member_number(latency->quantiles, "calls"),
                member_number(latency->quantiles, "answered"));
}

static void write_latency_table(struct page *page, const struct measured_latency *latencies,
                                size_t n)
{
    struct table table = table_begin_numbers(page);

    if (latencies[0].group != NULL) {
        table_text_column(&table, "Call");
    }
    table_text_column(&table, latencies[0].group != NULL ? "Policy" : "Call");
    table_column(&table, "Calls per round", NUMBER_COUNT);
    table_column(&table, "mean", NUMBER_MICROSECONDS);
    for (size_t q = 0; q < QUANTILES; q++) {
        table_column(&table, quantile_names[q], NUMBER_MICROSECONDS);
    }
    for (const struct measured_latency *latency = latencies; latency < latencies + n; latency++) {
        const json_t *quantiles = calls_of(latency) > 0 ? latency->quantiles : NULL;
        table_row(&table);
        if (latency->group != NULL) {
            table_text(&table, latency->group);
        }
        table_text(&table, latency->name);
        table_number(&table, calls_of(latency), NUMBER_COUNT);
        table_number(&table, member_number(quantiles, "mean_us"), NUMBER_MICROSECONDS);
        for (size_t q = 0; q < QUANTILES; q++) {
            table_number(&table, member_number(quantiles, quantile_members[q]),
                         NUMBER_MICROSECONDS);
        }
    }
    table_end(&table);
}

void measured_latencies(struct page *page, const struct measured_latency *latencies, size_t n,
                        const char *title)
{
    struct dot_row *rows = html_allocate(page, n, sizeof(*rows));
    struct dots chart = {.axis = axis_make("Latency", NUMBER_MICROSECONDS, true), .rows = rows};

    for (size_t q = 0; q < QUANTILES; q++) {
        chart.mark_names[q] = quantile_names[q];
    }
    for (size_t i = 0; rows != NULL && i < n; i++) {
        double median = member_number(latencies[i].quantiles, "p50_us");
        if (calls_of(&latencies[i]) > 0 && !isnan(median)) {
            struct dot_row *row = &rows[chart.n++];
            *row = dots_row(latencies[i].name, svg_style_of(0), estimate_exact(median),
                            NUMBER_MICROSECONDS);
            row->group = latencies[i].group;
            text_format(row->style.classes, sizeof(row->style.classes), "%s", latencies[i].classes);
            for (size_t q = 0; q < QUANTILES; q++) {
                row->marks[q] =
                    estimate_exact(member_number(latencies[i].quantiles, quantile_members[q]));
            }
        }
    }
    if (chart.n > 0) {
        html_figure_begin(page, title,
                          "Half of the calls are faster than the median, and 99 % are faster than "
                          "p99. The median is also on the right.");
        dots_draw(page, &chart, false);
        write_latency_table(page, latencies, n);
        html_figure_end(page);
    }
    free(rows);
}
