/* `tierbench tiers`: reads the traces, builds the cases and their rows, measures them, and writes
 * the reports.
 *
 * If a row fails, the reports omit it, and the exit status is 1. A signal ends the command without
 * a report, after the temporary data is removed.
 *
 * result.h defines the terms.
 */
#include "tierbench/tiers/command.h"

#include "tierbench/base/ending_signals.h"
#include "tierbench/base/output.h"
#include "tierbench/base/plot.h"
#include "tierbench/base/text.h"
#include "tierbench/page/page.h"
#include "tierbench/tiers/export.h"
#include "tierbench/tiers/jobs.h"
#include "tierbench/tiers/plot.h"
#include "tierbench/tiers/room.h"
#include "tierbench/tiers/store_shape.h"
#include "tierbench/tiers/table.h"

#include <stdlib.h>
#include <string.h>

#define RATE_DEFAULT 1000
/* If --warm-bytes is a percentage, the index is added, and this reserve for each key of the trace. */
#define RESERVE_BYTES_PER_KEY 13

static int refuse_memory(void)
{
    fputs("tierbench: out of memory\n", stderr);
    return -1;
}

static int files_check(const struct placement_options *options)
{
    const char *paths[PLACEMENT_LIST_MAX + 3];
    size_t n = options->n_files;

    memcpy(paths, options->traces, n * sizeof(*paths));
    paths[n++] = options->output;
    paths[n++] = options->report;
    paths[n++] = options->plot;
    if (output_check_apart(paths, options->n_files, n) != 0 || output_check(options->output) != 0) {
        return -1;
    }
    if (options->report[0] != '\0' && page_check(options->report) != 0) {
        return -1;
    }
    if (options->plot[0] != '\0' && plot_check(options->plot) != 0) {
        return -1;
    }
    return 0;
}

static const char *title_of(const struct placement_options *options, size_t i)
{
    const char *name = basename(options->traces[i]);

    for (size_t other = 0; other < options->n_traces; other++) {
        if (other != i && strcmp(basename(options->traces[other]), name) == 0) {
            return options->traces[i];
        }
    }
    return name;
}

static int trace_open(const struct placement_options *options, size_t i,
                      struct placement_trace *trace)
{
    struct source *source = &trace->source;
    char text[512];

    trace->name = options->traces[i];
    trace->title = title_of(options, i);
    trace->options = options->source;
    trace->options.cuts_trace = true;
    trace->options.trace = i < options->n_files ? trace->name : NULL;
    trace->options.generate = i < options->n_files ? "" : trace->name;
    if (options->n_files > 1 && i < options->n_files) {
        /* With several trace files, print each name, because warnings about a trace do not say
         * which file they mean. */
        fprintf(stderr, "tierbench: reading %s\n", trace->name);
    }
    if (source_open(source, &trace->options, text, sizeof(text)) != 0) {
        fprintf(stderr, "tierbench: %s\n", text);
        return -1;
    }
    if (source->requests_max == 0) {
        source->requests_max = source->trace.n_requests;
    }
    shape_choose(options, trace);
    trace->rate = options->rate == 0 && !source->timed ? RATE_DEFAULT : options->rate;
    return 0;
}

/* Returns the smallest size above `below`, or 0. Iterating with this function skips duplicates. */
static uint64_t size_above(const uint64_t *bytes, size_t n, uint64_t below)
{
    uint64_t least = 0;

    for (size_t i = 0; i < n; i++) {
        if (bytes[i] > below && (least == 0 || bytes[i] < least)) {
            least = bytes[i];
        }
    }
    return least;
}

/* Converts each size to bytes. A percentage refers to `value_bytes`, and `fixed_bytes` is added to
 * it. */
static void sizes_resolve(const struct placement_trace *trace, const char *option,
                          const struct placement_sizes *sizes, uint64_t value_bytes,
                          uint64_t fixed_bytes, uint64_t *ret_bytes)
{
    for (size_t i = 0; i < sizes->n; i++) {
        const struct placement_size *size = &sizes->sizes[i];
        ret_bytes[i] = size->bytes > 0
                           ? size->bytes
                           : fixed_bytes + (uint64_t)(size->share * (double)value_bytes);
        if (ret_bytes[i] < PLACEMENT_BYTES_MIN) {
            ret_bytes[i] = PLACEMENT_BYTES_MIN;
            fprintf(stderr,
                    "tierbench: --%s %g%% of %s is less than 1MiB, so that is used; a larger "
                    "--value-bytes helps\n",
                    option, 100 * size->share, trace->title);
        }
    }
}

