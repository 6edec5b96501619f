/* The page of `tierbench tiers`: which tier answered the reads under each placement rule, and what
 * the rule cost the disks. */
#include "tierbench/page/command/command.h"

#include "tierbench/base/text.h"
#include "tierbench/page/chart/dots.h"
#include "tierbench/page/member.h"
#include "tierbench/page/table.h"

#include <math.h>
#include <string.h>

#define ROWS_MAX   32 /* In a figure; the table has all */
#define TIERS      3
#define ROW_HEIGHT 30
#define NAME_WIDTH 90
#define NOTE_WIDTH 70
#define LEGEND     30

static const struct column {
    const char *member, *title;
    enum number_unit unit;
    bool drawn; /* In the figure of the disks' work */
} columns[] = {
    {"hot_share", "Memory", NUMBER_SHARE, false},
    {"warm_share", "SSD", NUMBER_SHARE, false},
    {"cold_share", "Hard disk", NUMBER_SHARE, false},
    {"warm_values", "Values on the SSD", NUMBER_COUNT, false},
    {"seeks", "Seeks", NUMBER_COUNT, true},
    {"promoted_bytes", "Moved to the SSD", NUMBER_BYTES, true},
    {"demoted_bytes", "Moved to the hard disk", NUMBER_BYTES, false},
    {"warm_written_bytes", "Written to the SSD", NUMBER_BYTES, true},
    {"cold_written_bytes", "Written to the hard disk", NUMBER_BYTES, true},
};

#define COLUMNS (sizeof(columns) / sizeof(columns[0]))

static const char *const tier_classes[TIERS] = {"hot", "warm", "cold"};

static size_t rows_drawn(const json_t *rows)
{
    return json_array_size(rows) < ROWS_MAX ? json_array_size(rows) : ROWS_MAX;
}

static double cold_share_of(const json_t *rows, const char *placement)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        if (strcmp(member_text(json_array_get(rows, i), "placement"), placement) == 0) {
            return member_number(json_array_get(rows, i), "cold_share");
        }
    }
    return NAN;
}

static bool has_reads(const json_t *rows)
{
    for (size_t tier = 0; tier < TIERS; tier++) {
        if (member_number(json_array_get(rows, 0), columns[tier].member) > 0) {
            return true;
        }
    }
    return false;
}

static void write_answer(struct page *page, const json_t *rows)
{
    double own = cold_share_of(rows, "default"), lru = cold_share_of(rows, "lru");
    double belady = cold_share_of(rows, "belady");

    if (has_reads(rows) && !isnan(own + lru + belady)) {
        fprintf(page->out,
                "<p class=\"answer\">With the default placement, <b>%s of the reads reach the hard "
                "disk</b>. An LRU cache of the SSD's size misses %s. Belady's algorithm, which "
                "knows the future, misses %s.</p>\n",
                number_text(own, NUMBER_SHARE).text, number_text(lru, NUMBER_SHARE).text,
                number_text(belady, NUMBER_SHARE).text);
    }
}

static void draw_stack(struct page *page, const json_t *row, const struct axis *axis, double y)
{
    double sum = 0;

    for (size_t tier = 0; tier < TIERS; tier++) {
        double share = fmin(fmax(member_number(row, columns[tier].member), 0), 1 - sum);
        double left = axis_position(axis, sum);
        char title[192];
        sum += share;
        if (share > 0) {
            text_format(title, sizeof(title), "%s: %s", columns[tier].title,
                        number_text(share, NUMBER_SHARE).text);
            fprintf(page->out,
                    "<rect class=\"area swatch %s\" x=\"%.1f\" y=\"%.1f\" width=\"%.1f\" "
                    "height=\"18\">",
                    tier_classes[tier], left, y - 9, axis_position(axis, sum) - left);
            html_element(page, "title", title);
            fputs("</rect>\n", page->out);
        }
    }
}

