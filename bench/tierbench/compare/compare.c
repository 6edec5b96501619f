/* `tierbench compare`: reads two files of benchmark results, tests which differences are
 * statistically significant, and prints a report. The exit status is 0 even if the second file's
 * results are worse. Single-threaded. */
#include "tierbench/compare/compare.h"

#include "tierbench/base/options.h"
#include "tierbench/base/output.h"
#include "tierbench/base/results.h"
#include "tierbench/base/text.h"
#include "tierbench/compare/findings.h"
#include "tierbench/page/page.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

struct compare_options {
    const char *format, *output, *report;
    const char *files[2];
    bool json;
};

struct compare_report {
    const struct comparison *comparison;
    const json_t *results;
};

static const struct option_entry entries[] = {
    {OPTION_text, "format", offsetof(struct compare_options, format), "table", 0, 0,
     "Form of the report: table or json."},
    {OPTION_text, "output", offsetof(struct compare_options, output), "", 0, 0,
     "File for the report instead of standard output."},
    {OPTION_text, "report", offsetof(struct compare_options, report), "", 0, 0,
     "Also writes the report as one HTML page to this file."},
};

static const struct option_table table = {
    .usage = "Usage: tierbench compare [--OPTION VALUE]... A.json B.json\n"
             "\n"
             "Tells where B is better or worse than A, and where a difference is noise. Both\n"
             "files come from the same command, simulate, tiers, run or replay, with\n"
             "--format json. run and replay need --rounds 2 or more. If each file has only\n"
             "one policy, these two are compared; for tiers, also one placement or size.\n",
    .entries = entries,
    .n = sizeof(entries) / sizeof(entries[0]),
};

/* Parses the command line. Returns 0 to go on, 1 after printing the help, or -1 after an error
 * message. */
static int parse_options(struct compare_options *options, int argc, char **argv)
{
    static const char *const formats[] = {"table", "json", NULL};
    int parsed = options_parse_arguments(&table, options, argc, argv, options->files, 2);

    if (parsed != 0) {
        return parsed;
    }
    if (options->files[1] == NULL) {
        fputs("tierbench: give two files: tierbench compare A.json B.json\n", stderr);
        return -1;
    }
    int format = options_choose("format", options->format, formats);
    options->json = format == 1;
    return format < 0 ? -1 : 0;
}

/* Builds a JSON object with the mean and the confidence interval of the measured values of metric
 * `id`. All json_of_*() functions return NULL if out of memory. */
static json_t *json_of_values(enum figure_id id, const struct figure_values *values)
{
    if (figures[id].unit == UNIT_SHARE) {
        return results_share_interval(values->values, values->n);
    }
    return results_interval(values->values, values->n);
}

static json_t *json_of_row(const struct compare_row *row)
{
    static const char *const better[] = {
        [BETTER_LOWER] = "lower", [BETTER_HIGHER] = "higher", [BETTER_NEITHER] = "neither"};
    const struct figure *figure = &figures[row->figure];

    return json_pack("{s:o, s:s, s:s, s:o, s:o, s:{s:f, s:f, s:f}, s:s}", "subject",
                     results_text(row->subject), "figure", figure->name, "better",
                     better[figure->better], "a", json_of_values(row->figure, &row->a), "b",
                     json_of_values(row->figure, &row->b), "difference", "mean",
                     row->difference.mean, "low", row->difference.low, "high", row->difference.high,
                     "verdict", compare_outcome_names[row->outcome]);
}

static json_t *json_of_side(const struct compare_side *side)
{
    return json_pack("{s:o, s:O*, s:s}", "file", results_text(side->file), "about", side->about,
                     "load", side->load);
}

