/* Draws dot and bar charts. Each row has a name on the left, marks (the dots or the bar) in the
 * middle, and a note (a short text, usually the value) on the right. Name and note move above the
 * marks if they would leave too little room beside them. */
#include "tierbench/page/chart/dots.h"

#include "tierbench/base/text.h"

#include <math.h>
#include <string.h>

#define ROW_HEIGHT   23
#define GROUP_HEIGHT 29
#define HEIGHT_MAX   780
#define GAP          14

struct layout {
    struct page *page;
    const struct dots *chart;
    struct axis axis;
    double width, name_width, note_width;
    bool stacked; /* Name and note are above the marks */
    size_t n_marks;
};

struct dot_row dots_row(const char *name, struct svg_style style, struct estimate value,
                        enum number_unit unit)
{
    struct dot_row row = {.name = name, .style = style, .marks = {value}};

    text_format(row.note, sizeof(row.note), "%s",
                isfinite(value.mean) ? number_text(value.mean, unit).text : "–");
    return row;
}

static void draw_bar(const struct layout *layout, double value, double y, const char *title)
{
    double zero = axis_position(&layout->axis, 0), x = axis_position(&layout->axis, value);

    /* A bar is at least 2 pixels wide, so that a value of 0 is visible. */
    fprintf(layout->page->out,
            "<rect class=\"bar\" x=\"%.1f\" y=\"%.1f\" width=\"%.1f\" height=\"13\">",
            fmin(zero, x), y - 6.5, fmax(fabs(x - zero), 2));
    html_element(layout->page, "title", title);
    fputs("</rect>\n", layout->page->out);
}

static void draw_marks(const struct layout *layout, const struct dot_row *row, double y)
{
    const struct dots *chart = layout->chart;
    const struct axis *axis = &layout->axis;
    double least = NAN, most = NAN;

    for (size_t i = 0; i < layout->n_marks; i++) {
        least = fmin(least, row->marks[i].mean);
        most = fmax(most, row->marks[i].mean);
    }
    if (least < most) {
        svg_line(layout->page, axis_position(axis, least), y, axis_position(axis, most), y,
                 "range");
    }
    for (size_t i = layout->n_marks; i-- > 0;) {
        struct estimate mark = row->marks[i];
        const char *mark_name = chart->mark_names[i];
        char title[320];
        if (!isfinite(mark.mean)) {
            continue;
        }
        text_format(title, sizeof(title), "%s%s%s: %s", mark_name != NULL ? mark_name : "",
                    mark_name != NULL ? " " : "", estimate_text(mark, axis->unit).text, row->name);
        if (chart->bars) {
            draw_bar(layout, mark.mean, y, title);
        }
        if (estimate_has_interval(mark)) {
            fprintf(layout->page->out,
                    "<path class=\"whisker\" d=\"M%.1f %.1fv8m0-4H%.1fm0-4v8\"/>\n",
                    axis_position(axis, mark.low), y - 4, axis_position(axis, mark.high));
        }
        if (!chart->bars) {
            svg_mark(layout->page, axis_position(axis, mark.mean), y,
                     mark_name != NULL ? (enum svg_shape)i : row->style.shape, "mark", title);
        }
    }
}

static bool begins_group(const struct dots *chart, size_t i, size_t first)
{
    const char *group = chart->rows[i].group;

    return group != NULL && (i == first || strcmp(group, chart->rows[i - 1].group) != 0);
}

static double row_height(const struct layout *layout, size_t i, size_t first)
{
    return ROW_HEIGHT + (layout->stacked ? SVG_LINE : 0) +
           (begins_group(layout->chart, i, first) ? GROUP_HEIGHT : 0);
}

/* Draws row `i`, and its heading if it begins a group. `first` is the chart's first row, and
 * `bottom` the lower edge of row `i`. */
