/* Draws the read shares or the sizes of the three tiers over time, as stacked areas. A sample
 * describes the time since the previous sample, so it is drawn as a step. A single sample thus
 * fills its chart. A JSON null in a sample makes its step unknown. */
#include "tierbench/page/command/timeline.h"

#include "tierbench/base/text.h"
#include "tierbench/page/chart/axis.h"
#include "tierbench/page/chart/svg.h"
#include "tierbench/page/command/measured.h"
#include "tierbench/page/member.h"
#include "tierbench/page/table.h"

#include <math.h>
#include <stdlib.h>

#define TIERS 3
/* Maximum number of steps in a chart; in a longer series, neighbouring samples are averaged. */
#define STEPS_MAX    100
#define LEADER_WIDTH 25

static const char *const tier_names[TIERS] = {"hot", "warm", "cold"};

static const struct kind {
    const char *title, *explanation, *axis, *nothing;
    enum number_unit unit;
    const char *members[TIERS];
} kinds[] = {
    [TIMELINE_SHARES] = {"Reads by tier over time",
                         "The share of the reads that each tier answered. Hot is memory, warm is "
                         "SSD, cold is disk.",
                         "Share of reads",
                         "No tier answered a read.",
                         NUMBER_SHARE,
                         {"share_hot", "share_warm", "share_cold"}},
    [TIMELINE_BYTES] = {"Data by tier over time",
                        "The space that each tier used, stacked. A value can be in several tiers.",
                        "Used space",
                        "The tiers were empty.",
                        NUMBER_BYTES,
                        {"hot_bytes", "warm_bytes", "cold_bytes"}},
};

struct step {
    double end_seconds;
    double values[TIERS]; /* Share or bytes of each tier; 0 if `unknown` */
    bool unknown;
};

struct series {
    const char *name;
    struct step steps[STEPS_MAX];
    size_t n;
    bool averaged;
    bool has_unknown;
};

/* Reads the samples in the JSON array owner["series"], and averages them into at most STEPS_MAX
 * steps. The tiers' shares are weighted by the read rate, so that a sample without reads does not
 * lower them. */
static void read_series(const json_t *owner, const struct kind *kind, struct series *series)
{
    const json_t *samples = json_object_get(owner, "series");
    size_t n = json_array_size(samples), stride = (n + STEPS_MAX - 1) / STEPS_MAX;

    series->name = member_text(owner, "policy");
    series->averaged = stride > 1;
    series->has_unknown = false;
    series->n = 0;
    for (size_t first = 0; first < n; first += stride) {
        struct step step = {0};
        double weights = 0;
        for (size_t i = first; i < first + stride && i < n; i++) {
            const json_t *sample = json_array_get(samples, i);
            double rate = member_number(sample, "reads_per_second");
            double weight = kind->unit == NUMBER_SHARE && rate >= 0 ? fmax(rate, 1e-9) : 1;
            step.end_seconds = fmax(step.end_seconds, member_number(sample, "seconds"));
            weights += weight;
            step.unknown |= json_is_null(json_object_get(sample, kind->members[0]));
            for (size_t t = 0; t < TIERS; t++) {
                step.values[t] += weight * fmax(0, member_number(sample, kind->members[t]));
            }
        }
        for (size_t t = 0; t < TIERS; t++) {
            step.values[t] = step.unknown ? 0 : step.values[t] / weights;
        }
        series->has_unknown |= step.unknown;
        series->steps[series->n++] = step;
    }
}

/* Returns the sum of the step's values for the first `n` tiers, which is the height of their
 * stacked areas. */
static double level(const struct step *step, size_t n)
{
    double sum = 0;

    for (size_t t = 0; t < n; t++) {
        sum += step->values[t];
    }
    return sum;
}

/* Draws the stacked areas. Each area reaches down to the x axis, so the tallest is drawn first and
 * the others cover it in part. */
static void draw_layers(struct page *page, const struct series *series, const struct axis *x,
                        const struct axis *y)
{
    for (size_t t = TIERS; t-- > 0;) {
        fprintf(page->out, "<path class=\"area %s\" d=\"M%.1f %.1f", tier_names[t], x->from,
                y->from);
        for (size_t i = 0; i < series->n; i++) {
            const struct step *step = &series->steps[i];
            fprintf(page->out, "V%.1fH%.1f", axis_position(y, level(step, t + 1)),
                    fmax(axis_position(x, step->end_seconds), x->from + 2));
        }
        fprintf(page->out, "V%.1fz\"/>\n", y->from);
    }
}

