/* Writes the tables and the chart of `tierbench simulate`. Ratios have 6 digits, as in published
 * papers. Runs on one thread. */
#include "tierbench/simulate/report.h"

#include "tierbench/base/plot.h"
#include "tierbench/base/results.h"
#include "tierbench/base/text.h"
#include "tierbench/simulate/findings.h"

#include <inttypes.h>
#include <limits.h>
#include <string.h>

/* Returns the title of a column. Belady's lower bound follows the columns of the policies. */
static const char *column_name(const struct study *study, size_t column)
{
    return column < study->options->n_policies ? study->options->policies[column].name
                                               : SIMULATE_BELADY;
}

static const struct study_cell *column_cell(const struct study *study, size_t capacity,
                                            size_t column)
{
    return column < study->options->n_policies ? study_cell(study, capacity, column)
                                               : &study->bounds[capacity];
}

static int column_width(const struct study *study, size_t column)
{
    int name = (int)strlen(column_name(study, column));

    return name > 9 ? name : 9;
}

/* Writes one table of miss ratios, with a line for each capacity. With several rounds, a second
 * line has the half width of each confidence interval. */
static void write_block(const struct study *study, FILE *out, const char *title,
                        enum study_ratio ratio)
{
    const struct simulate_options *options = study->options;
    size_t n = options->n_policies + (ratio == STUDY_BY_OBJECTS && study->bounds != NULL);

    fprintf(out, "\n%s\n%14s %7s", title, study->unit, "share");
    for (size_t p = 0; p < n; p++) {
        fprintf(out, " %9s", column_name(study, p));
    }
    for (size_t c = 0; c < study->n_capacities; c++) {
        fprintf(out, "\n%14" PRIu64 " %6.2f%%", study->capacities[c].whole,
                study->capacities[c].share * 100);
        for (size_t p = 0; p < n; p++) {
            fprintf(out, " %*.6f", column_width(study, p),
                    study_miss_ratio(study, column_cell(study, c, p), ratio).mean);
        }
        if (study->rounds == 1) {
            continue;
        }
        fprintf(out, "\n%22s", "+/-");
        for (size_t p = 0; p < n; p++) {
            struct interval interval =
                statistics_interval(column_cell(study, c, p)->miss_ratios[ratio], study->rounds);
            fprintf(out, " %*.6f", column_width(study, p), interval.high - interval.mean);
        }
    }
    fputc('\n', out);
}

static void write_sentences(FILE *out, json_t *sentences)
{
    results_print_sentences(out, sentences);
    json_decref(sentences);
}

int simulate_table(const void *context, FILE *out)
{
    const struct study *study = context;
    const struct trace *trace = &study->trace;
    char name[PATH_MAX];

    text_format(name, sizeof(name), "%s", study->name);
    text_make_printable(name);
    fprintf(out, "%s: %s, %s", name, text_count(trace->n_accesses, "access").text,
            text_count(trace->n_keys, "key").text);
    if (trace->traits.sizes) {
        fprintf(out, ", %s in all", text_count(trace->unique_bytes, "byte").text);
    }
    if (study->options->trace != NULL && !trace->traits.plain) {
        fprintf(out, "; format %s", trace->traits.format);
    }
    fputc('\n', out);
    write_block(study, out, "miss ratio by objects", STUDY_BY_OBJECTS);
    if (study_cell(study, 0, 0)->sum.bytes > 0) {
        write_block(study, out, "miss ratio by bytes", STUDY_BY_BYTES);
    }
    write_sentences(out, simulate_findings(study));
    write_sentences(out, simulate_notes(study));
    return 0;
}

int simulate_plot(const struct study *study, const char *path)
{
    const struct simulate_options *options = study->options;
    struct plot *plot = plot_open(path);

    if (plot == NULL) {
        return -1;
    }
    FILE *script = plot_script(plot);
    /* A chart by bytes shows the byte miss ratio, which has no bound. */
    size_t n = options->n_policies + (study->bounds != NULL && !options->by_bytes);
    for (size_t i = 0; i < n; i++) {
        fprintf(script, "$policy%zu << END\n", i);
        for (size_t c = 0; c < study->n_capacities; c++) {
            const struct study_cell *cell = column_cell(study, c, i);
            fprintf(script, "%" PRIu64 " %.6f %.6f\n", study->capacities[c].whole,
                    study_miss_ratio(study, cell, STUDY_BY_OBJECTS).mean,
                    study_miss_ratio(study, cell, STUDY_BY_BYTES).mean);
        }
        fputs("END\n", script);
    }
    fputs("set title noenhanced ", script);
    plot_text(plot, study->name);
    fprintf(script,
            "\nset xlabel 'capacity in %s'\nset ylabel 'miss ratio by %s'\nset logscale x\n"
            "set grid\nset key outside right top noenhanced\nset yrange [0:1]\nplot",
            study->unit, study->unit);
    for (size_t i = 0; i < n; i++) {
        fprintf(script, "%s $policy%zu using 1:%d with linespoints title ", i == 0 ? "" : ",", i,
                options->by_bytes ? 3 : 2);
        plot_text(plot, column_name(study, i));
    }
    fputc('\n', script);
    return plot_close(plot);
}
