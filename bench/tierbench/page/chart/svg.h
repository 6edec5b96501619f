/* Shapes and texts of charts. Lengths are pixels at the chart's natural size. page.css has the
 * colours and dashes of the classes. */
#ifndef TIERKV_BENCH_TIERBENCH_PAGE_CHART_SVG_H
#define TIERKV_BENCH_TIERBENCH_PAGE_CHART_SVG_H

#include "tierbench/page/html.h"

#define SVG_WIDE   800
#define SVG_NARROW 376
#define SVG_LINE   17 /* Height of a line of text */

/* The widths at which a chart is drawn. A full-width chart is written twice, WIDE and NARROW, and
 * the browser shows the version that suits its window. A PANEL is a small chart that stands beside
 * others. */
enum svg_size { SVG_SIZE_WIDE, SVG_SIZE_NARROW, SVG_SIZE_PANEL };

enum svg_anchor { SVG_START, SVG_MIDDLE, SVG_END };

enum svg_shape {
    SVG_CIRCLE,
    SVG_SQUARE,
    SVG_TRIANGLE,
    SVG_DIAMOND,
    SVG_WEDGE,
    SVG_PLUS,
    SVG_CROSS,
    SVG_STAR,
    SVG_ARROW,
    SVG_SHAPES,
};

struct svg_style {
    char classes[24];
    enum svg_shape shape;
};

/* Returns the colour, dash pattern and mark shape for curve `index`. The first 45 styles differ
 * even without colour. */
struct svg_style svg_style_of(size_t index);

double svg_width(enum svg_size size);

void svg_begin(struct page *page, enum svg_size size, double height, const char *description);

void svg_end(struct page *page);

/* Estimates the width of a text in the font of page.css. The estimate tends to be too large. */
double svg_text_width(const char *text);

/* Draws a text, centred vertically at `y`. A text wider than `width_max` is shortened in the
 * middle, and shown in full as a tooltip. */
void svg_text(struct page *page, double x, double y, enum svg_anchor anchor, const char *classes,
              const char *text, double width_max);

void svg_line(struct page *page, double x1, double y1, double x2, double y2, const char *classes);

/* Draws a mark centred at (x, y). `title` is its tooltip, and may be NULL. */
void svg_mark(struct page *page, double x, double y, enum svg_shape shape, const char *classes,
              const char *title);

/* A label's x or y coordinate: the ideal one (`wanted`), and the one that svg_spread() assigns to
 * avoid overlaps (`given`). */
struct svg_place {
    double wanted, given;
    size_t index; /* Lets the caller identify the label after sorting */
};

/* Moves labels along one direction so that they do not overlap. Sorts them by `wanted`, and sets
 * each `given` as near to `wanted` as possible, at least `gap` apart and within [first, last]. That
 * range must be long enough for all labels. */
void svg_spread(struct svg_place *places, size_t n, double gap, double first, double last);

#endif
