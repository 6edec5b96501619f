/* Draws line charts. The curves' names stand in a column on the right, each as near to the end of
 * its curve as possible. A thin line, the "leader", joins curve and name. */
#include "tierbench/page/chart/lines.h"

#include "tierbench/base/text.h"
#include "tierbench/page/chart/dots.h"

#include <assert.h>
#include <math.h>

#define LEADER_WIDTH 26
#define KEY_WIDTH    26 /* Width of the line sample before a curve's name */
/* Most points of one curve that get a visible symbol; other points show only on hover. */
#define MARKS_MAX 13
#define CROWD     12 /* With more curves than this, fewer points get a visible symbol */
/* A callout is a labelled point. Its label moves this many pixels to the right, where a falling
 * curve leaves room. */
#define CALLOUT_SHIFT 90

struct layout {
    struct page *page;
    const struct lines *chart;
    enum svg_size size;
    struct axis x, y;
    double key_width, name_width;
};

struct lines *lines_make(struct page *page, struct axis x, struct axis y)
{
    struct lines *chart = html_allocate(page, 1, sizeof(*chart));

    if (chart != NULL) {
        chart->x = x;
        chart->y = y;
    }
    return chart;
}

void lines_add(struct lines *chart, const char *name, struct svg_style style)
{
    assert(chart->n < LINES_MAX);
    struct line *line = &chart->lines[chart->n++];
    line->name = name;
    line->style = style;
    line->n = 0;
}

void lines_add_point(struct lines *chart, double x, struct estimate y)
{
    struct line *line = &chart->lines[chart->n - 1];

    if (line->n < LINES_POINTS_MAX && isfinite(x)) {
        line->points[line->n++] = (struct point){x, y};
        axis_include(&chart->x, x);
        axis_include_estimate(&chart->y, y);
    }
}

static bool is_known(const struct line *line, size_t i)
{
    return i < line->n && isfinite(line->points[i].y.mean);
}

/* Returns the curve's last point with a finite y, or NULL if there is none. */
static const struct point *last_point(const struct line *line)
{
    for (size_t i = line->n; i-- > 0;) {
        if (is_known(line, i)) {
            return &line->points[i];
        }
    }
    return NULL;
}

bool lines_have_points(const struct lines *chart)
{
    for (size_t i = 0; i < chart->n; i++) {
        if (last_point(&chart->lines[i]) != NULL) {
            return true;
        }
    }
    return false;
}

bool lines_have_intervals(const struct lines *chart)
{
    for (size_t i = 0; i < chart->n; i++) {
        for (size_t p = 0; p < chart->lines[i].n; p++) {
            if (estimate_has_interval(chart->lines[i].points[p].y)) {
                return true;
            }
        }
    }
    return false;
}

static void write_vertex(const struct layout *layout, bool first, double x, double y)
{
    fprintf(layout->page->out, "%c%.1f %.1f", first ? 'M' : 'L', axis_position(&layout->x, x),
            axis_position(&layout->y, y));
}

static void draw_band(const struct layout *layout, const struct line *line)
{
    const struct point *points = line->points;

    fprintf(layout->page->out, "<path class=\"band %s\" d=\"", line->style.classes);
    for (size_t begin = 0, end = 0; begin < line->n; begin = end + 1) {
        for (end = begin; is_known(line, end); end++) {
            write_vertex(layout, end == begin, points[end].x, points[end].y.high);
        }
        for (size_t i = end; i-- > begin;) {
            write_vertex(layout, false, points[i].x, points[i].y.low);
        }
    }
    fputs("\"/>\n", layout->page->out);
}

