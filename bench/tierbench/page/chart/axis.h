/* An axis of a chart. Call axis_make(), axis_include() for each value, axis_fit(), and then
 * axis_position(). A fitted axis always has a non-empty range and at least two different ticks,
 * even without values. */
#ifndef TIERKV_BENCH_TIERBENCH_PAGE_CHART_AXIS_H
#define TIERKV_BENCH_TIERBENCH_PAGE_CHART_AXIS_H

#include "tierbench/page/html.h"
#include "tierbench/page/number.h"

#define AXIS_TICKS_MAX 16

struct axis {
    const char *title;
    enum number_unit unit;
    /* Prefer a logarithmic scale; values that lie close together still get a linear scale. */
    bool logarithmic;
    /* If true, a linear axis ends at the smallest and largest value, and is not extended to the
     * next ticks. Ignored if the extended axis would have at most three ticks. */
    bool tight;
    double least, most, least_positive;
    double from, to; /* Pixel positions of `least` and `most` */
    double ticks[AXIS_TICKS_MAX];
    size_t n_ticks;
};

struct axis axis_make(const char *title, enum number_unit unit, bool logarithmic);

/* Extends the range to include `value`. Ignores NAN. */
void axis_include(struct axis *axis, double value);

/* Extends the range to include a mean and its interval, except for impossible parts such as a share
 * below 0. */
void axis_include_estimate(struct axis *axis, struct estimate estimate);

/* Chooses the range and the ticks. An axis is vertical if `to` is less than `from`. */
void axis_fit(struct axis *axis, double from, double to);

/* Returns the pixel position of `value`, clamped to the ends of the axis. */
double axis_position(const struct axis *axis, double value);

/* Returns the room that a vertical axis needs for the texts of its ticks. */
double axis_margin(const struct axis *axis);

/* Draws a vertical axis at `left`, with its title above it and grid lines up to `right`. */
void axis_draw_vertical(struct page *page, const struct axis *axis, double left, double right,
                        double title_y, double width);

/* Draws a horizontal axis at `bottom`, with grid lines up to `top`. It takes AXIS_BELOW pixels. */
#define AXIS_BELOW 46
void axis_draw_horizontal(struct page *page, const struct axis *axis, double top, double bottom,
                          double width);

#endif
