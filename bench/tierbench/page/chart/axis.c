/* Chooses the range and the ticks of a chart's axis, and draws the axis. Tick spacings are tried
 * from dense to sparse until the labels fit. */
#include "tierbench/page/chart/axis.h"

#include "tierbench/base/text.h"
#include "tierbench/page/chart/svg.h"

#include <math.h>

#define LOGARITHMIC_RATIO_MIN 8
/* Smallest range of an axis, relative to its values. In a smaller range the tick labels would be
 * equal. */
#define SPAN_SHARE_MIN      1e-3
#define TICK_GAP_VERTICAL   33
#define TICK_GAP_HORIZONTAL 22 /* Minimum pixels between two tick labels */
#define STEPS_MAX           12
#define ROUNDING            1e-9

struct axis axis_make(const char *title, enum number_unit unit, bool logarithmic)
{
    return (struct axis){.title = title,
                         .unit = unit,
                         .logarithmic = logarithmic,
                         .least = INFINITY,
                         .most = -INFINITY,
                         .least_positive = INFINITY};
}

void axis_include(struct axis *axis, double value)
{
    if (isfinite(value)) {
        axis->least = fmin(axis->least, value);
        axis->most = fmax(axis->most, value);
        axis->least_positive = value > 0 ? fmin(axis->least_positive, value) : axis->least_positive;
    }
}

void axis_include_estimate(struct axis *axis, struct estimate estimate)
{
    if (isfinite(estimate.mean)) {
        axis_include(axis, estimate.mean);
        axis_include(axis, axis->unit == NUMBER_CHANGE ? estimate.low : fmax(estimate.low, 0));
        axis_include(axis, axis->unit == NUMBER_SHARE ? fmin(estimate.high, 1) : estimate.high);
    }
}

double axis_position(const struct axis *axis, double value)
{
    double within = fmin(fmax(value, axis->least), axis->most);
    double share = axis->logarithmic ? log(within / axis->least) / log(axis->most / axis->least)
                                     : (within - axis->least) / (axis->most - axis->least);

    return axis->from + share * (axis->to - axis->from);
}

static double tick_width(const struct axis *axis, size_t i)
{
    return svg_text_width(number_tick(axis->ticks[i], axis->unit).text);
}

/* Adds a tick, unless it lies outside the axis. Returns false if the axis has too many ticks. */
static bool add_tick(struct axis *axis, double value)
{
    double slack = (axis->logarithmic ? value : axis->most - axis->least) * ROUNDING;

    if (value < axis->least - slack || value > axis->most + slack) {
        return true;
    }
    if (axis->n_ticks == AXIS_TICKS_MAX) {
        return false;
    }
    axis->ticks[axis->n_ticks++] = value;
    return true;
}

static bool ticks_have_room(const struct axis *axis)
{
    for (size_t i = 1; i < axis->n_ticks; i++) {
        double room =
            fabs(axis_position(axis, axis->ticks[i]) - axis_position(axis, axis->ticks[i - 1]));
        double texts = (tick_width(axis, i) + tick_width(axis, i - 1)) / 2;
        if (room < (axis->to < axis->from ? TICK_GAP_VERTICAL : texts + TICK_GAP_HORIZONTAL)) {
            return false;
        }
    }
    return axis->n_ticks >= 2;
}

/* Places a tick at each power of `base` times each of the `multiples`, a list that ends with 0.
 * Returns whether the ticks' labels fit. */
static bool try_powers(struct axis *axis, double base, const double *multiples)
{
    int last = (int)ceil(log(axis->most) / log(base));

    axis->n_ticks = 0;
    for (int power = (int)floor(log(axis->least) / log(base)); power <= last; power++) {
        for (const double *multiple = multiples; *multiple > 0; multiple++) {
            if (!add_tick(axis, *multiple * pow(base, power))) {
                return false;
            }
        }
    }
    return ticks_have_room(axis);
}

static bool fit_logarithmic(struct axis *axis)
{
    static const double one[] = {1, 0}, two[] = {1, 3, 0}, three[] = {1, 2, 5, 0};
    static const double binary[] = {2, 4, 32, 1024, 0x1p20, 0},
                        decimal[] = {10, 100, 1e3, 1e6, 1e20, 0};
    double margin = pow(axis->most / axis->least_positive, 0.03);
    bool bytes = axis->unit == NUMBER_BYTES;

    axis->least = axis->least_positive / margin;
    axis->most *= margin;
    if (!bytes && (try_powers(axis, 10, three) || try_powers(axis, 10, two))) {
        return true;
    }
    for (const double *base = bytes ? binary : decimal; *base > 0; base++) {
        if (try_powers(axis, *base, one)) {
            return true;
        }
    }
    return false;
}

