/* See plot.h. The colours are those of the page. */
#include "tierbench/tiers/plot.h"

#include "tierbench/base/plot.h"
#include "tierbench/page/member.h"

#define LABEL_PERCENT_MIN 5 /* A narrower part has no room for its number */

static const struct {
    const char *member, *title, *colour;
} tiers[] = {{"hot_share", "memory", "#d98a70"},
             {"warm_share", "SSD", "#eab762"},
             {"cold_share", "hard disk", "#d3e4f1"}};

#define TIERS (sizeof(tiers) / sizeof(tiers[0]))

int placement_plot(const json_t *results, const char *path)
{
    const json_t *rows = json_object_get(results, "rows");
    struct plot *plot = plot_open(path);

    if (plot == NULL) {
        return -1;
    }
    FILE *script = plot_script(plot);
    /* A line has the name, and the borders between the tiers in percent. */
    fputs("$rows << END\n", script);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        double sum = 0;
        fprintf(script, "\"%s\" 0", member_text(row, "placement"));
        for (size_t tier = 0; tier < TIERS; tier++) {
            sum += member_number(row, tiers[tier].member);
            fprintf(script, " %.4f", 100 * sum);
        }
        fputc('\n', script);
    }
    fprintf(script,
            "END\neval 'set terminal ' . GPVAL_TERM . ' size 900,%zu'\n"
            "set xrange [0:100]\nset yrange [%zu - 0.5:-0.5]\nset format x '%%g %%%%'\n"
            "set border 1\nset xtics nomirror out\nset ytics nomirror scale 0 noenhanced\n"
            "set key above horizontal reverse Left title 'Reads by the tier that answered'\n"
            "set style fill solid noborder\nplot",
            130 + 40 * json_array_size(rows), json_array_size(rows));
    for (size_t tier = 0; tier < TIERS; tier++) {
        size_t from = tier + 2, to = tier + 3;
        fprintf(
            script,
            "%s $rows using %zu:0:%zu:%zu:($0 - 0.35):($0 + 0.35):ytic(1) with boxxyerror "
            "linecolor rgb '%s' title '%s', $rows using (($%zu + $%zu) / 2):0:($%zu - $%zu < %d "
            "? '' : sprintf('%%.1f %%%%', $%zu - $%zu)) with labels notitle",
            tier == 0 ? "" : ",", from, from, to, tiers[tier].colour, tiers[tier].title, from, to,
            to, from, LABEL_PERCENT_MIN, to, from);
    }
    fputc('\n', script);
    return plot_close(plot);
}