static void draw_points(const struct layout *layout, const struct line *line, size_t index)
{
    bool crowded = layout->chart->n > CROWD;
    size_t marks_max = crowded                         ? MARKS_MAX / 2
                       : layout->size == SVG_SIZE_WIDE ? MARKS_MAX
                                                       : MARKS_MAX * 2 / 3;
    size_t stride = (line->n + marks_max - 1) / marks_max;

    for (size_t i = 0; i < line->n; i++) {
        const struct point *point = &line->points[i];
        bool alone = !is_known(line, i - 1) && !is_known(line, i + 1);
        bool shown = alone || i % stride == index % stride;
        if (!is_known(line, i) || (!shown && layout->size == SVG_SIZE_NARROW)) {
            continue;
        }
        char title[320];
        text_format(title, sizeof(title), "%s at %s: %s",
                    estimate_text(point->y, layout->y.unit).text,
                    number_text(point->x, layout->x.unit).text, line->name);
        svg_mark(layout->page, axis_position(&layout->x, point->x),
                 axis_position(&layout->y, point->y.mean), shown ? line->style.shape : SVG_SQUARE,
                 shown ? "mark" : "spot", title);
    }
}

static void draw_line(const struct layout *layout, size_t index, double name_y)
{
    struct page *page = layout->page;
    const struct line *line = &layout->chart->lines[index];
    const struct point *last = last_point(line);
    double end_y = axis_position(&layout->y, last->y.mean), key_x = layout->x.to + LEADER_WIDTH;

    fprintf(page->out,
            "<g class=\"line %s\"><path class=\"leader\" d=\"M%.1f %.1fH%.1fL%.1f %.1f\"/>\n",
            line->style.classes, axis_position(&layout->x, last->x), end_y, layout->x.to + 5,
            key_x - 2, name_y);
    fputs("<path class=\"curve\" d=\"", page->out);
    for (size_t i = 0; i < line->n; i++) {
        if (is_known(line, i)) {
            write_vertex(layout, !is_known(line, i - 1), line->points[i].x, line->points[i].y.mean);
        }
    }
    fprintf(page->out, "M%.1f %.1fh%.1f\"/>\n", key_x, name_y, layout->key_width);
    draw_points(layout, line, index);
    if (layout->key_width > 0) {
        svg_mark(page, key_x + layout->key_width / 2, name_y, line->style.shape, "key", NULL);
    }
    svg_text(page, key_x + layout->key_width + 5, name_y, SVG_START, "name", line->name,
             layout->name_width);
    fputs("</g>\n", page->out);
}

static void draw_rule(const struct layout *layout, double name_y)
{
    double y = axis_position(&layout->y, layout->chart->rule_y), right = layout->x.to;

    svg_line(layout->page, layout->x.from, y, right, y, "rule");
    svg_line(layout->page, right, y, right + LEADER_WIDTH, name_y, "rule");
    svg_text(layout->page, right + LEADER_WIDTH + 5, name_y, SVG_START, "name",
             layout->chart->rule_name, layout->name_width + layout->key_width);
}

static void draw_lines(const struct layout *layout)
{
    const struct lines *chart = layout->chart;
    struct svg_place places[LINES_MAX + 1];
    bool bands = lines_have_intervals(chart);
    size_t n = 0;

    for (size_t i = 0; i < chart->n; i++) {
        const struct point *last = last_point(&chart->lines[i]);
        if (last != NULL) {
            places[n++] = (struct svg_place){axis_position(&layout->y, last->y.mean), 0, i};
            if (bands) {
                draw_band(layout, &chart->lines[i]);
            }
        }
    }
    if (chart->rule_name != NULL) {
        places[n++] = (struct svg_place){axis_position(&layout->y, chart->rule_y), 0, LINES_MAX};
    }
    svg_spread(places, n, SVG_LINE, layout->y.to, layout->y.from - 2);
    for (size_t i = 0; i < n; i++) {
        if (places[i].index == LINES_MAX) {
            draw_rule(layout, places[i].given);
        } else {
            draw_line(layout, places[i].index, places[i].given);
        }
    }
}

