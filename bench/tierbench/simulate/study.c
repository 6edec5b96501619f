/* Simulates each policy at each capacity, in one or more rounds. The first round fixes the
 * capacities. A later round generates its own trace, or replays the file with other key hashes. The
 * caller's thread starts the workers. */
#include "tierbench/simulate/study.h"

#include "tierbench/base/ending_signals.h"
#include "tierbench/base/text.h"
#include "tierbench/simulate/bound.h"
#include "tierbench/simulate/jobs.h"
#include "tierbench/trace/builder.h"
#include "tierbench/trace/generate.h"

#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define ERROR_BYTES 1024

static int open_trace(const struct simulate_options *options, size_t round, struct trace *ret_trace)
{
    char error_text[ERROR_BYTES];
    struct trace_options wanted = {.reader = options->reader};

    if (options->ignores_given) {
        wanted.sizing = (options->ignores & SIMULATE_RESIZES) != 0 ? TRACE_SIZING_BY_KEY
                                                                   : TRACE_SIZING_BY_REQUEST;
    }
    int error;
    if (options->trace != NULL) {
        error = trace_load(options->trace, &wanted, ret_trace, error_text, sizeof(error_text));
    } else {
        error = trace_generate(options->generate, round, &wanted, ret_trace, error_text,
                               sizeof(error_text));
    }
    if (error != 0) {
        fprintf(stderr, "tierbench: %s\n", error_text);
        return -1;
    }
    if (ret_trace->n_accesses == 0) {
        fprintf(stderr, "tierbench: %s: the trace has no reads or writes\n", options->trace);
        return -1;
    }
    return 0;
}

static void add_capacity(struct study *study, const struct simulate_capacity *asked)
{
    const struct trace *trace = &study->trace;
    uint64_t all = study->options->by_bytes ? trace->unique_bytes : trace->n_keys;
    double sample = trace->traits.sample_share;
    struct study_capacity capacity = {.whole = asked->absolute, .simulated = asked->absolute};

    if (asked->share > 0) {
        capacity.simulated = (uint64_t)llround(asked->share * (double)all);
        capacity.whole = (uint64_t)llround((double)capacity.simulated / sample);
    } else if (sample < 1) {
        capacity.simulated = (uint64_t)llround((double)asked->absolute * sample);
    }
    if (capacity.simulated == 0 && asked->share > 0) {
        fprintf(stderr, "tierbench: skipped capacity %g%%: it is less than one of the trace's %s\n",
                asked->share * 100,
                text_count(all, study->options->by_bytes ? "byte" : "key").text);
        return;
    }
    if (capacity.simulated == 0) {
        fprintf(stderr,
                "tierbench: skipped capacity %" PRIu64
                ": too small for a sample of %g%% of the keys\n",
                asked->absolute, sample * 100);
        return;
    }
    capacity.share = all > 0 ? (double)capacity.simulated / (double)all : 0;
    study->capacities[study->n_capacities++] = capacity;
}

static int choose_capacities(struct study *study)
{
    const struct simulate_options *options = study->options;
    bool sizeless = options->by_bytes && study->trace.unique_bytes == 0;

    if (sizeless) {
        fprintf(stderr, "tierbench: all sizes in the trace are 0; use --by objects\n");
    }
    for (size_t i = 0; i < options->n_capacities; i++) {
        if (!sizeless || options->capacities[i].share == 0) {
            add_capacity(study, &options->capacities[i]);
        }
    }
    if (study->n_capacities == 0 && sizeless) {
        return -1;
    }
    if (study->n_capacities == 0 && !options->capacities_given) {
        add_capacity(study, &(struct simulate_capacity){.absolute = 0, .share = 1});
    }
    if (study->n_capacities == 0) {
        fprintf(stderr, "tierbench: no capacity is left to simulate; give larger --capacities\n");
        return -1;
    }
    return 0;
}

static int choose_warmup(struct study *study)
{
    uint64_t all = study->trace.n_requests;

    study->warmup =
        study->options->warmup_requests + (uint64_t)(study->options->warmup_share * (double)all);
    if (study->warmup >= all) {
        fprintf(stderr, "tierbench: --warmup takes the whole trace of %s\n",
                text_count(all, "request").text);
        return -1;
    }
    study->n_parts = simulation_parts(&study->trace, study->warmup);
    return 0;
}

static double ratio_of(uint64_t part, uint64_t all)
{
    return all > 0 ? (double)part / (double)all : 0;
}

static void add_result(struct study_cell *cell, size_t round,
                       const struct simulation_result *result)
{
    cell->miss_ratios[STUDY_BY_OBJECTS][round] = ratio_of(result->misses, result->accesses);
    cell->miss_ratios[STUDY_BY_BYTES][round] = ratio_of(result->missed_bytes, result->bytes);
    cell->sum.accesses += result->accesses;
    cell->sum.misses += result->misses;
    cell->sum.bytes += result->bytes;
    cell->sum.missed_bytes += result->missed_bytes;
    cell->sum.refused += result->refused;
    cell->sum.expired += result->expired;
    for (size_t i = 0; i < SIMULATION_PARTS_MAX; i++) {
        cell->sum.parts[i].accesses += result->parts[i].accesses;
        cell->sum.parts[i].misses += result->parts[i].misses;
    }
}

static int tell_error(const struct study *study, int error)
{
    char text[ERROR_BYTES];

    trace_explain(error, study->name, text, sizeof(text));
    fprintf(stderr, "tierbench: %s%s\n", text,
            error == -ENOMEM ? "; use fewer --threads or smaller --capacities" : "");
    return -1;
}

