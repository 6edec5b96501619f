/* Checks and writes the output files of `tierbench replay`. */
#include "tierbench/replay/files.h"

#include "tierbench/base/output.h"
#include "tierbench/page/page.h"
#include "tierbench/replay/export.h"
#include "tierbench/replay/table.h"

int replay_files_check(const struct replay_options *options)
{
    const char *const paths[] = {options->source.trace, options->output, options->report};

    if (output_check_apart(paths, 1, 3) != 0 || output_check(options->output) != 0) {
        return -1;
    }
    if (options->report[0] == '\0') {
        return 0;
    }
    return page_check(options->report);
}

int replay_files_write(const struct replay_report *report)
{
    const struct replay_options *options = report->options;
    json_t *results = replay_report_json(report);

    if (results == NULL) {
        fputs("tierbench: the report: out of memory\n", stderr);
        return -1;
    }
    int error;
    if (options->json) {
        error = output_write(options->output, output_json, results);
    } else {
        error = output_write(options->output, replay_report_table, report);
    }
    if (options->report[0] != '\0' && page_write(results, options->report) != 0) {
        error = -1;
    }
    json_decref(results);
    return error;
}
