/* Draws the hot and cold shares of the reads of `tierbench run` over time, with gnuplot. */
#include "tierbench/run/plot.h"

#include "tierbench/base/plot.h"

#include <math.h>

enum { COLUMN_HOT = 2, COLUMN_COLD };

static void write_panel(const struct run_report *report, FILE *script, struct plot *plot,
                        const char *title, int column)
{
    double least = 100, most = 0;

    for (size_t r = 0; r < report->n_outcomes; r++) {
        const struct run_result *result = report->outcomes[r]->rounds[0];
        for (size_t i = 1; i < result->n_samples; i++) {
            struct run_rates rates;
            run_series_rates(&result->samples[i - 1], &result->samples[i], &rates);
            double percent = 100 * (column == COLUMN_HOT ? rates.share_hot : rates.share_cold);
            least = fmin(least, percent);
            most = fmax(most, percent);
        }
    }
    /* Widen the y range, so that it is not empty if all values are equal. A margin keeps the lines
     * off the frame. */
    least = fmax(least - 1, 0);
    most = fmin(most + 1, 100);
    double margin = (most - least) / 25;
    fprintf(script, "set yrange [%g:%g]\nset ylabel '%s'\nplot", least - margin, most + margin,
            title);
    for (size_t r = 0; r < report->n_outcomes; r++) {
        fprintf(script, "%s $policy%zu using 1:%d with lines linewidth 2 title ", r == 0 ? "" : ",",
                r, column);
        plot_text(plot, report->outcomes[r]->rounds[0]->policy);
    }
    fputc('\n', script);
}

int run_report_plot(const struct run_report *report, const char *path)
{
    struct plot *plot = plot_open(path);
    double seconds = 0;

    if (plot == NULL) {
        return -1;
    }
    FILE *script = plot_script(plot);
    for (size_t r = 0; r < report->n_outcomes; r++) {
        const struct run_result *result = report->outcomes[r]->rounds[0];
        fprintf(script, "$policy%zu << END\n", r);
        for (size_t i = 1; i < result->n_samples; i++) {
            struct run_rates rates;
            run_series_rates(&result->samples[i - 1], &result->samples[i], &rates);
            if (i == 1) { /* Add a point at time 0, so that even one sample makes a line */
                fprintf(script, "0 %.4f %.4f\n", rates.share_hot * 100, rates.share_cold * 100);
            }
            fprintf(script, "%.6f %.4f %.4f\n", rates.seconds, rates.share_hot * 100,
                    rates.share_cold * 100);
            seconds = fmax(seconds, rates.seconds);
        }
        fputs("END\n", script);
    }
    fprintf(script, "set xrange [0:%g]\n", seconds);
    fputs("set multiplot layout 2,1 title ", script);
    plot_text(plot, report->load);
    fputs(" noenhanced\nset xlabel 'seconds'\nset grid\nset key outside right top noenhanced\n",
          script);
    write_panel(report, script, plot, "% of reads answered by hot", COLUMN_HOT);
    write_panel(report, script, plot, "% of reads answered by cold", COLUMN_COLD);
    fputs("unset multiplot\n", script);
    return plot_close(plot);
}