/* Adds one round's lower bound of misses at each capacity. With a trace file, the
 * rounds differ only in the key hashes, which the bound ignores. So later rounds reuse the
 * first result. */
static int add_bounds(struct study *study, size_t round, const struct trace *trace,
                      uint64_t accesses)
{
    uint64_t misses[SIMULATE_CAPACITIES_MAX];
    bool known = round > 0 && study->options->trace != NULL;

    if (!known) {
        int error = bound_find(study, trace, misses);
        if (error != 0) {
            return error;
        }
    }
    for (size_t c = 0; c < study->n_capacities; c++) {
        struct study_cell *bound = &study->bounds[c];
        struct simulation_result result = {.accesses = accesses,
                                           .misses = known ? bound->sum.misses / round : misses[c]};
        add_result(bound, round, &result);
    }
    return 0;
}

/* Whether to compute the lower bound. CSV has the bound only on request, but an HTML report
 * always needs it. */
static bool has_bounds(const struct study *study)
{
    const struct simulate_options *options = study->options;

    return study->trace.n_requests <= bound_requests_max(study) &&
           (options->format != SIMULATE_CSV || options->belady_named || options->report != NULL);
}

/* Runs all simulations of one round, and adds their results to the study. Returns 0, -ECANCELED
 * after a signal, or -1 after a message. */
static int simulate_round(struct study *study, size_t round, const struct trace *trace)
{
    const struct simulate_options *options = study->options;
    size_t n = study->n_capacities * options->n_policies;
    struct simulate_job *jobs = calloc(n, sizeof(*jobs));

    if (jobs == NULL) {
        return tell_error(study, -ENOMEM);
    }
    study->seeds[round] = options->trace != NULL ? round : trace->seed;
    for (size_t i = 0; i < n; i++) {
        jobs[i].simulation = (struct simulation){
            .trace = trace,
            .policy = options->policies[i % options->n_policies].type,
            .capacity = study->capacities[i / options->n_policies].simulated,
            .by_bytes = options->by_bytes,
            .warmup_requests = study->warmup,
            .ignores_deletes = (study->ignores & SIMULATE_DELETES) != 0,
            .ignores_ttls = (study->ignores & SIMULATE_TTL) != 0,
            .hash_seed = options->trace != NULL ? round : 0,
            .cancelled = ending_signal,
        };
    }
    int error = simulate_jobs_run(jobs, n, options->threads);
    if (error == 0 && study->bounds != NULL) {
        error = add_bounds(study, round, trace, jobs[0].result.accesses);
    }
    for (size_t i = 0; i < n && error == 0; i++) {
        add_result(&study->cells[i], round, &jobs[i].result);
    }
    free(jobs);
    if (error == 0 && study->cells[0].sum.accesses == 0) {
        fprintf(stderr, "tierbench: --warmup takes all reads and writes of the trace\n");
        return -1;
    }
    if (error != 0 && error != -ECANCELED) {
        return tell_error(study, error);
    }
    return error;
}

static int run_round(struct study *study, size_t round)
{
    if (round == 0 || study->options->trace != NULL) {
        return simulate_round(study, round, &study->trace);
    }
    struct trace trace = {0};
    int error = open_trace(study->options, round, &trace);

    if (error == 0) {
        error = simulate_round(study, round, &trace);
    }
    trace_close(&trace);
    return error;
}

int study_run(struct study *study, struct simulate_options *options)
{
    *study = (struct study){.options = options,
                            .name = options->trace != NULL ? options->trace : options->generate,
                            .unit = options->by_bytes ? "bytes" : "objects",
                            .ignores = options->ignores};
    if (open_trace(options, 0, &study->trace) != 0) {
        return -1;
    }
    if (!options->ignores_given && study->trace.traits.plain) {
        study->ignores = SIMULATE_DELETES | SIMULATE_RESIZES;
    }
    if (options->trace != NULL && study->trace.unique_bytes > study->trace.n_keys) {
        simulate_options_add_sized(options);
    }
    if (choose_capacities(study) != 0 || choose_warmup(study) != 0) {
        return -1;
    }
    size_t n_cells = study->n_capacities * options->n_policies;
    study->cells = calloc(n_cells + study->n_capacities, sizeof(*study->cells));
    if (study->cells == NULL) {
        return tell_error(study, -ENOMEM);
    }
    study->bounds = has_bounds(study) ? &study->cells[n_cells] : NULL;
    int error = 0;
    while (study->rounds < options->rounds && error == 0 && ending_signal() == 0) {
        error = run_round(study, study->rounds);
        if (error == 0 && ++study->rounds == 1) {
            ending_defer();
        }
    }
    return error == -ECANCELED ? 0 : error;
}

void study_close(struct study *study)
{
    trace_close(&study->trace);
    free(study->cells);
}

const struct study_cell *study_cell(const struct study *study, size_t capacity, size_t policy)
{
    return &study->cells[capacity * study->options->n_policies + policy];
}

struct interval study_miss_ratio(const struct study *study, const struct study_cell *cell,
                                 enum study_ratio ratio)
{
    struct interval interval = statistics_interval(cell->miss_ratios[ratio], study->rounds);

    return (struct interval){interval.mean, fmax(interval.low, 0), fmin(interval.high, 1)};
}

uint64_t study_mean(const struct study *study, uint64_t sum)
{
    return (sum + study->rounds / 2) / study->rounds;
}