/* Widens an empty or very narrow range. Also extends the range to 0 if it begins near 0. */
static void widen(struct axis *axis)
{
    double size = fmax(fabs(axis->least), fabs(axis->most));
    bool whole = axis->unit == NUMBER_COUNT || axis->unit == NUMBER_BYTES;

    if (axis->least > axis->most || size == 0) {
        axis->least = axis->unit == NUMBER_CHANGE ? -0.01 : 0;
        axis->most = axis->unit == NUMBER_CHANGE ? 0.01 : 1;
    } else if (axis->most - axis->least < size * SPAN_SHARE_MIN || axis->least < axis->most / 5) {
        axis->least = fmin(axis->least, 0);
        axis->most = fmax(axis->most, 0);
    }
    if (whole && axis->most - axis->least < 1) {
        axis->most = axis->least + 1;
    }
}

/* Rounds the distance between ticks up to a convenient number: usually 1, 2 or 5 times a power of
 * ten, or a power of two for bytes. */
static double round_step(double step, enum number_unit unit)
{
    if (unit == NUMBER_BYTES || unit == NUMBER_COUNT) {
        step = fmax(step, 1);
    }
    if (unit == NUMBER_BYTES) {
        return exp2(ceil(log2(step)));
    }
    if (unit == NUMBER_SHARE && step > 0.2 && step <= 0.25) {
        return 0.25;
    }
    double power = pow(10, floor(log10(step)));
    if (step <= power) {
        return power;
    }
    if (step <= 2 * power) {
        return 2 * power;
    }
    return step <= 5 * power ? 5 * power : 10 * power;
}

/* Makes the axis linear, with the smallest round step at which the tick labels fit. */
static void fit_linear(struct axis *axis)
{
    axis->logarithmic = false;
    widen(axis);
    double least = axis->least, most = axis->most;
    double step = round_step((most - least) / 10, axis->unit);
    for (int i = 0; i < STEPS_MAX; i++) {
        double first = floor(least / step + ROUNDING), last = ceil(most / step - ROUNDING);
        bool tight = axis->tight && last - first > 2;
        axis->least = tight ? least : first * step;
        axis->most = tight ? most : last * step;
        axis->n_ticks = 0;
        for (int tick = 0; tick <= (int)(last - first); tick++) {
            add_tick(axis, (first + tick) * step);
        }
        if (ticks_have_room(axis) || last - first <= 2) {
            return;
        }
        step = round_step(step * 1.1, axis->unit);
    }
}

void axis_fit(struct axis *axis, double from, double to)
{
    axis->from = from;
    axis->to = to;
    struct axis logarithmic = *axis;
    if (axis->logarithmic && axis->most >= axis->least_positive * LOGARITHMIC_RATIO_MIN &&
        fit_logarithmic(&logarithmic)) {
        *axis = logarithmic;
    } else {
        fit_linear(axis);
    }
}

double axis_margin(const struct axis *axis)
{
    double width = 0;

    for (size_t i = 0; i < axis->n_ticks; i++) {
        width = fmax(width, tick_width(axis, i));
    }
    return ceil(width) + 10;
}

static void draw_title(struct page *page, const struct axis *axis, double x, double y,
                       enum svg_anchor anchor, double width)
{
    char title[160];

    text_format(title, sizeof(title), "%s%s", axis->title, axis->logarithmic ? " (log scale)" : "");
    double half = anchor == SVG_MIDDLE ? fmin(svg_text_width(title), width) / 2 : 0;
    svg_text(page, fmax(half, fmin(x, width - half)), y, anchor, "axis-title", title, width);
}

static const char *grid_class(const struct axis *axis, size_t i)
{
    return axis->unit == NUMBER_CHANGE && axis->ticks[i] == 0 ? "axis" : "grid";
}

void axis_draw_vertical(struct page *page, const struct axis *axis, double left, double right,
                        double title_y, double width)
{
    draw_title(page, axis, 0, title_y, SVG_START, width);
    for (size_t i = 0; i < axis->n_ticks; i++) {
        double y = axis_position(axis, axis->ticks[i]);
        svg_line(page, left, y, right, y, grid_class(axis, i));
        svg_text(page, left - 8, y, SVG_END, "tick", number_tick(axis->ticks[i], axis->unit).text,
                 width);
    }
}

void axis_draw_horizontal(struct page *page, const struct axis *axis, double top, double bottom,
                          double width)
{
    svg_line(page, axis->from, bottom, axis->to, bottom, "axis");
    for (size_t i = 0; i < axis->n_ticks; i++) {
        double x = axis_position(axis, axis->ticks[i]), half = tick_width(axis, i) / 2;
        if (top < bottom) {
            svg_line(page, x, top, x, bottom, grid_class(axis, i));
        }
        svg_line(page, x, bottom, x, bottom + 4, "axis");
        svg_text(page, fmax(half, fmin(x, width - half)), bottom + 15, SVG_MIDDLE, "tick",
                 number_tick(axis->ticks[i], axis->unit).text, width);
    }
    draw_title(page, axis, (axis->from + axis->to) / 2, bottom + 35, SVG_MIDDLE, width);
}
