/* Writes the results of `tierbench simulate` as CSV or JSON. Ratios in CSV have 6 digits, as in
 * published papers. Single-threaded. */
#include "tierbench/simulate/export.h"

#include "tierbench/base/results.h"
#include "tierbench/base/text.h"
#include "tierbench/simulate/findings.h"

#include <inttypes.h>

#define US_PER_SECOND 1e6

static void write_row(const struct study *study, size_t c, size_t p, FILE *out)
{
    const struct study_cell *cell = study_cell(study, c, p);
    struct interval objects = study_miss_ratio(study, cell, STUDY_BY_OBJECTS);
    struct interval bytes = study_miss_ratio(study, cell, STUDY_BY_BYTES);

    text_write_csv(out, study->options->policies[p].name);
    fprintf(out, ",%s,%" PRIu64 ",%.6f,%" PRIu64 ",%" PRIu64 ",%.6f,%" PRIu64 ",%" PRIu64 ",%.6f",
            study->unit, study->capacities[c].whole, study->capacities[c].share,
            study_mean(study, cell->sum.accesses), study_mean(study, cell->sum.misses),
            objects.mean, study_mean(study, cell->sum.bytes),
            study_mean(study, cell->sum.missed_bytes), bytes.mean);
    if (study->rounds > 1) {
        fprintf(out, ",%.6f,%.6f,%.6f,%.6f", objects.low, objects.high, bytes.low, bytes.high);
    }
    fputc('\n', out);
}

/* Writes the CSV row of Belady's lower bound at capacity `c`. The bound counts no bytes, so the
 * byte columns are empty. */
static void write_bound(const struct study *study, size_t c, FILE *out)
{
    const struct study_cell *bound = &study->bounds[c];
    struct interval ratio = study_miss_ratio(study, bound, STUDY_BY_OBJECTS);

    fprintf(out, SIMULATE_BELADY ",%s,%" PRIu64 ",%.6f,%" PRIu64 ",%" PRIu64 ",%.6f,,,",
            study->unit, study->capacities[c].whole, study->capacities[c].share,
            study_mean(study, bound->sum.accesses), study_mean(study, bound->sum.misses),
            ratio.mean);
    if (study->rounds > 1) {
        fprintf(out, ",%.6f,%.6f,,", ratio.low, ratio.high);
    }
    fputc('\n', out);
}

int simulate_csv(const void *context, FILE *out)
{
    const struct study *study = context;

    fputs("policy,unit,capacity,share,accesses,misses,miss_ratio,bytes,missed_bytes,"
          "byte_miss_ratio",
          out);
    if (study->rounds > 1) {
        fputs(",miss_ratio_low,miss_ratio_high,byte_miss_ratio_low,byte_miss_ratio_high", out);
    }
    fputc('\n', out);
    for (size_t p = 0; p < study->options->n_policies; p++) {
        for (size_t c = 0; c < study->n_capacities; c++) {
            write_row(study, c, p, out);
        }
    }
    bool bounded = study->bounds != NULL && study->options->belady_named;
    for (size_t c = 0; bounded && c < study->n_capacities; c++) {
        write_bound(study, c, out);
    }
    return 0;
}

/* Appends `value`. If that fails, frees the array and returns NULL. `array` may be NULL. */
static json_t *append(json_t *array, json_t *value)
{
    if (json_array_append_new(array, value) != 0) {
        json_decref(array);
        return NULL;
    }
    return array;
}

static json_t *json_of_parts(const struct study *study, const struct study_cell *cell)
{
    json_t *ratios = json_array();

    for (size_t i = 0; i < study->n_parts; i++) {
        const struct simulation_part *part = &cell->sum.parts[i];
        ratios = append(ratios, part->accesses > 0
                                    ? json_real((double)part->misses / (double)part->accesses)
                                    : json_null());
    }
    return ratios;
}

static json_t *json_of_cell(const struct study *study, size_t c, size_t p)
{
    const struct study_cell *cell = study_cell(study, c, p);
    size_t rounds = study->rounds;

    /* clang-format off */
    return json_pack("{s:s, s:I, s:f, s:I, s:I, s:f, s:I, s:I, s:f, s:I, s:{s:o, s:o}, s:o}",
        "policy", study->options->policies[p].name,
        "capacity", (json_int_t)study->capacities[c].whole,
        "share", study->capacities[c].share,
        "accesses", (json_int_t)study_mean(study, cell->sum.accesses),
        "misses", (json_int_t)study_mean(study, cell->sum.misses),
        "miss_ratio", study_miss_ratio(study, cell, STUDY_BY_OBJECTS).mean,
        "bytes", (json_int_t)study_mean(study, cell->sum.bytes),
        "missed_bytes", (json_int_t)study_mean(study, cell->sum.missed_bytes),
        "byte_miss_ratio", study_miss_ratio(study, cell, STUDY_BY_BYTES).mean,
        "expired", (json_int_t)study_mean(study, cell->sum.expired),
        "intervals",
            "miss_ratio", results_share_interval(cell->miss_ratios[STUDY_BY_OBJECTS], rounds),
            "byte_miss_ratio", results_share_interval(cell->miss_ratios[STUDY_BY_BYTES], rounds),
        "miss_ratio_by_part", json_of_parts(study, cell));
    /* clang-format on */
}

