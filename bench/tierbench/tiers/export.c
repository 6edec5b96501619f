/* Converts the results of `tierbench tiers` to JSON and CSV.
 *
 * Latency is modelled as in tiers/cost.h: each read takes the time of the device that answers it,
 * and does not wait for other work.
 *
 * result.h defines the terms.
 */
#include "tierbench/tiers/export.h"

#include "tierbench/base/results.h"
#include "tierbench/base/text.h"
#include "tierbench/tiers/best.h"
#include "tierbench/tiers/league.h"
#include "tierbench/tiers/store_shape.h"

#include <inttypes.h>
#include <math.h>
#include <string.h>

#define LOAD_BYTES 1024
#define GB_BYTES   1e9
/* A row's score says where its share of cold reads lies between that of LRU (score 0) and that of
 * Belady's optimal algorithm (score 1). If these two shares differ by less than GAP_MIN, no score
 * is given, because it would be mostly noise. */
#define GAP_MIN 0.001

static uint64_t reads_of(const struct placement_figures *figures)
{
    return figures->hot_reads + figures->warm_reads + figures->cold_reads;
}

static double share_of(const struct placement_figures *figures, uint64_t reads)
{
    return reads > 0 ? (double)reads / (double)reads_of(figures) : 0;
}

static double cold_share_of(const struct placement_row *row)
{
    return row->state == PLACEMENT_DONE ? share_of(&row->figures, row->figures.cold_reads) : NAN;
}

/* Whether the row has fewer cold reads than the theoretical minimum for its tier sizes (Belady's
 * algorithm). This is possible because the engine can hold more than these sizes. For example, a
 * cold value that is queued for its move to the SSD already serves reads. */
static bool beats_bound(const struct placement_result *result, const struct placement_case *of,
                        const struct placement_row *row)
{
    return cold_share_of(row) < cold_share_of(&of->rows[result->n_rows_each - 1]);
}

static double gap_closed(const struct placement_result *result, const struct placement_case *of,
                         const struct placement_row *row)
{
    double lru = cold_share_of(&of->rows[result->n_rows_each - 2]);
    double gap = lru - cold_share_of(&of->rows[result->n_rows_each - 1]);

    return gap >= GAP_MIN && !beats_bound(result, of, row) ? (lru - cold_share_of(row)) / gap : NAN;
}

static double read_mean_us(const struct placement_figures *figures,
                           const struct tiers_cost_tiers *us)
{
    if (reads_of(figures) == 0) {
        return NAN;
    }
    return share_of(figures, figures->hot_reads) * us->memory +
           share_of(figures, figures->warm_reads) * us->ssd +
           share_of(figures, figures->cold_reads) * us->hdd;
}

static double read_p99_us(const struct placement_figures *figures,
                          const struct tiers_cost_tiers *us)
{
    uint64_t slower = reads_of(figures) / 100;

    if (figures->cold_reads > slower) {
        return us->hdd;
    }
    if (figures->cold_reads + figures->warm_reads > slower) {
        return us->ssd;
    }
    return reads_of(figures) > 0 ? us->memory : NAN;
}

static int set_count(json_t *object, const char *name, uint64_t count)
{
    return json_object_set_new(object, name, json_integer((json_int_t)count));
}

static int set_engine_members(json_t *object, const struct placement_options *options,
                              const struct placement_row *row)
{
    const struct placement_figures *figures = &row->figures;
    const struct tiers_cost_tiers *prices = &options->prices_each;
    double cost = ((double)figures->hot_used_bytes * prices->memory +
                   (double)figures->warm_used_bytes * prices->ssd +
                   (double)figures->cold_used_bytes * prices->hdd) /
                  GB_BYTES;
    double busy = figures->duration_ms > 0 ? (double)figures->seeks * options->latencies_us.hdd /
                                                 ((double)figures->duration_ms * 1000)
                                           : NAN;
    int error =
        json_object_update_new(object, json_pack("{so so sf}", "policy", results_text(row->policy),
                                                 "hdd_busy", results_number(busy), "cost", cost));

#define X(name) error |= set_count(object, #name, figures->name);
    X(hot_used_bytes)
    X(warm_used_bytes)
    X(cold_used_bytes)
    PLACEMENT_COUNTERS(X)
#undef X
    for (size_t i = 0; i < PLACEMENT_CAUSES_N; i++) {
        error |= set_count(object, placement_causes[i].member, figures->warm_pages[i]);
    }
    double reads = (double)reads_of(figures);
    error |= json_object_set_new(
        object, "warm_written_bytes_per_read",
        results_number(reads > 0 ? (double)figures->warm_written_bytes / reads : NAN));
    return error;
}

