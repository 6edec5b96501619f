/* `tierbench simulate`: checks that the report files can be written, runs the simulations, and
 * writes the reports. The simulations may be repeated in several rounds. During the first round a
 * signal ends the command at once. Later the command first reports the completed rounds. */
#include "tierbench/simulate/simulate.h"

#include "tierbench/base/ending_signals.h"
#include "tierbench/base/output.h"
#include "tierbench/base/plot.h"
#include "tierbench/base/results.h"
#include "tierbench/page/page.h"
#include "tierbench/simulate/export.h"
#include "tierbench/simulate/findings.h"
#include "tierbench/simulate/report.h"

static int check_files(const struct simulate_options *options)
{
    const char *const paths[] = {options->trace, options->output, options->report, options->plot};

    if (output_check_apart(paths, 1, 4) != 0 || output_check(options->output) != 0 ||
        (options->report != NULL && page_check(options->report) != 0)) {
        return -1;
    }
    if (options->plot == NULL) {
        return 0;
    }
    return plot_check(options->plot);
}

/* Writes each report, also if another one fails. */
static int write_reports(const struct study *study)
{
    const struct simulate_options *options = study->options;
    json_t *results = simulate_json(study);

    if (results == NULL) {
        fprintf(stderr, "tierbench: out of memory\n");
        return -1;
    }
    int error;
    if (options->format == SIMULATE_JSON) {
        error = output_write(options->output, output_json, results);
    } else if (options->format == SIMULATE_CSV) {
        error = output_write(options->output, simulate_csv, study);
    } else {
        error = output_write(options->output, simulate_table, study);
    }
    if (options->report != NULL && page_write(results, options->report) != 0) {
        error = -1;
    }
    if (options->plot != NULL && simulate_plot(study, options->plot) != 0) {
        error = -1;
    }
    json_decref(results);
    return error;
}

int simulate_main(int argc, char **argv)
{
    struct simulate_options options;
    struct study study;
    int parsed = simulate_options_parse(&options, argc, argv);

    if (parsed != 0) {
        return parsed > 0 ? 0 : 2;
    }
    if (check_files(&options) != 0) {
        return 1;
    }
    int error = study_run(&study, &options);
    if (error == 0) {
        results_warn_of_interruption(study.rounds, options.rounds);
        results_warn(simulate_warnings(&study));
        error = write_reports(&study);
    }
    study_close(&study);
    ending_raise();
    return error == 0 ? 0 : 1;
}
