/* Writes the gnuplot script for the chart of `tierbench tiers`. The colours match the HTML report.
 */
#include "tierbench/tiers/plot.h"

#include "tierbench/base/plot.h"
#include "tierbench/base/text.h"
#include "tierbench/page/member.h"
#include "tierbench/tiers/json_results.h"

#include <string.h>

#define LABEL_PERCENT_MIN 5   /* A narrower part of a bar has no room for its label */
#define NAME_BYTES        256 /* A longer name of a bar is cut */
#define BARS_MAX          400
#define PANELS_MAX        16
#define PANEL_HEIGHT      380
#define COLOURS           8 /* Number of line colours in gnuplot */
#define MIB               1048576.0

static const struct {
    const char *member, *title, *colour;
} tiers[] = {{"hot_share", "memory", "#d98a70"},
             {"warm_share", "SSD", "#eab762"},
             {"cold_share", "hard disk", "#d3e4f1"}};

#define TIERS (sizeof(tiers) / sizeof(tiers[0]))

/* Writes a data line for each bar: its name, and the borders between the tiers in percent. Returns
 * the number of lines in the chart, including titles. */
static size_t write_bars(struct plot *plot, const json_t *results)
{
    const json_t *rows = json_object_get(results, "rows");
    FILE *script = plot_script(plot);
    size_t lines = 0;
    double last_case = -1;

    for (size_t i = 0; i < json_array_size(rows) && i < BARS_MAX; i++, lines++) {
        const json_t *row = json_array_get(rows, i);
        if (placement_n_cases(results) > 1 && member_number(row, "case") != last_case) {
            last_case = member_number(row, "case");
            fputs("set label ", script);
            plot_text(plot, placement_case_title(row, true).text);
            fprintf(script, " at 0,%zu noenhanced\n", lines++);
        }
        char name[NAME_BYTES];
        text_format(name, sizeof(name), "%s", placement_row_name(row));
        /* In a data line, a double quote would end the name, and a backslash begins an escape. */
        for (char *at = name; (at = strpbrk(at, "\"\\")) != NULL;) {
            *at = '?';
        }
        fprintf(script, "print '%zu \"'.", lines);
        plot_text(plot, name);
        fputs(".'\" 0", script);
        double sum = 0;
        for (size_t tier = 0; tier < TIERS; tier++) {
            sum += member_number(row, tiers[tier].member);
            fprintf(script, " %.4f", 100 * sum);
        }
        fputs("'\n", script);
    }
    return lines;
}

static void draw_bars(struct plot *plot, const json_t *results)
{
    FILE *script = plot_script(plot);

    fputs("set print $rows\n", script);
    size_t lines = write_bars(plot, results);
    fprintf(script,
            "unset print\neval 'set terminal ' . GPVAL_TERM . ' size 900,%zu'\n"
            "set xrange [0:100]\nset yrange [%zu - 0.5:-0.5]\nset format x '%%g %%%%'\n"
            "set border 1\nset xtics nomirror out\nset ytics nomirror scale 0 noenhanced\n"
            "set key above horizontal reverse Left title 'Reads by the tier that answered'\n"
            "set style fill solid noborder\nplot",
            130 + (placement_n_cases(results) > 1 ? 26 : 40) * lines, lines);
    for (size_t tier = 0; tier < TIERS; tier++) {
        size_t from = tier + 3, to = tier + 4;
        fprintf(
            script,
            "%s $rows using %zu:1:%zu:%zu:($1 - 0.35):($1 + 0.35):ytic(2) with boxxyerror "
            "linecolor rgb '%s' title '%s', $rows using (($%zu + $%zu) / 2):1:($%zu - $%zu < %d "
            "? '' : sprintf('%%.1f %%%%', $%zu - $%zu)) with labels notitle",
            tier == 0 ? "" : ",", from, from, to, tiers[tier].colour, tiers[tier].title, from, to,
            to, from, LABEL_PERCENT_MIN, to, from);
    }
    fputc('\n', script);
}

/* Draws one curve for each policy: its share of cold reads by SSD size. The points come from the
 * entries [first, end) of "cases", which differ only in that size. */
static void draw_panel(struct plot *plot, const json_t *results, size_t first, size_t end)
{
    const json_t *league = json_object_get(results, "league");
    FILE *script = plot_script(plot);

    fputs("set title ", script);
    plot_text(plot, placement_case_title(placement_case_at(results, first), false).text);
    fputs(" noenhanced\nplot", script);
    for (size_t i = 0; i < json_array_size(league); i++) {
        fprintf(script, "%s '-' with linespoints linewidth 2 dashtype %zu title ",
                i == 0 ? "" : ",", 1 + i / COLOURS);
        plot_text(plot, member_text(json_array_get(league, i), "name"));
    }
    fputc('\n', script);
    for (size_t i = 0; i < json_array_size(league); i++) {
        for (size_t c = first; c < end; c++) {
            const json_t *row =
                placement_row_find(results, c, member_text(json_array_get(league, i), "name"));
            fprintf(script, "%g %g\n", member_number(row, "warm_bytes") / MIB,
                    100 * member_number(row, "cold_share"));
        }
        fputs("e\n", script);
    }
}

static void draw_curves(struct plot *plot, const json_t *results, size_t panels)
{
    size_t height = 140 + 20 * json_array_size(json_object_get(results, "league"));

    panels = panels < PANELS_MAX ? panels : PANELS_MAX;
    fprintf(plot_script(plot),
            "eval 'set terminal ' . GPVAL_TERM . ' size 900,%zu'\n"
            "set multiplot layout %zu,1\nset border 3\nset tics nomirror out\nset grid ytics\n"
            "set key outside reverse Left noenhanced\nset xlabel 'SSD, MiB'\n"
            "set ylabel 'Reads from the hard disk'\nset format y '%%g %%%%'\n"
            "set offsets graph 0.02, graph 0.02, 0.1, 0.1\n",
            panels * (height > PANEL_HEIGHT ? height : PANEL_HEIGHT), panels);
    for (size_t first = 0, end = 0; panels > 0; first = end, panels--) {
        end = placement_curve_end(results, first);
        draw_panel(plot, results, first, end);
    }
    fputs("unset multiplot\n", plot_script(plot));
}

int placement_plot(const json_t *results, const char *path)
{
    struct plot *plot = plot_open(path);
    size_t curves = 0;

    if (plot == NULL) {
        return -1;
    }
    for (size_t i = 0; i < placement_n_cases(results); i = placement_curve_end(results, i)) {
        curves++;
    }
    if (curves < placement_n_cases(results)) {
        draw_curves(plot, results, curves);
    } else {
        draw_bars(plot, results);
    }
    return plot_close(plot);
}