static json_t *row_json(const struct placement_result *result, const struct placement_case *of,
                        const struct placement_row *row)
{
    const struct placement_figures *figures = &row->figures;
    const struct tiers_cost_tiers *us = &result->options->latencies_us;
    json_t *object = json_pack(
        "{sI so so sI sI so so sI sf sf sf sI so so so}", "case", (json_int_t)(of - result->cases),
        "trace", results_text(of->trace->name), "trace_title", results_text(of->trace->title),
        "hot_bytes", (json_int_t)of->hot_bytes, "warm_bytes", (json_int_t)of->warm_bytes, "name",
        results_text(row->name), "placement", results_text(row->placement), "reads",
        (json_int_t)reads_of(figures), "hot_share", share_of(figures, figures->hot_reads),
        "warm_share", share_of(figures, figures->warm_reads), "cold_share", cold_share_of(row),
        "warm_values", (json_int_t)figures->warm_values, "gap_closed",
        results_number(gap_closed(result, of, row)), "read_mean_us",
        results_number(read_mean_us(figures, us)), "read_p99_us",
        results_number(read_p99_us(figures, us)));

    if (row->kind == PLACEMENT_CLASSICAL) {
        return results_unless(json_object_set_new(object, "policy", results_text(row->policy)),
                              object);
    }
    if (row->kind == PLACEMENT_ENGINE) {
        return results_unless(set_engine_members(object, result->options, row), object);
    }
    return object;
}

static json_t *case_json(const struct placement_case *of)
{
    const struct placement_trace *trace = of->trace;
    char load[LOAD_BYTES];

    source_describe(&trace->source, &trace->options, load, sizeof(load));
    return json_pack("{so so so sI sI sI sf sI sI}", "trace", results_text(trace->name),
                     "trace_title", results_text(trace->title), "load", results_text(load), "keys",
                     (json_int_t)trace->source.keys, "unread_keys", (json_int_t)trace->unread_keys,
                     "requests", (json_int_t)trace->source.requests_max, "rate", trace->rate,
                     "hot_bytes", (json_int_t)of->hot_bytes, "warm_bytes",
                     (json_int_t)of->warm_bytes);
}

static json_t *devices_json(const struct tiers_cost_tiers *each)
{
    return json_pack("{sf sf sf}", "memory", each->memory, "ssd", each->ssd, "hdd", each->hdd);
}

static json_t *notes_json(const struct placement_result *result)
{
    const struct tiers_cost_tiers *us = &result->options->latencies_us;
    const struct tiers_cost_tiers *prices = &result->options->prices_each;
    json_t *notes = json_array();

    results_say(notes,
                "The gap is that between the cold reads of lru and belady. belady has memory and "
                "SSD as one cache. With mixed sizes it is a lower bound that may be out of reach. "
                "In the model a read "
                "takes %g us from memory, %g us from the SSD and %g us from the hard disk, without "
                "waiting for other work. The cost is that of the used space for a month, at %g, %g "
                "and %g for a GB.",
                us->memory, us->ssd, us->hdd, prices->memory, prices->ssd, prices->hdd);
    for (size_t i = 0; i < result->n_traces; i++) {
        const struct source *source = &result->traces[i].source;
        shape_tell(&result->traces[i], notes);
        if (source->requests_max > source->trace.n_requests) {
            results_say(notes,
                        "%s has fewer requests than --requests asks for, so it was repeated.",
                        result->traces[i].name);
        } else if (source->trace.is_cut) {
            results_say(notes, "Only the first %" PRIu64 " requests of %s were played.",
                        source->requests_max, result->traces[i].name);
        }
    }
    for (size_t i = 0; i < result->n_cases * result->n_rows_each; i++) {
        const struct placement_case *of = &result->cases[i / result->n_rows_each];
        if (beats_bound(result, of, &result->rows[i])) {
            results_say(notes,
                        "On %s, %s held more values than the sizes allow for. So belady is no "
                        "bound for that row, and it has no gap.",
                        of->trace->name, result->rows[i].name);
        }
    }
    return notes;
}