/* Writes the label "unknown" over each sequence of unknown steps that is wide enough for it. */
static void draw_unknown(struct page *page, const struct series *series, const struct axis *x,
                         const struct axis *y)
{
    static const char label[] = "unknown";
    double left = x->from;

    for (size_t i = 0; i < series->n; i++) {
        const struct step *step = &series->steps[i];
        if (step->unknown && i + 1 < series->n && step[1].unknown) {
            continue;
        }
        double right = axis_position(x, step->end_seconds);
        if (step->unknown && right - left >= svg_text_width(label)) {
            svg_text(page, (left + right) / 2, y->to + SVG_LINE, SVG_MIDDLE, "note", label,
                     INFINITY);
        }
        left = right;
    }
}

/* Adds a tooltip with the values of each step. */
static void draw_tooltips(struct page *page, const struct series *series, const struct axis *x,
                          const struct axis *y)
{
    double left = x->from;

    for (size_t i = 0; i < series->n; i++) {
        const struct step *step = &series->steps[i];
        double right = fmax(left, axis_position(x, step->end_seconds));
        fprintf(page->out, "<path class=\"spot\" d=\"M%.1f %.0fV%.0fH%.1fV%.0fz\"><title>until %s",
                left, y->from, y->to, right, y->from,
                number_text(step->end_seconds, NUMBER_SECONDS).text);
        for (size_t t = 0; t < TIERS; t++) {
            fprintf(page->out, "\n%s %s", tier_names[t],
                    step->unknown ? "unknown" : number_text(step->values[t], y->unit).text);
        }
        fputs("</title></path>\n", page->out);
        left = right;
    }
}

/* Returns the label of a tier: its name, followed by its value if the series has only one sample.
 */
static struct number label_of(const struct series *series, size_t tier, enum number_unit unit)
{
    struct number label = {{0}};
    bool single = series->n == 1;

    text_format(label.text, sizeof(label.text), "%s%s%s", tier_names[tier], single ? " " : "",
                single ? number_text(series->steps[0].values[tier], unit).text : "");
    return label;
}

static void draw_names(struct page *page, const struct series *series, const struct axis *x,
                       const struct axis *y)
{
    const struct step *last = &series->steps[series->n - 1];
    struct svg_place places[TIERS];

    while (last->unknown && last > series->steps) {
        last--;
    }
    for (size_t i = 0; i < TIERS; i++) {
        size_t t = TIERS - 1 - i;
        places[i] =
            (struct svg_place){axis_position(y, level(last, t) + last->values[t] / 2), 0, i};
    }
    svg_spread(places, TIERS, SVG_LINE, y->to, y->from - 2);
    for (size_t i = 0; i < TIERS; i++) {
        size_t tier = TIERS - 1 - places[i].index;
        fprintf(page->out, "<g class=\"%s\">", tier_names[tier]);
        svg_line(page, x->to + 1, places[i].wanted, x->to + 11, places[i].given, "leader");
        svg_mark(page, x->to + 17, places[i].given, SVG_SQUARE, "swatch", NULL);
        svg_text(page, x->to + LEADER_WIDTH, places[i].given, SVG_START, "name",
                 label_of(series, tier, y->unit).text, INFINITY);
        fputs("</g>\n", page->out);
    }
}

static bool is_empty(const struct series *series)
{
    for (size_t i = 0; i < series->n; i++) {
        if (level(&series->steps[i], TIERS) > 0) {
            return false;
        }
    }
    return true;
}

