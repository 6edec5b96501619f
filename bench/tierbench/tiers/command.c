/* `tierbench tiers`: reads the options, plays the trace through the engine, adds the ideal caches,
 * and writes the report. A signal ends it without a report, after the data is removed. */
#include "tierbench/tiers/command.h"

#include "tierbench/base/ending.h"
#include "tierbench/base/output.h"
#include "tierbench/base/plot.h"
#include "tierbench/page/page.h"
#include "tierbench/tiers/ideal.h"
#include "tierbench/tiers/play.h"
#include "tierbench/tiers/plot.h"
#include "tierbench/tiers/report.h"
#include "tiers/tiers.h"

#include <string.h>

#define RATE_DEFAULT 1000

#define OPTION(type, name, field, text_default, least, most, help)                                 \
    {                                                                                              \
        OPTION_##type, name, offsetof(struct placement_options, field), text_default, least, most, \
            help                                                                                   \
    }

static const struct option_entry entries[] = {
    OPTION(real, "rate", rate, "0", 0, 1e9,
           "Requests per second; 0 follows the trace's times, or is 1000 if it has none."),
    OPTION(bytes, "hot_bytes", hot_bytes, "1MiB", 1048576, 1e15, "Memory of the hot tier."),
    OPTION(bytes, "warm_bytes", warm_bytes, "16MiB", 1048576, 1e15,
           "Size of the warm tier, with the index of all keys."),
    OPTION(text, "value_bytes", source.value_bytes, "", 0, 0,
           "Size of values after compression: N, a range N-M, or trace for its sizes. [256; trace "
           "for a published format with sizes]"),
    OPTION(text, "placement", placement, "", 0, 0,
           "Only this row of the engine: default, frequency, scan, balanced or recency."),
    OPTION(text, "generate", source.generate, "", 0, 0, "Generated trace: zipf, shift or scan."),
    OPTION(count, "requests", source.requests, "0", 0, 1e18,
           "Number of requests; 0 plays the trace once."),
    OPTION(text, "columns", source.columns, "", 0, 0, "Columns of a CSV trace."),
    OPTION(text, "trace_format", source.trace_format, "", 0, 0,
           "Format of the trace, if its content does not tell it."),
    OPTION(text, "dir", dir, "", 0, 0, "Directory for the data. The data is removed at the end."),
    OPTION(text, "format", format, "table", 0, 0, "Form of the report: table or json."),
    OPTION(text, "output", output, "", 0, 0, "File for the report instead of standard output."),
    OPTION(text, "report", report, "", 0, 0,
           "Also writes the report as one HTML page to this file."),
    OPTION(text, "plot", plot, "", 0, 0, "File for a chart, .svg or .png. It needs gnuplot."),
};

static const struct option_table table = {
    .usage = "Usage: tierbench tiers [--OPTION VALUE]... [TRACE]\n"
             "\n"
             "Plays a trace through the tier engine under a virtual clock, and tells which\n"
             "tiers answer the reads of its second half. The rows lru and belady show one\n"
             "cache of as many values as the SSD held in the first row. See\n"
             "`tierbench simulate --help` for traces.\n",
    .entries = entries,
    .n = sizeof(entries) / sizeof(entries[0]),
};

/* The rows of the engine. NULL behind the last. */
static const char *row_name(size_t i)
{
    return i == 0 ? PLACEMENT_DEFAULT : tiers_placement_rule_at(i - 1);
}

/* Returns as options_parse(). */
static int parse(struct placement_options *options, int argc, char **argv)
{
    static const char *const formats[] = {"table", "json", NULL};
    int parsed = options_parse(&table, options, argc, argv, &options->source.trace);

    if (parsed != 0) {
        return parsed;
    }
    if (options->source.trace == NULL && options->source.generate[0] == '\0') {
        fputs("tierbench: give a trace file or --generate\n", stderr);
        return -1;
    }
    const char *names[TIERS_PLACEMENT_RULES_MAX + 2] = {NULL};
    for (size_t i = 0; row_name(i) != NULL; i++) {
        names[i] = row_name(i);
    }
    if (options->placement[0] != '\0' &&
        options_choose("placement", options->placement, names) < 0) {
        return -1;
    }
    if (options->rate > 0 && options->rate < 1e-6) {
        return options_refuse("rate", "", "give at least 0.000001");
    }
    return options_choose("format", options->format, formats) < 0 ? -1 : 0;
}

static int rows_measure(struct placement_result *result, struct source *source)
{
    struct placement_row *rows = result->rows;

    for (size_t i = 0; row_name(i) != NULL; i++) {
        const char *only = result->options->placement;
        if (only[0] == '\0' || strcmp(only, row_name(i)) == 0) {
            rows[result->n_rows++].placement = row_name(i);
        }
    }
    for (size_t i = 0; i < result->n_rows; i++) {
        if (placement_play(result->options, source, &rows[i]) != 0) {
            return -1;
        }
    }
    int error = placement_lru(source, rows[0].warm_values, &rows[result->n_rows++]);
    if (error == 0) {
        error = placement_belady(source, rows[0].warm_values, &rows[result->n_rows++]);
    }
    if (error != 0) {
        fprintf(stderr, "tierbench: the ideal caches: %s\n", strerror(-error));
    }
    return error;
}

static int report_write(const struct placement_result *result)
{
    const struct placement_options *options = result->options;
    json_t *results = placement_json(result);

    if (results == NULL) {
        fputs("tierbench: out of memory\n", stderr);
        return -1;
    }
    int error = strcmp(options->format, "json") == 0
                    ? output_write(options->output, output_json, results)
                    : output_write(options->output, placement_table, result);
    if (options->report[0] != '\0' && page_write(results, options->report) != 0) {
        error = -1;
    }
    if (options->plot[0] != '\0' && placement_plot(results, options->plot) != 0) {
        error = -1;
    }
    json_decref(results);
    return error;
}

int placement_main(int argc, char **argv)
{
    struct placement_options options = {0};
    struct source source;
    struct placement_result result = {.options = &options, .source = &source};
    char text[512];
    int parsed = parse(&options, argc, argv);

    if (parsed != 0) {
        return parsed > 0 ? 0 : 2;
    }
    const char *const paths[] = {options.source.trace, options.output, options.report,
                                 options.plot};
    if (output_check_apart(paths, 1, sizeof(paths) / sizeof(paths[0])) != 0 ||
        output_check(options.output) != 0 ||
        (options.report[0] != '\0' && page_check(options.report) != 0) ||
        (options.plot[0] != '\0' && plot_check(options.plot) != 0)) {
        return 1;
    }
    if (source_open(&source, &options.source, text, sizeof(text)) != 0) {
        fprintf(stderr, "tierbench: %s\n", text);
        return 1;
    }
    if (source.requests_max == 0) {
        source.requests_max = source.trace.n_requests;
    }
    if (options.rate == 0 && !source.timed) {
        options.rate = RATE_DEFAULT;
    }
    ending_defer();
    int error = rows_measure(&result, &source);
    if (error == 0) {
        error = report_write(&result);
    }
    source_close(&source);
    ending_raise();
    return error == 0 ? 0 : 1;
}