/* Whether a row has one of the engine's eviction policies on the SSD. GDSF and LHD do not count. */
static bool has_classical(const struct placement_options *options)
{
    for (size_t i = 0; i < options->n_classicals; i++) {
        if (policy_find(options->classicals[i]->name) != NULL) {
            return true;
        }
    }
    return false;
}

/* Builds the JSON results. The fields of the first case are repeated at the top level. */
json_t *placement_json(const struct placement_result *result)
{
    const struct placement_options *options = result->options;
    const struct placement_trace *last = &result->traces[result->n_traces - 1];
    json_t *cases = json_array(), *rows = json_array();
    json_t *results = json_pack(
        "{so}", "about",
        results_about_rounds("tiers", last->options.trace == NULL, last->source.trace.seed, 1));
    int error = json_object_update_new(results, case_json(result->cases));

    for (size_t i = 0; i < result->n_cases; i++) {
        const struct placement_case *of = &result->cases[i];
        error |= json_array_append_new(cases, case_json(of));
        for (const struct placement_row *row = of->rows; row < of->rows + result->n_rows_each;
             row++) {
            if (row->state == PLACEMENT_DONE) {
                error |= json_array_append_new(rows, row_json(result, of, row));
            }
        }
    }
    error |= json_object_update_new(
        results, json_pack("{so so so so so}", "latencies_us", devices_json(&options->latencies_us),
                           "prices", devices_json(&options->prices_each), "cases", cases, "rows",
                           rows, "notes", notes_json(result)));
    if (error != 0 || placement_league_add(results) != 0 ||
        placement_best_add(result, results) != 0) {
        json_decref(results);
        return NULL;
    }
    if (options->has_all_rules && !has_classical(options)) {
        results_say(json_object_get(results, "findings"),
                    "Classical eviction policies were left out, and may do better. To compare them "
                    "too, give "
                    "--placement all,s3fifo,arc,wtinylfu,lirs.");
    }
    return results;
}

/* Writes one CSV field. A missing or null value gives an empty field. */
static void write_field(const json_t *value, FILE *out)
{
    const char *text = json_string_value(value);

    if (json_is_integer(value)) {
        fprintf(out, "%" JSON_INTEGER_FORMAT, json_integer_value(value));
    } else if (json_is_real(value)) {
        fprintf(out, "%.9g", json_real_value(value));
    } else if (text != NULL) {
        text_write_csv(out, text);
    }
}

/* Writes the rows as CSV. The first row with the most JSON fields determines the columns. */
int placement_csv(const void *results, FILE *out)
{
    const json_t *rows = json_object_get(results, "rows");
    json_t *first = json_array_get(rows, 0);

    for (size_t i = 1; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);
        first = json_object_size(row) > json_object_size(first) ? row : first;
    }
    for (size_t line = 0; line <= json_array_size(rows); line++) {
        for (void *column = json_object_iter(first); column != NULL;) {
            const char *name = json_object_iter_key(column);
            column = json_object_iter_next(first, column);
            if (strcmp(name, "trace_title") == 0) {
                /* Only charts need this column. It is never the last, so no newline is lost. */
                continue;
            }
            if (line == 0) {
                fputs(name, out);
            } else {
                write_field(json_object_get(json_array_get(rows, line - 1), name), out);
            }
            fputc(column != NULL ? ',' : '\n', out);
        }
    }
    return 0;
}