static void rows_lay_out(const struct placement_options *options, struct placement_row *row)
{
    for (size_t r = 0; r < options->n_rules + options->n_classicals; r++) {
        for (size_t p = 0; p < options->n_policies; p++, row++) {
            if (r < options->n_rules) {
                row->rule = options->rules[r];
                row->placement = row->rule != NULL ? row->rule->name : PLACEMENT_DEFAULT;
            } else {
                row->kind = PLACEMENT_CLASSICAL;
                row->classical = options->classicals[r - options->n_rules];
                row->placement = row->classical->name;
            }
            row->policy = options->policies[p];
            text_format(row->name, sizeof(row->name), options->n_policies > 1 ? "%s/%s" : "%s%.0s",
                        row->placement, row->policy);
        }
    }
    /* Append the two reference rows: LRU as the baseline, and Belady's optimal algorithm. If
     * several hot-tier policies are compared, the baseline uses LRU in memory too. */
    row[0] =
        (struct placement_row){.name = "lru",
                               .kind = PLACEMENT_LRU,
                               .placement = "lru",
                               .classical = policy_find("lru"),
                               .policy = options->n_policies == 1 ? options->policies[0] : "lru"};
    row[1] =
        (struct placement_row){.name = "belady", .kind = PLACEMENT_BELADY, .placement = "belady"};
}

/* Adds a case for each distinct pair of hot and warm sizes on this trace, in ascending order. */
static void cases_add(struct placement_result *result, struct placement_trace *trace)
{
    const struct placement_options *options = result->options;
    uint64_t values = source_value_bytes_all(&trace->source);
    uint64_t index = trace->index_bytes + trace->source.keys * RESERVE_BYTES_PER_KEY;
    uint64_t stored = (uint64_t)((double)values * trace->stored_share);

    sizes_resolve(trace, "hot-bytes", &options->hot, values, 0, trace->hot_bytes);
    sizes_resolve(trace, "warm-bytes", &options->warm, stored, index, trace->warm_bytes);
    for (uint64_t hot = 0; (hot = size_above(trace->hot_bytes, options->hot.n, hot)) != 0;) {
        for (uint64_t warm = 0;
             (warm = size_above(trace->warm_bytes, options->warm.n, warm)) != 0;) {
            struct placement_row *rows = &result->rows[result->n_cases * result->n_rows_each];
            rows_lay_out(options, rows);
            result->cases[result->n_cases++] =
                (struct placement_case){.trace = trace,
                                        .hot_bytes = hot,
                                        .warm_bytes = warm,
                                        .played_warm_bytes = shape_warm_bytes(trace, warm),
                                        .rows = rows};
        }
    }
}

/* Opens the traces. If one has recorded sizes, `options` may get further policies. */
static int traces_open(struct placement_options *options, struct placement_result *result)
{
    result->traces = calloc(options->n_traces, sizeof(*result->traces));
    if (result->traces == NULL) {
        return refuse_memory();
    }
    for (; result->n_traces < options->n_traces; result->n_traces++) {
        struct placement_trace *trace = &result->traces[result->n_traces];
        if (trace_open(options, result->n_traces, trace) != 0) {
            return -1;
        }
        if (trace->source.key_sizes != NULL) {
            placement_options_add_sized(options);
        }
    }
    return 0;
}

static int cases_open(struct placement_result *result)
{
    const struct placement_options *options = result->options;
    size_t cases_max = options->n_traces * options->hot.n * options->warm.n;

    result->n_rows_each = (options->n_rules + options->n_classicals) * options->n_policies + 2;
    result->cases = calloc(cases_max, sizeof(*result->cases));
    result->rows = calloc(cases_max * result->n_rows_each, sizeof(*result->rows));
    if (result->cases == NULL || result->rows == NULL) {
        return refuse_memory();
    }
    for (size_t i = 0; i < result->n_traces; i++) {
        cases_add(result, &result->traces[i]);
    }
    return 0;
}

static void result_close(struct placement_result *result)
{
    for (size_t i = 0; i < result->n_traces; i++) {
        source_close(&result->traces[i].source);
    }
    free(result->rows);
    free(result->cases);
    free(result->traces);
}

static int reports_write(const struct placement_result *result)
{
    static output_writer *const writers[] = {[PLACEMENT_TABLE] = placement_table,
                                             [PLACEMENT_CSV] = placement_csv,
                                             [PLACEMENT_JSON] = output_json};
    const struct placement_options *options = result->options;
    json_t *results = placement_json(result);

    if (results == NULL) {
        return refuse_memory();
    }
    int error = output_write(options->output, writers[options->format_kind], results);
    if (options->report[0] != '\0' && page_write(results, options->report) != 0) {
        error = -1;
    }
    if (options->plot[0] != '\0' && placement_plot(results, options->plot) != 0) {
        error = -1;
    }
    json_decref(results);
    return error;
}

/* Measures all rows and writes the reports. Returns the exit status. */
static int measure(struct placement_options *options)
{
    struct placement_result result = {.options = options};
    bool whole = false;

    if (files_check(options) == 0 && traces_open(options, &result) == 0 &&
        cases_open(&result) == 0) {
        ending_defer();
        size_t done = placement_jobs_run(&result);
        whole = done > 0 && ending_signal() == 0 && reports_write(&result) == 0 &&
                done == result.n_cases * result.n_rows_each;
    }
    result_close(&result);
    return whole ? 0 : 1;
}

int placement_main(int argc, char **argv)
{
    struct placement_options options;
    int parsed = placement_options_parse(&options, argc, argv);
    int status = parsed > 0 ? 0 : 2;

    if (parsed == 0) {
        status = measure(&options);
    }
    placement_options_close(&options);
    ending_raise();
    return status;
}