static void draw(struct page *page, const struct series *series, struct axis y, enum svg_size size)
{
    struct axis x = axis_make("Time", NUMBER_SECONDS, false);
    double width = svg_width(size), top = 36, bottom = top + (size == SVG_SIZE_WIDE ? 220 : 156);

    x.tight = true;
    axis_include(&x, 0);
    for (size_t i = 0; i < series->n; i++) {
        axis_include(&x, series->steps[i].end_seconds);
    }
    double names_width = 0;
    for (size_t t = 0; t < TIERS; t++) {
        names_width = fmax(names_width, svg_text_width(label_of(series, t, y.unit).text));
    }
    axis_fit(&y, bottom, top);
    axis_fit(&x, axis_margin(&y), width - LEADER_WIDTH - names_width - 2);
    svg_begin(page, size, bottom + AXIS_BELOW, y.title);
    axis_draw_vertical(page, &y, x.from, x.to, 10, width);
    draw_layers(page, series, &x, &y);
    for (size_t i = 1; i + 1 < y.n_ticks; i++) {
        double tick = axis_position(&y, y.ticks[i]);
        svg_line(page, x.from, tick, x.to, tick, "grid over");
    }
    axis_draw_horizontal(page, &x, bottom, bottom, width);
    draw_unknown(page, series, &x, &y);
    draw_names(page, series, &x, &y);
    if (size != SVG_SIZE_NARROW) {
        draw_tooltips(page, series, &x, &y);
    }
    svg_end(page);
}

static void write_table(struct page *page, const struct series *all, size_t n,
                        enum number_unit unit)
{
    struct table table = table_begin_numbers(page);
    bool named = all[0].name[0] != '\0';

    if (named) {
        table_text_column(&table, "Policy");
    }
    table_column(&table, "Until", NUMBER_SECONDS);
    for (size_t t = 0; t < TIERS; t++) {
        table_column(&table, tier_names[t], unit);
    }
    for (const struct series *series = all; series < all + n; series++) {
        for (size_t i = 0; i < series->n; i++) {
            table_row(&table);
            if (named) {
                table_text(&table, series->name);
            }
            table_number(&table, series->steps[i].end_seconds, NUMBER_SECONDS);
            for (size_t t = 0; t < TIERS; t++) {
                table_number(&table, series->steps[i].unknown ? NAN : series->steps[i].values[t],
                             unit);
            }
        }
    }
    table_end(&table);
}

static void write_figure(struct page *page, const struct series *all, size_t n,
                         const struct kind *kind)
{
    struct axis y = axis_make(kind->axis, kind->unit, false);
    bool averaged = false, single = true, unknown = false;
    char explanation[320];

    axis_include(&y, 0);
    axis_include(&y, kind->unit == NUMBER_SHARE ? 1 : 0);
    for (const struct series *series = all; series < all + n; series++) {
        averaged |= series->averaged;
        unknown |= series->has_unknown;
        single &= series->n == 1;
        for (size_t i = 0; kind->unit != NUMBER_SHARE && i < series->n; i++) {
            axis_include(&y, level(&series->steps[i], TIERS));
        }
    }
    text_format(explanation, sizeof(explanation), "%s%s%s", kind->explanation,
                unknown ? " In a gap nothing was read, or the shares are unknown because a node "
                          "was away or restarted."
                        : "",
                averaged ? " Each step is the mean of several samples."
                : single ? " The run was short: it has one sample."
                         : "");
    html_figure_begin(page, kind->title, explanation);
    if (n == 1) {
        draw(page, all, y, SVG_SIZE_WIDE);
        draw(page, all, y, SVG_SIZE_NARROW);
    } else {
        html_panels_begin(page);
        for (size_t i = 0; i < n; i++) {
            html_panel_begin(page, all[i].name);
            draw(page, &all[i], y, SVG_SIZE_PANEL);
            html_panel_end(page);
        }
        html_panels_end(page);
    }
    write_table(page, all, n, kind->unit);
    html_figure_end(page);
}

void timeline_figure(struct page *page, const json_t *const *owners, size_t n,
                     enum timeline_kind kind)
{
    struct series *all = html_allocate(page, n, sizeof(*all));
    size_t n_drawn = 0;
    bool sampled = false, unknown = false;

    for (size_t i = 0; all != NULL && i < n; i++) {
        read_series(owners[i], &kinds[kind], &all[n_drawn]);
        unknown |= all[n_drawn].has_unknown;
        sampled |= all[n_drawn].n > 0;
        n_drawn += !is_empty(&all[n_drawn]);
    }
    if (n_drawn > 0) {
        write_figure(page, all, n_drawn, &kinds[kind]);
    } else if (unknown) {
        html_remark(page, "The shares of the tiers over time are unknown: a node did not answer, "
                          "or restarted.");
    } else if (sampled && kind == TIMELINE_SHARES && measured_rounds(owners[0]) > 1) {
        html_remark(page, "No tier answered a read in the first round, from which the samples "
                          "over time come.");
    } else if (sampled) {
        html_remark(page, kinds[kind].nothing);
    }
    free(all);
}