static void draw_callouts(const struct layout *layout)
{
    struct page *page = layout->page;
    const struct lines *chart = layout->chart;
    struct svg_place places[LINES_CALLOUTS_MAX];
    double width = 0, room = svg_width(layout->size) - layout->x.from, top = layout->y.to;

    for (size_t i = 0; i < chart->n_callouts; i++) {
        places[i] = (struct svg_place){
            axis_position(&layout->x, chart->callouts[i].x) + CALLOUT_SHIFT, 0, i};
        width = fmax(width, fmax(svg_text_width(chart->callouts[i].name) * 1.1,
                                 svg_text_width(chart->callouts[i].detail)));
    }
    width = fmin(width + 14, room / fmax(1, (double)chart->n_callouts));
    svg_spread(places, chart->n_callouts, width, layout->x.from + width / 2,
               layout->x.from + room - width / 2);
    for (size_t i = 0; i < chart->n_callouts; i++) {
        const struct callout *callout = &chart->callouts[places[i].index];
        double x = axis_position(&layout->x, callout->x), y = axis_position(&layout->y, callout->y);
        fprintf(page->out,
                "<g class=\"callout %s\"><path class=\"leader\" d=\"M%.1f %.1fL%.1f %.1f\"/>\n",
                callout->style.classes, x, y, places[i].given, top - 14);
        svg_mark(page, x, y, callout->style.shape, "mark", callout->detail);
        svg_text(page, places[i].given, top - 24 - SVG_LINE, SVG_MIDDLE, "strong", callout->name,
                 width);
        svg_text(page, places[i].given, top - 24, SVG_MIDDLE, "name", callout->detail, width - 6);
        fputs("</g>\n", page->out);
    }
}

static void draw(struct page *page, const struct lines *chart, enum svg_size size)
{
    struct layout layout = {page, chart, size, chart->x, chart->y, 0, 0};
    bool wide = size == SVG_SIZE_WIDE;
    double width = svg_width(size), top = chart->n_callouts > 0 ? 76 : 36;
    double bottom = top + fmax(wide ? 310 : 220, (double)(chart->n + 1) * SVG_LINE);

    for (size_t i = 0; i < chart->n; i++) {
        layout.name_width = fmax(layout.name_width, svg_text_width(chart->lines[i].name));
    }
    for (size_t i = 0; i < chart->n_callouts; i++) {
        axis_include(&layout.x, chart->callouts[i].x);
        axis_include(&layout.y, chart->callouts[i].y);
    }
    axis_include(&layout.y, chart->rule_name != NULL ? chart->rule_y : NAN);
    layout.name_width = fmin(layout.name_width, wide ? 170 : 84);
    layout.key_width = chart->n == 1 ? 0 : wide ? KEY_WIDTH : 10;
    axis_fit(&layout.y, bottom, top);
    double left = axis_margin(&layout.y);
    axis_fit(&layout.x, left, width - layout.name_width - layout.key_width - LEADER_WIDTH - 7);

    svg_begin(page, size, bottom + AXIS_BELOW, chart->y.title);
    axis_draw_vertical(page, &layout.y, left, layout.x.to, 10, width);
    axis_draw_horizontal(page, &layout.x, bottom, bottom, width);
    draw_lines(&layout);
    draw_callouts(&layout);
    svg_end(page);
}

void lines_draw(struct page *page, const struct lines *chart, bool panel)
{
    draw(page, chart, panel ? SVG_SIZE_PANEL : SVG_SIZE_WIDE);
    if (!panel) {
        draw(page, chart, SVG_SIZE_NARROW);
    }
}

static void draw_as_bars(struct page *page, const struct lines *chart)
{
    struct dot_row rows[LINES_MAX];
    struct dots dots = {.axis = chart->y, .rows = rows, .bars = true};

    for (size_t i = 0; i < chart->n; i++) {
        const struct point *point = last_point(&chart->lines[i]);
        if (point != NULL) {
            rows[dots.n++] =
                dots_row(chart->lines[i].name, svg_style_of(1), point->y, chart->y.unit);
        }
    }
    dots_draw(page, &dots, false);
}

void lines_figure(struct page *page, const struct lines *chart, const char *title,
                  const char *explanation)
{
    bool bars = chart->x.least == chart->x.most;
    char text[1024];

    if (!lines_have_points(chart)) {
        return;
    }
    text_format(text, sizeof(text), "%s%s", explanation,
                !lines_have_intervals(chart) ? ""
                : bars                       ? " Whiskers show 95\u00a0% confidence intervals."
                                             : " Bands show 95\u00a0% confidence intervals.");
    html_figure_begin(page, title, text);
    if (bars) {
        draw_as_bars(page, chart);
    } else {
        lines_draw(page, chart, false);
    }
    lines_table(page, chart, NULL);
    html_figure_end(page);
}
