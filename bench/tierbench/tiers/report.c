/* See report.h. */
#include "tierbench/tiers/report.h"

#include "tierbench/base/results.h"
#include "tierbench/base/text.h"

#include <inttypes.h>

#define MIB        1048576.0
#define LOAD_BYTES 1024

static uint64_t reads_of(const struct placement_row *row)
{
    return row->hot_reads + row->warm_reads + row->cold_reads;
}

static double share(uint64_t part, uint64_t whole)
{
    return whole > 0 ? (double)part / (double)whole : 0;
}

static void row_print(const struct placement_row *row, uint64_t keys, FILE *out)
{
    uint64_t reads = reads_of(row);

    fprintf(out, "%-10s %6.2f %6.2f %6.2f %8.1f", row->placement,
            100 * share(row->hot_reads, reads), 100 * share(row->warm_reads, reads),
            100 * share(row->cold_reads, reads), 100 * share(row->warm_values, keys));
    if (row->engine) {
        fprintf(out, " %9" PRIu64 " %9.1f %9.1f %9.1f %9.1f", row->seeks,
                (double)row->promoted_bytes / MIB, (double)row->demoted_bytes / MIB,
                (double)row->warm_written_bytes / MIB, (double)row->cold_written_bytes / MIB);
    }
    fputc('\n', out);
}

int placement_table(const void *context, FILE *out)
{
    const struct placement_result *result = context;
    const struct placement_options *options = result->options;
    char load[LOAD_BYTES];

    source_describe(result->source, &options->source, load, sizeof(load));
    text_make_printable(load);
    fprintf(out, "%s\nhot %.1f MiB, warm %.1f MiB; ", load, (double)options->hot_bytes / MIB,
            (double)options->warm_bytes / MIB);
    if (options->rate > 0) {
        fprintf(out, "%g requests a second", options->rate);
    } else {
        fputs("the trace's times", out);
    }
    fputs(
        "; the second half counts\n\n"
        "               % of the reads   % values                  MiB moved         MiB written\n"
        "placement     hot   warm   cold   on SSD     seeks        up      down       SSD       "
        "HDD\n",
        out);
    for (size_t i = 0; i < result->n_rows; i++) {
        row_print(&result->rows[i], result->source->keys, out);
    }
    return ferror(out) ? -1 : 0;
}

static json_t *row_json(const struct placement_row *row)
{
    uint64_t reads = reads_of(row);
    json_t *object = json_pack(
        "{ss sI sf sf sf sI}", "placement", row->placement, "reads", (json_int_t)reads, "hot_share",
        share(row->hot_reads, reads), "warm_share", share(row->warm_reads, reads), "cold_share",
        share(row->cold_reads, reads), "warm_values", (json_int_t)row->warm_values);
    int error = 0;

#define MEMBER(name)                                                                               \
    error |= json_object_set_new(object, #name, json_integer((json_int_t)row->name))
    if (row->engine) {
        MEMBER(seeks);
        MEMBER(promoted_bytes);
        MEMBER(demoted_bytes);
        MEMBER(warm_written_bytes);
        MEMBER(cold_written_bytes);
    }
#undef MEMBER
    return results_unless(error, object);
}

json_t *placement_json(const struct placement_result *result)
{
    const struct placement_options *options = result->options;
    const struct source *source = result->source;
    json_t *rows = json_array();
    char load[LOAD_BYTES];
    int error = 0;

    for (size_t i = 0; i < result->n_rows; i++) {
        error |= json_array_append_new(rows, row_json(&result->rows[i]));
    }
    source_describe(source, &options->source, load, sizeof(load));
    return json_pack(
        "{so so sI sI sf sI sI so}", "about",
        results_about_rounds("tiers", options->source.trace == NULL, source->trace.seed, 1), "load",
        results_text(load), "keys", (json_int_t)source->keys, "requests",
        (json_int_t)source->requests_max, "rate", options->rate, "hot_bytes",
        (json_int_t)options->hot_bytes, "warm_bytes", (json_int_t)options->warm_bytes, "rows",
        results_unless(error, rows));
}