static json_t *json_of_cells(const struct study *study)
{
    json_t *cells = json_array();

    for (size_t p = 0; p < study->options->n_policies; p++) {
        for (size_t c = 0; c < study->n_capacities; c++) {
            cells = append(cells, json_of_cell(study, c, p));
        }
    }
    return cells;
}

/* Returns Belady's lower bound for each capacity. The bounds are kept out of "results", where
 * programs look for the best policy. */
static json_t *json_of_bounds(const struct study *study)
{
    json_t *bounds = json_array();

    for (size_t c = 0; study->bounds != NULL && c < study->n_capacities; c++) {
        const struct study_cell *bound = &study->bounds[c];
        /* clang-format off */
        bounds = append(bounds, json_pack("{s:I, s:f, s:I, s:I, s:f, s:{s:o}}",
            "capacity", (json_int_t)study->capacities[c].whole,
            "share", study->capacities[c].share,
            "accesses", (json_int_t)study_mean(study, bound->sum.accesses),
            "misses", (json_int_t)study_mean(study, bound->sum.misses),
            "miss_ratio", study_miss_ratio(study, bound, STUDY_BY_OBJECTS).mean,
            "intervals", "miss_ratio",
                results_share_interval(bound->miss_ratios[STUDY_BY_OBJECTS], study->rounds)));
        /* clang-format on */
    }
    return bounds;
}

/* Miss ratios are also reported for equal, consecutive parts of the trace. Returns whether the
 * timestamps are fine enough to give each part a different end time. */
static bool parts_are_timed(const struct study *study)
{
    const struct trace *trace = &study->trace;
    uint64_t before_us = 0;

    for (size_t i = 0; i < study->n_parts; i++) {
        uint64_t end_us =
            trace_time_near_us(trace, simulation_part_end(trace, study->warmup, i) - 1);
        if (end_us <= before_us) {
            return false;
        }
        before_us = end_us;
    }
    return true;
}

static json_t *json_of_part_ends(const struct study *study, bool timed)
{
    const struct trace *trace = &study->trace;
    json_t *ends = json_array();

    for (size_t i = 0; i < study->n_parts; i++) {
        uint64_t end = simulation_part_end(trace, study->warmup, i);
        ends = append(ends,
                      timed ? json_real((double)trace_time_near_us(trace, end - 1) / US_PER_SECOND)
                            : json_integer((json_int_t)end));
    }
    return ends;
}

static const char *ignored_text(const struct study *study)
{
    static const char *const texts[] = {
        "none", "deletes",     "resizes",     "deletes,resizes",
        "ttl",  "deletes,ttl", "resizes,ttl", "deletes,resizes,ttl"};

    return texts[study->ignores];
}

json_t *simulate_json(const struct study *study)
{
    const struct simulate_options *options = study->options;
    const struct trace *trace = &study->trace;
    bool timed = parts_are_timed(study), seeded = options->trace == NULL || study->rounds > 1;
    json_t *findings = simulate_findings(study), *warnings = simulate_warnings(study);

    /* An error is ignored: if memory has run out, json_pack() below fails too. */
    (void)json_array_extend(findings, warnings);
    json_decref(warnings);
    /* clang-format off */
    return json_pack("{s:o, s:s, s:I, s:I, s:I, s:o, s:s, s:I, s:I, s:I, s:I, s:o, s:f, s:o, s:s,"
                     " s:I, s:s, s:o, s:o, s:o, s:o}",
        "trace", results_text(study->name),
        "unit", study->unit,
        "accesses", (json_int_t)trace->n_accesses,
        "keys", (json_int_t)trace->n_keys,
        "unique_bytes", (json_int_t)trace->unique_bytes,
        "results", json_of_cells(study),
        "trace_format", trace->traits.format,
        "requests", (json_int_t)trace->n_requests,
        "reads", (json_int_t)(trace->n_accesses - trace->n_writes),
        "writes", (json_int_t)trace->n_writes,
        "deletes", (json_int_t)(trace->n_requests - trace->n_accesses),
        "seconds", trace->traits.times ? json_real((double)trace->duration_us / US_PER_SECOND)
                                       : json_null(),
        "sample_share", trace->traits.sample_share,
        "parts", json_of_part_ends(study, timed),
        "parts_unit", timed ? "seconds" : "requests",
        "warmup_requests", (json_int_t)study->warmup,
        "ignored", ignored_text(study),
        SIMULATE_BELADY, json_of_bounds(study),
        "findings", findings,
        "notes", simulate_notes(study),
        "about", results_about("simulate", study->seeds, seeded ? study->rounds : 0));
    /* clang-format on */
}
