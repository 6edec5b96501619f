/* A dot or bar chart whose rows share one horizontal axis. Each row has a name, then its marks
 * (dots or a bar, with their confidence intervals), then a note (a short text, usually the value).
 */
#ifndef TIERKV_BENCH_TIERBENCH_PAGE_CHART_DOTS_H
#define TIERKV_BENCH_TIERBENCH_PAGE_CHART_DOTS_H

#include "tierbench/page/chart/axis.h"
#include "tierbench/page/chart/svg.h"

#define DOTS_MARKS_MAX 4

struct dot_row {
    /* Heading above consecutive rows that have the same `group`; NULL for none. */
    const char *group;
    const char *name;
    struct svg_style style;
    struct estimate marks[DOTS_MARKS_MAX]; /* A mark whose mean is NAN is not drawn */
    char note[80];
};

/* A dot or bar chart. Its rows and strings are borrowed. */
struct dots {
    const char *description; /* Text for screen readers; NULL uses the title of the axis */
    struct axis axis;
    const struct dot_row *rows;
    size_t n;
    bool bars; /* Draw bars that start at 0, instead of dots */
    /* Names of the marks, for the legend. Each row has one mark for each name, or a single mark if
     * there are no names. */
    const char *mark_names[DOTS_MARKS_MAX];
};

/* Returns a row with one mark, and its value as the note. */
struct dot_row dots_row(const char *name, struct svg_style style, struct estimate value,
                        enum number_unit unit);

/* Draws the chart. Many rows are split into several charts with the same axis, each of which fits a
 * printed page. */
void dots_draw(struct page *page, const struct dots *chart, bool panel);

#endif