static json_t *json_of_comparison(const struct comparison *comparison)
{
    json_t *rows = json_array(), *findings = json_array(), *notes = json_array();

    for (size_t i = 0; rows != NULL && i < comparison->n_rows; i++) {
        if (json_array_append_new(rows, json_of_row(&comparison->rows[i])) != 0) {
            json_decref(rows);
            rows = NULL;
        }
    }
    compare_findings(comparison, findings);
    compare_notes(comparison, notes);
    return json_pack("{s:o, s:o, s:s, s:o, s:o, s:o, s:o}", "a", json_of_side(comparison->a), "b",
                     json_of_side(comparison->b), "compared",
                     compare_command_names[comparison->a->command], "rows", rows, "about",
                     results_about("compare", NULL, 0), "findings", findings, "notes", notes);
}

static void print_side(FILE *out, const char *letter, const struct compare_side *side)
{
    char text[1024];

    text_format(text, sizeof(text), "%s: %s (%s)", letter, side->file, side->load);
    text_make_printable(text);
    fprintf(out, "%s\n", text);
}

static int write_table(const void *context, FILE *out)
{
    const struct compare_report *report = context;
    const struct comparison *comparison = report->comparison;

    print_side(out, "A", comparison->a);
    print_side(out, "B", comparison->b);
    for (size_t i = 0; i < comparison->n_rows; i++) {
        const struct compare_row *row = &comparison->rows[i];
        enum figure_id id = row->figure;
        if (i == 0) {
            fprintf(out, "\n  %-19s %12s %12s  %-8s %s\n", "figure", "A", "B", "B is", "B - A");
        }
        if (i == 0 || strcmp(row->subject, comparison->rows[i - 1].subject) != 0) {
            fprintf(out, "%s\n", row->subject);
        }
        fprintf(out, "  %-19s %12s %12s  %-8s %s\n", figures[id].words,
                figure_text(id, figure_interval(id, &row->a).mean).text,
                figure_text(id, figure_interval(id, &row->b).mean).text,
                compare_outcome_names[row->outcome],
                figure_text_difference(id, row->difference).text);
    }
    results_print_sentences(out, json_object_get(report->results, "findings"));
    results_print_sentences(out, json_object_get(report->results, "notes"));
    return 0;
}

static int write_reports(const struct compare_options *options, const struct comparison *comparison)
{
    json_t *results = json_of_comparison(comparison);
    struct compare_report report = {comparison, results};

    if (results == NULL) {
        fprintf(stderr, "tierbench: %s\n", strerror(ENOMEM));
        return -1;
    }
    int error;
    if (options->json) {
        error = output_write(options->output, output_json, results);
    } else {
        error = output_write(options->output, write_table, &report);
    }
    if (options->report[0] != '\0' && page_write(results, options->report) != 0) {
        error = -1;
    }
    json_decref(results);
    return error;
}

static int compare_sides(const struct compare_options *options, const struct compare_side *a,
                         const struct compare_side *b)
{
    struct comparison comparison;

    if (a->command != b->command) {
        fprintf(stderr,
                "tierbench: %s comes from %s, but %s from %s; give results of the same command\n",
                a->file, compare_command_names[a->command], b->file,
                compare_command_names[b->command]);
        return -1;
    }
    if (compare_rows(a, b, &comparison) != 0) {
        return -1;
    }
    int error = write_reports(options, &comparison);
    free(comparison.rows);
    return error;
}

int compare_main(int argc, char **argv)
{
    struct compare_options options = {0};
    struct compare_side a = {0}, b = {0};
    int parsed = parse_options(&options, argc, argv);

    if (parsed != 0) {
        return parsed > 0 ? 0 : 2;
    }
    const char *const paths[] = {options.files[0], options.files[1], options.output,
                                 options.report};
    if (output_check_apart(paths, 2, 4) != 0) {
        return 1;
    }
    if (options.report[0] != '\0' && page_check(options.report) != 0) {
        return 1;
    }
    int error = compare_side_open(&a, options.files[0]);
    if (error != 0) {
        goto done;
    }
    error = compare_side_open(&b, options.files[1]);
    if (error != 0) {
        goto done;
    }
    error = compare_sides(&options, &a, &b);

done:
    compare_side_close(&a);
    compare_side_close(&b);
    return error == 0 ? 0 : 1;
}
