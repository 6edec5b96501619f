/* Calculates the monthly cost of a run, and models the load as two curves of hit rate by tier size.
 * Both curves come from a sample of the workload's requests. The curve of memory and SSD together
 * comes from the model that a node's advice uses (tiers/reuse.h). The hot tier's curve comes from
 * simulations of the policy with several capacities.
 *
 * The first half of the sample fills the tiers, and only the reads of the second half count. The
 * sample cannot fill a tier that is larger than the sampled data. Beyond that size, a curve is a
 * straight line to its end point.
 */
#include "tierbench/run/cost.h"

#include "tierbench/simulate/simulator.h"
#include "tierbench/tiers/room.h"
#include "tierbench/trace/builder.h"
#include "tiers/reuse.h"

#include <math.h>
#include <string.h>
#include <xxhash.h>

#define GB_BYTES        1e9
#define SAMPLES_MIN     100000
#define SAMPLES_MAX     1000000
#define SAMPLES_PER_KEY 20
#define CAPACITIES      12

static_assert(SAMPLES_MAX <= TRACE_MEMORY_REQUESTS, "A sample must lie in memory");

/* Bytes that the hot tier needs for each key besides the key and the value: the record's header and
 * metadata, its slot in the hash table, and the eviction policy's list node. */
#define MEMORY_OVERHEAD_BYTES (sizeof(struct tiers_record) + sizeof(struct tiers_record_tail) + 48)

static double memory_bytes_all(const struct source *source)
{
    return (double)source_value_bytes_all(source) +
           (double)source->keys * (double)(WORKLOAD_KEY_BYTES + MEMORY_OVERHEAD_BYTES);
}

void run_cost(const struct run_options *options, const struct source *source,
              const struct run_result *result, struct run_cost *ret_cost)
{
    const struct tiers_cost_tiers *prices = &options->prices_each;

    ret_cost->memory_bytes = memory_bytes_all(source);
    ret_cost->memory = ret_cost->memory_bytes / GB_BYTES * prices->memory;
    ret_cost->fixed_bytes = fmax((double)result->memory_bytes - (double)result->after.hot_bytes, 0);
    ret_cost->fixed = ret_cost->fixed_bytes / GB_BYTES * prices->memory;
    ret_cost->tiered = ((double)result->memory_bytes * prices->memory +
                        (double)result->after.warm_used_bytes * prices->ssd +
                        (double)result->after.cold_bytes * prices->hdd) /
                       GB_BYTES;
}

static uint64_t sample_length(const struct source *source)
{
    double wanted = fmax((double)source->keys * SAMPLES_PER_KEY,
                         source->from_trace ? 2 * (double)source->trace.n_requests : 0);

    return (uint64_t)fmin(fmax(wanted, SAMPLES_MIN), SAMPLES_MAX);
}

/* Turns the first requests of the source into a trace. Each request's size is the memory that its
 * key and value would take in the hot tier. */
static int sample_requests(struct source *source, uint64_t seed, struct trace *ret_trace)
{
    struct trace_builder *builder = trace_builder_new(&(struct trace_options){.numbered = true});
    struct source_cursor cursor;
    struct source_request request;
    uint64_t requests_max = source->requests_max;

    if (builder == NULL) {
        return TIERS_NO_MEMORY;
    }
    source_cursor_init(&cursor, seed);
    source->requests_max = sample_length(source);
    source_rewind(source);
    while (source_next(source, &cursor, &request)) {
        uint32_t bytes = source_value_bytes(source, request.key) + WORKLOAD_KEY_BYTES +
                         (uint32_t)MEMORY_OVERHEAD_BYTES;
        if (trace_builder_add(builder, request.key, bytes, request.op) != 0) {
            trace_builder_free(builder);
            return TIERS_NO_MEMORY;
        }
    }
    source->requests_max = requests_max;
    return trace_builder_finish(builder, ret_trace) == 0 ? 0 : TIERS_NO_MEMORY;
}

