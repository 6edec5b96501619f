/* A line chart. Each curve has its name at its end, and a shaded band for its confidence intervals.
 */
#ifndef TIERKV_BENCH_TIERBENCH_PAGE_CHART_LINES_H
#define TIERKV_BENCH_TIERBENCH_PAGE_CHART_LINES_H

#include "tierbench/page/chart/axis.h"
#include "tierbench/page/chart/svg.h"

#define LINES_MAX          32
#define LINES_POINTS_MAX   128
#define LINES_CALLOUTS_MAX 2
#define LINES_COLUMNS_MAX                                                                          \
    10 /* Most columns of y values in the chart's table; if more are needed, each point gets a row */

struct point {
    double x;
    struct estimate y; /* NAN leaves a gap in the curve */
};

struct line {
    const char *name;
    struct svg_style style;
    struct point points[LINES_POINTS_MAX]; /* Sorted by ascending x */
    size_t n;
    bool bound; /* The curve is a theoretical optimum, so a table never marks it as the best */
};

/* A highlighted point. Its label, `name` and `detail`, stands above the chart. */
struct callout {
    const char *name;
    char detail[112];
    double x, y;
    struct svg_style style;
};

/* A line chart. Its strings are borrowed. The caller may extend the axes, to give several charts
 * the same scale. */
struct lines {
    struct axis x, y;
    struct line lines[LINES_MAX];
    size_t n;
    struct callout callouts[LINES_CALLOUTS_MAX];
    size_t n_callouts;
    const char *rule_name; /* Label of a horizontal line at `rule_y`; NULL for no line */
    double rule_y;
    bool least_is_best; /* In the table of the chart's data, emphasize the smallest y at each x */
};

/* Returns a chart without curves, which the caller frees; NULL if out of memory. */
struct lines *lines_make(struct page *page, struct axis x, struct axis y);

/* Begins a curve. The chart must have room for it. */
void lines_add(struct lines *chart, const char *name, struct svg_style style);

/* Adds a point to the last curve, unless the curve is full or `x` is NAN. */
void lines_add_point(struct lines *chart, double x, struct estimate y);

bool lines_have_points(const struct lines *chart);

bool lines_have_intervals(const struct lines *chart);

void lines_draw(struct page *page, const struct lines *chart, bool panel);

/* Writes the chart's points as an HTML table. Without a title, the table belongs to the current
 * <figure>, and is collapsed until the reader opens it. */
void lines_table(struct page *page, const struct lines *chart, const char *title);

/* Writes a whole figure with its table; nothing if there are no points. If all points have the
 * same x, the figure has bars instead of curves. */
void lines_figure(struct page *page, const struct lines *chart, const char *title,
                  const char *explanation);

#endif
