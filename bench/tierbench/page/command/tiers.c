/* Writes the HTML report of `tierbench tiers`: which tier answered the reads under each placement
 * policy, and how much disk work the policy caused.
 *
 * A case is one trace with one size of memory and SSD. A row is the result of one policy in one
 * case. With several cases, the page begins with the league, which compares the policies by their
 * means over all cases.
 */
#include "tierbench/page/command/command.h"

#include "tierbench/base/text.h"
#include "tierbench/page/chart/dots.h"
#include "tierbench/page/chart/lines.h"
#include "tierbench/page/member.h"
#include "tierbench/page/table.h"
#include "tierbench/tiers/json_results.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#define ROWS_MAX 32 /* Maximum number of policy results in one chart; tables have no such limit */
/* Maximum number of cases that get their own charts; the table "All rows" has all cases. */
#define CASES_MAX  32
#define TIERS      3
#define ROW_HEIGHT 30
#define NAME_WIDTH 90 /* Minimum width of the column of names */
#define NOTE_WIDTH 70
#define LEGEND     30

static const struct column {
    const char *member, *title;
    enum number_unit unit;
    bool drawn; /* The column gets a panel in the figure "Work of the disks" */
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

/* The columns of the summary tables. Both a row and a policy's entry in the league (the ranking
 * over all cases) have these JSON fields. */
static const struct column outcomes[] = {
    {"gap_closed", "Gap closed", NUMBER_SHARE, false},
    {"cold_share", "Reads from the hard disk", NUMBER_SHARE, false},
    {"read_mean_us", "Mean read", NUMBER_MICROSECONDS, false},
    {"read_p99_us", "Read p99", NUMBER_MICROSECONDS, false},
    {"warm_written_bytes", "Written to the SSD", NUMBER_BYTES, false},
    {"cold_written_bytes", "Written to the hard disk", NUMBER_BYTES, false},
    {"cost", "Cost", NUMBER_PLAIN, false},
    {"warm_written_bytes_per_read", "SSD writes for a read", NUMBER_BYTES, false},
};

#define OUTCOMES (sizeof(outcomes) / sizeof(outcomes[0]))

static const char *const tier_classes[TIERS] = {"hot", "warm", "cold"};

static size_t rows_drawn(const json_t *rows)
{
    return json_array_size(rows) < ROWS_MAX ? json_array_size(rows) : ROWS_MAX;
}

static double cold_share_of(const json_t *rows, const char *placement)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        if (strcmp(placement_row_name(json_array_get(rows, i)), placement) == 0) {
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

/* Whether the two baselines, LRU and Belady's optimal algorithm, were simulated with as much space
 * as the placement policies under test. Up to release 0.5 the baselines had less. Results of those
 * releases are recognised by lacking the field "unread_keys". */
static bool has_equal_room(const json_t *results)
{
    return json_object_get(results, "unread_keys") != NULL;
}

static void write_answer(struct page *page, const json_t *one, const json_t *rows)
{
    double own = cold_share_of(rows, "default"), lru = cold_share_of(rows, "lru");
    double belady = cold_share_of(rows, "belady");

    if (has_reads(rows) && !isnan(own + lru + belady)) {
        fprintf(page->out,
                "<p class=\"answer\">With the default placement, <b>%s of the reads reach the hard "
                "disk</b>. %s misses %s. %s %s.</p>\n",
                number_text(own, NUMBER_SHARE).text,
                has_equal_room(one) ? "LRU with the same memory and SSD"
                                    : "An LRU cache of the SSD's size",
                number_text(lru, NUMBER_SHARE).text,
                has_equal_room(one) && belady <= own
                    ? "A rule that knew the future would miss at least"
                    : "The row belady misses",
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
    double names = NAME_WIDTH, x = NAME_WIDTH;

    for (size_t i = 0; i < rows_drawn(rows); i++) {
        names = fmax(names, svg_text_width(placement_row_name(json_array_get(rows, i))) + 8);
    }
    names = fmin(names, width / 3);
    axis_include(&axis, 0);
    axis_include(&axis, 1);
    axis_fit(&axis, names, width - NOTE_WIDTH);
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
        svg_text(page, 0, y, SVG_START, "name", placement_row_name(row), names - 8);
        draw_stack(page, row, &axis, y);
        svg_text(page, width - 1, y, SVG_END, "note",
                 number_text(member_number(row, "cold_share"), NUMBER_SHARE).text, NOTE_WIDTH);
    }
    svg_end(page);
}

/* Draws a bar chart of one measure of disk I/O, `column`, with a bar for each row. A row that was
 * only modelled, and not run on the storage engine, has no such value and gets no bar. */
static void draw_work(struct page *page, const json_t *rows, const struct column *column)
{
    struct dot_row bars[ROWS_MAX];
    struct dots chart = {
        .axis = axis_make(column->title, column->unit, false), .rows = bars, .bars = true};

    for (size_t i = 0; i < rows_drawn(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        double value = member_number(row, column->member);
        if (!isnan(value)) {
            bars[chart.n++] = dots_row(placement_row_name(row), svg_style_of(1),
                                       estimate_exact(value), column->unit);
        }
    }
    if (chart.n > 0) {
        html_panel_begin(page, column->title);
        dots_draw(page, &chart, true);
        html_panel_end(page);
    }
}

/* Writes the columns [from, to) as the table of the current <figure>, and closes the <figure>. */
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
        table_text(&table, placement_row_name(row));
        for (size_t c = from; c < to; c++) {
            table_number(&table, member_number(row, columns[c].member), columns[c].unit);
        }
    }
    table_end(&table);
    html_figure_end(page);
}

/* Fills the table with the `outcomes` columns of all rows, and ends the table. With `cases`, each
 * line also shows its trace and tier sizes. */
static void write_outcomes(struct table table, const json_t *rows, bool cases)
{
    table_text_column(&table, "Placement");
    if (cases) {
        table_text_column(&table, "Trace");
        table_column(&table, "Memory", NUMBER_BYTES);
        table_column(&table, "SSD", NUMBER_BYTES);
    }
    for (size_t c = 0; c < OUTCOMES; c++) {
        table_column(&table, outcomes[c].title, outcomes[c].unit);
    }
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        table_row(&table);
        table_text(&table, placement_row_name(row));
        if (cases) {
            table_text(&table, placement_trace_name(row));
            table_number(&table, member_number(row, "hot_bytes"), NUMBER_BYTES);
            table_number(&table, member_number(row, "warm_bytes"), NUMBER_BYTES);
        }
        for (size_t c = 0; c < OUTCOMES; c++) {
            table_number(&table, member_number(row, outcomes[c].member), outcomes[c].unit);
        }
    }
    table_end(&table);
}

static void write_causes(struct page *page, const json_t *rows)
{
    if (isnan(member_number(json_array_get(rows, 0), placement_causes[0].member))) {
        return;
    }
    struct table table = table_begin(page, "Pages written to the SSD, by cause", true);
    table_text_column(&table, "Placement");
    for (size_t c = 0; c < PLACEMENT_CAUSES_N; c++) {
        table_column(&table, placement_causes[c].title, NUMBER_COUNT);
    }
    for (size_t i = 0; placement_row_of_engine(json_array_get(rows, i)); i++) {
        const json_t *row = json_array_get(rows, i);
        table_row(&table);
        table_text(&table, placement_row_name(row));
        for (size_t c = 0; c < PLACEMENT_CAUSES_N; c++) {
            table_number(&table, member_number(row, placement_causes[c].member), NUMBER_COUNT);
        }
    }
    table_end(&table);
}

static void write_case(struct page *page, const json_t *one, const json_t *rows)
{
    double rate = member_number(one, "rate");

    write_answer(page, one, rows);
    html_facts_begin(page);
    member_fact(page, "Keys", one, "keys", NUMBER_COUNT);
    if (member_number(one, "unread_keys") > 0) {
        member_fact(page, "Unread keys", one, "unread_keys", NUMBER_COUNT);
    }
    member_fact(page, "Requests", one, "requests", NUMBER_COUNT);
    html_fact(page, "Rate", rate == 0 ? "by the trace" : number_text(rate, NUMBER_RATE).text);
    member_fact(page, "Memory", one, "hot_bytes", NUMBER_BYTES);
    member_fact(page, "SSD", one, "warm_bytes", NUMBER_BYTES);
    html_facts_end(page);
    if (!has_reads(rows)) {
        html_remark(page, "No tier answered a read.");
        return;
    }
    html_figure_begin(page, "Reads by tier",
                      "In the second half of the trace. The number is the share of the hard disk; "
                      "lower is better. belady is one cache, whose hits are drawn as the SSD's.");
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
    write_causes(page, rows);
}

static void draw_league(struct page *page, const json_t *league)
{
    struct dot_row marks[ROWS_MAX];
    struct dots chart = {.axis = axis_make("Reads from the hard disk", NUMBER_SHARE, false),
                         .rows = marks,
                         .n = rows_drawn(league)};

    if (isnan(member_number(json_array_get(league, 0), "cold_share"))) {
        write_outcomes(table_begin(page, "Means of all cases", false), league, false);
        return;
    }
    for (size_t i = 0; i < chart.n; i++) {
        const json_t *entry = json_array_get(league, i);
        marks[i] = dots_row(placement_row_name(entry), svg_style_of(1),
                            estimate_exact(member_number(entry, "cold_share")), NUMBER_SHARE);
    }
    html_figure_begin(page, "The league",
                      "The share of the reads that reach the hard disk; lower is better. All "
                      "figures are means of the cases.");
    dots_draw(page, &chart, false);
    write_outcomes(table_begin(page, "Means of all cases", false), league, false);
    html_figure_end(page);
}

/* Draws the share of cold reads against the size of the SSD for the cases [first, end), with a
 * curve for each policy. */
static void draw_curves(struct page *page, const json_t *results, size_t first, size_t end)
{
    const json_t *league = json_object_get(results, "league");
    struct lines *chart = lines_make(page, axis_make("SSD", NUMBER_BYTES, true),
                                     axis_make("Reads from the hard disk", NUMBER_SHARE, false));

    if (chart == NULL) {
        return;
    }
    for (size_t i = 0; i < json_array_size(league) && i < LINES_MAX; i++) {
        const char *name = placement_row_name(json_array_get(league, i));
        lines_add(chart, name, svg_style_of(i));
        for (size_t c = first; c < end && c < first + LINES_POINTS_MAX; c++) {
            const json_t *row = placement_row_find(results, c, name);
            lines_add_point(chart, member_number(row, "warm_bytes"),
                            estimate_exact(member_number(row, "cold_share")));
        }
    }
    lines_figure(page, chart, placement_case_title(placement_case_at(results, first), false).text,
                 "Reads from the hard disk by the size of the SSD; lower is better.");
    free(chart);
}

static void write_server(struct page *page, const json_t *results)
{
    const json_t *server = json_object_get(results, "server");
    const json_t *advice = json_object_get(results, "server_advice");

    if (!json_is_object(server)) {
        return;
    }
    html_element(page, "h2", "Settings for a server");
    for (size_t i = 0; json_is_string(json_array_get(advice, i)); i++) {
        html_element(page, "p", json_string_value(json_array_get(advice, i)));
    }
    fputs("<p>", page->out);
    html_element(page, "code", member_text(server, "command"));
    fputs("</p>\n", page->out);
}

void page_of_tiers(struct page *page, const json_t *results)
{
    const json_t *league = json_object_get(results, "league");
    size_t n = placement_n_cases(results);

    if (!has_equal_room(results)) {
        html_remark(page, "In these results of an earlier release, lru and belady count values and "
                          "have no memory. So belady is no bound, and the gap flatters the rules.");
    }
    if (n > 1) {
        draw_league(page, league);
        write_outcomes(table_begin(page, "All rows", true), json_object_get(results, "rows"), true);
    }
    for (size_t first = 0, end = 0, drawn = 0; first < n && drawn < CASES_MAX; first = end) {
        end = placement_curve_end(results, first);
        if (end > first + 1) {
            draw_curves(page, results, first, end);
            drawn++;
        }
    }
    for (size_t i = 0; i < n && i < CASES_MAX; i++) {
        const json_t *one = placement_case_at(results, i);
        json_t *rows = placement_case_rows(results, i);
        page->out_of_memory |= rows == NULL;
        if (n > 1) {
            html_element(page, "h2", placement_case_title(one, true).text);
        }
        write_case(page, one, rows);
        json_decref(rows);
    }
    if (n == 1 && league != NULL) {
        write_outcomes(table_begin(page, "Gap, latency and cost", false), league, false);
    }
    write_server(page, results);
}