static void draw_shares(struct page *page, const json_t *rows, enum svg_size size)
{
    struct axis axis = axis_make("Share of the reads", NUMBER_SHARE, false);
    double width = svg_width(size), bottom = LEGEND + (double)rows_drawn(rows) * ROW_HEIGHT;
    double x = NAME_WIDTH;

    axis_include(&axis, 0);
    axis_include(&axis, 1);
    axis_fit(&axis, NAME_WIDTH, width - NOTE_WIDTH);
    svg_begin(page, size, bottom + AXIS_BELOW, "Reads by tier");
    axis_draw_horizontal(page, &axis, LEGEND, bottom, width);
    for (size_t tier = 0; tier < TIERS; tier++) {
        fprintf(page->out, "<g class=\"%s\">", tier_classes[tier]);
        svg_mark(page, x + 5, 12, SVG_SQUARE, "swatch", NULL);
        svg_text(page, x + 15, 12, SVG_START, "note", columns[tier].title, width);
        fputs("</g>\n", page->out);
        x += 30 + svg_text_width(columns[tier].title);
    }
    for (size_t i = 0; i < rows_drawn(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        double y = LEGEND + ((double)i + 0.5) * ROW_HEIGHT;
        svg_text(page, 0, y, SVG_START, "name", member_text(row, "placement"), NAME_WIDTH - 8);
        draw_stack(page, row, &axis, y);
        svg_text(page, width - 1, y, SVG_END, "note",
                 number_text(member_number(row, "cold_share"), NUMBER_SHARE).text, NOTE_WIDTH);
    }
    svg_end(page);
}

/* The ideal caches have none of these figures, and get no bar. */
static void draw_work(struct page *page, const json_t *rows, const struct column *column)
{
    struct dot_row bars[ROWS_MAX];
    struct dots chart = {
        .axis = axis_make(column->title, column->unit, false), .rows = bars, .bars = true};

    for (size_t i = 0; i < rows_drawn(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        double value = member_number(row, column->member);
        if (!isnan(value)) {
            bars[chart.n++] = dots_row(member_text(row, "placement"), svg_style_of(1),
                                       estimate_exact(value), column->unit);
        }
    }
    if (chart.n > 0) {
        html_panel_begin(page, column->title);
        dots_draw(page, &chart, true);
        html_panel_end(page);
    }
}

/* Writes the columns [from, to) as the table of the current figure, and ends it. */
static void end_figure(struct page *page, const json_t *rows, size_t from, size_t to)
{
    struct table table = table_begin_numbers(page);

    table_text_column(&table, "Placement");
    for (size_t c = from; c < to; c++) {
        table_column(&table, columns[c].title, columns[c].unit);
    }
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        if (isnan(member_number(row, columns[from].member))) {
            continue;
        }
        table_row(&table);
        table_text(&table, member_text(row, "placement"));
        for (size_t c = from; c < to; c++) {
            table_number(&table, member_number(row, columns[c].member), columns[c].unit);
        }
    }
    table_end(&table);
    html_figure_end(page);
}

void page_of_tiers(struct page *page, const json_t *results)
{
    const json_t *rows = json_object_get(results, "rows");
    double rate = member_number(results, "rate");

    write_answer(page, rows);
    html_facts_begin(page);
    member_fact(page, "Keys", results, "keys", NUMBER_COUNT);
    member_fact(page, "Requests", results, "requests", NUMBER_COUNT);
    html_fact(page, "Rate", rate == 0 ? "by the trace" : number_text(rate, NUMBER_RATE).text);
    member_fact(page, "Memory", results, "hot_bytes", NUMBER_BYTES);
    member_fact(page, "SSD", results, "warm_bytes", NUMBER_BYTES);
    html_facts_end(page);
    if (!has_reads(rows)) {
        html_remark(page, "No tier answered a read.");
        return;
    }
    html_figure_begin(page, "Reads by tier",
                      "In the second half of the trace. The number is the share of the hard disk; "
                      "lower is better. lru and belady are one cache of as many values as the SSD "
                      "held, without memory beside it.");
    draw_shares(page, rows, SVG_SIZE_WIDE);
    draw_shares(page, rows, SVG_SIZE_NARROW);
    end_figure(page, rows, 0, TIERS + 1);
    html_figure_begin(
        page, "Work of the disks",
        "In the second half of the trace, for reads and for moves between the tiers.");
    html_panels_begin(page);
    for (size_t c = 0; c < COLUMNS; c++) {
        if (columns[c].drawn) {
            draw_work(page, rows, &columns[c]);
        }
    }
    html_panels_end(page);
    end_figure(page, rows, TIERS + 1, COLUMNS);
}
