/* Shapes and texts of charts. Lengths are pixels at the chart's natural size. page.css has the
 * colours and dashes of the classes. */
#ifndef TIERKV_BENCH_TIERBENCH_PAGE_CHART_SVG_H
#define TIERKV_BENCH_TIERBENCH_PAGE_CHART_SVG_H

#include "tierbench/page/html.h"

#define SVG_WIDE   800
#define SVG_NARROW 376
#define SVG_LINE   17 /* From one line of text to the next */

/* A chart across the page is drawn twice, wide and narrow, and the window's width chooses one. A
 * panel is narrow and stands beside other panels. */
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

/* The first 45 styles differ even without colour. */
struct svg_style svg_style_of(size_t index);

double svg_width(enum svg_size size);

void svg_begin(struct page *page, enum svg_size size, double height, const char *description);

void svg_end(struct page *page);

/* Estimates the width in the font of page.css, rather too large than too small. */
double svg_text_width(const char *text);

/* `y` is the middle of the line. A text wider than `width_max` loses its middle, and shows in full
 * under the pointer. */
void svg_text(struct page *page, double x, double y, enum svg_anchor anchor, const char *classes,
              const char *text, double width_max);

void svg_line(struct page *page, double x1, double y1, double x2, double y2, const char *classes);

/* `title` shows under the pointer, and may be NULL. */
void svg_mark(struct page *page, double x, double y, enum svg_shape shape, const char *classes,
              const char *title);

/* A label's place along one direction. */
struct svg_place {
    double wanted, given;
    size_t index; /* For the caller */
};

/* Sorts labels by the wanted place and moves them as little as it can, until they are `gap` apart
 * and between `first` and `last`. The caller provides room for all. */
void svg_spread(struct svg_place *places, size_t n, double gap, double first, double last);

#endif