static void draw_row(const struct layout *layout, size_t i, size_t first, double bottom)
{
    struct page *page = layout->page;
    const struct dot_row *row = &layout->chart->rows[i];
    double y = bottom - ROW_HEIGHT / 2.0, text_y = layout->stacked ? y - 15 : y;

    if (begins_group(layout->chart, i, first)) {
        svg_text(page, 0, text_y - 21, SVG_START, "strong", row->group, layout->width * 0.85);
    }
    fprintf(page->out, "<g class=\"row %s\">", row->style.classes);
    svg_text(page, 0, text_y, SVG_START, "name", row->name, layout->name_width);
    draw_marks(layout, row, y);
    svg_text(page, layout->width - 1, text_y, SVG_END, "note", row->note, layout->note_width);
    fputs("</g>\n", page->out);
}

static bool has_mark(const struct dots *chart, size_t mark)
{
    for (size_t i = 0; i < chart->n; i++) {
        if (isfinite(chart->rows[i].marks[mark].mean)) {
            return true;
        }
    }
    return false;
}

static void draw_legend(const struct layout *layout)
{
    double x = layout->width;

    for (size_t i = layout->n_marks; i-- > 0;) {
        const char *name = layout->chart->mark_names[i];
        if (!has_mark(layout->chart, i)) {
            continue;
        }
        x -= svg_text_width(name);
        svg_text(layout->page, x, 10, SVG_START, "note", name, layout->width);
        svg_mark(layout->page, x - 10, 10, (enum svg_shape)i, "key colour0", NULL);
        x -= 30;
    }
}

/* Draws as many rows from `first` on as fit into one chart. Returns the index of the first row not
 * drawn. */
static size_t draw_part(const struct layout *layout, enum svg_size size, size_t first)
{
    const struct dots *chart = layout->chart;
    double top = chart->mark_names[0] != NULL ? 26 : 2, bottom = top;
    size_t end = first;

    while (end < chart->n && bottom < HEIGHT_MAX) {
        bottom += row_height(layout, end++, first);
    }
    svg_begin(layout->page, size, bottom + 4 + AXIS_BELOW,
              chart->description != NULL ? chart->description : chart->axis.title);
    axis_draw_horizontal(layout->page, &layout->axis, top, bottom + 4, layout->width);
    if (chart->mark_names[0] != NULL) {
        draw_legend(layout);
    }
    for (size_t i = first; i < end; i++) {
        top += row_height(layout, i, first);
        draw_row(layout, i, first, top);
    }
    svg_end(layout->page);
    return end;
}

static void draw(struct page *page, const struct dots *chart, enum svg_size size)
{
    struct layout layout = {page, chart, chart->axis, svg_width(size), .n_marks = 1};

    while (layout.n_marks < DOTS_MARKS_MAX && chart->mark_names[layout.n_marks] != NULL) {
        layout.n_marks++;
    }
    for (size_t i = 0; i < chart->n; i++) {
        layout.name_width = fmax(layout.name_width, svg_text_width(chart->rows[i].name));
        layout.note_width = fmax(layout.note_width, svg_text_width(chart->rows[i].note));
        for (size_t m = 0; m < layout.n_marks; m++) {
            axis_include_estimate(&layout.axis, chart->rows[i].marks[m]);
        }
    }
    axis_include(&layout.axis, chart->bars || chart->axis.unit == NUMBER_CHANGE ? 0 : NAN);
    layout.note_width = fmin(layout.note_width, 190);
    layout.name_width = fmin(layout.name_width, fmin(230, layout.width - layout.note_width - GAP));
    layout.stacked = layout.name_width + layout.note_width > layout.width * 0.53;
    if (layout.stacked) {
        axis_fit(&layout.axis, GAP, layout.width - GAP);
    } else {
        axis_fit(&layout.axis, layout.name_width + GAP, layout.width - layout.note_width - GAP);
    }
    for (size_t first = 0; first < chart->n;) {
        first = draw_part(&layout, size, first);
    }
}

void dots_draw(struct page *page, const struct dots *chart, bool panel)
{
    draw(page, chart, panel ? SVG_SIZE_PANEL : SVG_SIZE_WIDE);
    if (!panel) {
        draw(page, chart, SVG_SIZE_NARROW);
    }
}