static double hit_rate_of_second_half(const struct trace *trace,
                                      const struct simulation_result *result)
{
    size_t parts = simulation_parts(trace, 0);
    uint64_t accesses = 0, misses = 0;

    for (size_t i = parts / 2; i < parts; i++) {
        accesses += result->parts[i].accesses;
        misses += result->parts[i].misses;
    }
    return accesses > 0 ? 1 - (double)misses / (double)accesses : 0;
}

/* Builds the hot tier's curve: simulates the eviction policy's hit rate with half of
 * `memory_bytes`, a quarter, and so on. With the name "auto", the engine switches between policies.
 * The simulation approximates that by policy_auto, which runs several policies side by side and
 * follows the best. */
static int hot_curve(const struct trace *trace, const char *policy, double memory_bytes,
                     struct tiers_cost_curve *curve)
{
    const struct policy_type *named = policy_find(policy);
    double capacity = 0;

    for (int i = 1; i < CAPACITIES && capacity < (double)trace->unique_bytes; i++) {
        capacity = fmin(ldexp(memory_bytes, i - CAPACITIES), (double)trace->unique_bytes);
        struct simulation simulation = {.trace = trace,
                                        .policy = named != NULL ? named : &policy_auto,
                                        .capacity = 1 + (uint64_t)capacity,
                                        .by_bytes = true,
                                        .counts_only_reads = true};
        struct simulation_result result;
        if (simulation_run(&simulation, &result) != 0) {
            return TIERS_NO_MEMORY;
        }
        curve->points[curve->n++] =
            (struct tiers_cost_point){capacity, hit_rate_of_second_half(trace, &result)};
    }
    curve->points[curve->n++] = (struct tiers_cost_point){memory_bytes, 1};
    return 0;
}

static enum tiers_reuse_access access_of(char op)
{
    return op == 'r' ? TIERS_REUSE_READ : op == 'w' ? TIERS_REUSE_WRITE : TIERS_REUSE_DELETE;
}

/* Builds the share of reads that a given number of bytes of values serves. */
static int value_curve(const struct trace *trace, uint64_t keys, struct tiers_cost_input *model)
{
    struct tiers_reuse *reuse = tiers_reuse_new();

    if (reuse == NULL) {
        return TIERS_NO_MEMORY;
    }
    for (uint64_t i = 0; i < trace->n_requests; i++) {
        uint32_t number = 0, size = 0; /* The sample is in memory, so trace_get() cannot fail */
        char op = 0;
        (void)trace_get(trace, TRACE_OPS, i, 1, &op);
        (void)trace_get(trace, TRACE_NUMBERS, i, 1, &number);
        (void)trace_get(trace, TRACE_SIZES, i, 1, &size);
        if (i == trace->n_requests / 2) {
            tiers_reuse_fade(reuse, 0);
        }
        tiers_reuse_add(reuse, XXH3_64bits(&number, sizeof(number)), size, access_of(op));
    }
    const struct tiers_reuse_tier tier = {.order = TIERS_REUSE_READS_PER_BYTE,
                                          .keys = (double)keys,
                                          .bytes = model->memory_bytes,
                                          .bytes_left_out =
                                              WORKLOAD_KEY_BYTES + MEMORY_OVERHEAD_BYTES,
                                          .tier_bytes = model->data_bytes};
    const int error = tiers_reuse_curve(reuse, &tier, &model->value_curve);
    tiers_reuse_free(reuse);
    return error;
}

int run_cost_model(const struct run_options *options, struct source *source, const char *policy,
                   struct tiers_cost_input *ret_model)
{
    struct trace trace = {0};
    struct tiers_cost_input model = {.hot_bytes_min = 1 << 20,
                                     .memory_bytes = memory_bytes_all(source),
                                     .data_bytes = (double)source_value_bytes_all(source),
                                     .index_bytes = (double)source->keys * ROOM_INDEX_BYTES};
    int error = sample_requests(source, options->source.seed, &trace);

    if (error != 0) {
        goto done;
    }
    error = hot_curve(&trace, policy, model.memory_bytes, &model.hot_curve);
    if (error != 0) {
        goto done;
    }
    error = value_curve(&trace, source->keys, &model);
    if (error != 0) {
        goto done;
    }
    *ret_model = model;

done:
    trace_close(&trace);
    return error;
}
