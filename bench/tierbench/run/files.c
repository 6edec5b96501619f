/* Checks and writes the output files of `tierbench run`. */
#include "tierbench/run/files.h"

#include "tierbench/base/output.h"
#include "tierbench/base/plot.h"
#include "tierbench/page/page.h"
#include "tierbench/run/export.h"
#include "tierbench/run/plot.h"
#include "tierbench/run/table.h"

int run_files_check(const struct run_options *options)
{
    const char *const paths[] = {options->output, options->series, options->plot};
    const char *const all[] = {options->source.trace, options->output, options->series,
                               options->plot, options->report};

    if (output_check_apart(all, 1, sizeof(all) / sizeof(all[0])) != 0 ||
        (options->plot[0] != '\0' && plot_check(options->plot) != 0)) {
        return -1;
    }
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        if (output_check(paths[i]) != 0) {
            return -1;
        }
    }
    if (options->report[0] == '\0') {
        return 0;
    }
    return page_check(options->report);
}

int run_files_write(const struct run_report *report)
{
    const struct run_options *options = report->options;
    bool json = options->format_kind == RUN_JSON, page = options->report[0] != '\0';
    json_t *results = NULL;
    int error;

    if (json || page) {
        results = run_report_json(report);
        if (results == NULL) {
            fprintf(stderr, "tierbench: the report: %s\n", tiers_strerror(TIERS_NO_MEMORY));
            return -1;
        }
    }
    if (json) {
        error = output_write(options->output, output_json, results);
    } else if (options->format_kind == RUN_CSV) {
        error = output_write(options->output, run_report_csv, report);
    } else {
        error = output_write(options->output, run_report_table, report);
    }
    if (page && page_write(results, options->report) != 0) {
        error = -1;
    }
    if (options->series[0] != '\0' &&
        output_write(options->series, run_report_series, report) != 0) {
        error = -1;
    }
    if (options->plot[0] != '\0' && run_report_plot(report, options->plot) != 0) {
        error = -1;
    }
    json_decref(results);
    return error;
}
