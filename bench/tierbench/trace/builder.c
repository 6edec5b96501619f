/* Builds a trace: a sequence of requests, stored as one array ("column") for each field. Requests
 * are collected in a block. Each full block is appended to the columns, and its distinct keys are
 * counted (census.h). A second pass follows only if requests still need their key's serial number
 * or value size, which are known after the counting. After a failure the builder can only be freed.
 */
#include "tierbench/trace/builder.h"

#include "tierbench/trace/census.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

#define READ_RECORDS 512 /* Records per read; few enough to fit into the L1 cache */
/* A request is late if its timestamp is below the highest so far. If RESET_REQUESTS consecutive
 * requests are at least RESET_LATE_US late, the trace's clock is assumed to have been set back.
 * Other late requests only count as out of order. */
#define RESET_REQUESTS    100
#define RESET_LATE_US     2000000
#define DURATION_US_MAX   (UINT64_C(1) << 62)
#define PROGRESS_REQUESTS ((uint64_t)1 << 22)

struct trace_builder {
    struct trace trace; /* The requests so far, except those still in `block` */
    struct trace_options options;
    struct census *census;
    uint64_t latest_us; /* The latest timestamp, on the trace's own clock */
    uint32_t n_late;    /* Consecutive requests at least RESET_LATE_US late */
    uint64_t last_hash;
    bool has_ttl;
    size_t n;
    struct trace_block block;
    uint32_t key_sizes[TRACE_BLOCK_REQUESTS];
};

void trace_builder_free(struct trace_builder *builder)
{
    if (builder == NULL) {
        return;
    }
    trace_close(&builder->trace);
    census_free(builder->census);
    free(builder);
}

static struct trace_builder *builder_new(const struct trace_options *options,
                                         const struct trace_traits *traits)
{
    struct trace_builder *builder = calloc(1, sizeof(*builder));
    bool expires = traits->times && traits->ttls;
    const bool kept[TRACE_COLUMNS] = {
        [TRACE_HASHES] = true,
        [TRACE_SIZES] = true,
        [TRACE_OPS] = true,
        [TRACE_NUMBERS] = options->numbered,
        [TRACE_TIMES] = expires || (traits->times && options->timed),
        [TRACE_TTLS] = expires,
    };
    size_t requests = options->memory_requests;

    if (builder == NULL) {
        return NULL;
    }
    builder->options = *options;
    builder->trace.traits = *traits;
    builder->trace.mark_stride = 1;
    builder->census =
        census_new(options->memory_keys > 0 ? options->memory_keys : TRACE_MEMORY_KEYS);
    int error = builder->census != NULL ? 0 : -ENOMEM;
    for (enum trace_column column = 0; column < TRACE_COLUMNS && error == 0; column++) {
        if (kept[column]) {
            error = trace_keep(&builder->trace, column,
                               requests > 0 ? requests : TRACE_MEMORY_REQUESTS);
        }
    }
    if (error != 0) {
        trace_builder_free(builder);
        return NULL;
    }
    return builder;
}

struct trace_builder *trace_builder_new(const struct trace_options *options)
{
    static const struct trace_traits traits = {
        .format = "generated", .sizes = true, .ops = true, .sample_share = 1};

    return builder_new(options, &traits);
}

/* Stores the time of every mark_stride-th request of the block in `marks_us`. If that array would
 * overflow, drops every second mark and doubles the stride. */
static void mark_times(struct trace_builder *builder)
{
    struct trace *trace = &builder->trace;
    uint64_t from = trace->n_requests, to = from + builder->n;

    while (to > trace->mark_stride * TRACE_MARKS) {
        for (size_t i = 0; i < TRACE_MARKS / 2; i++) {
            trace->marks_us[i] = trace->marks_us[2 * i];
        }
        trace->mark_stride *= 2;
    }
    uint64_t stride = trace->mark_stride;
    for (uint64_t i = (from + stride - 1) / stride; i * stride < to; i++) {
        trace->marks_us[i] = builder->block.times_us[i * stride - from];
    }
}

static int store_block(struct trace_builder *builder)
{
    struct trace *trace = &builder->trace;
    const struct trace_block *block = &builder->block;
    const void *const values[TRACE_COLUMNS] = {
        [TRACE_HASHES] = block->hashes,  [TRACE_SIZES] = block->sizes,  [TRACE_OPS] = block->ops,
        [TRACE_TIMES] = block->times_us, [TRACE_TTLS] = block->ttls_us,
    };
    int error = census_count(builder->census, block->hashes, block->sizes, block->ops, builder->n);

    for (enum trace_column column = 0; column < TRACE_COLUMNS && error == 0; column++) {
        if (values[column] != NULL && trace->columns[column] != NULL) {
            error = trace_set(trace, column, trace->n_requests, builder->n, values[column]);
        }
    }
    uint32_t accesses = 0, writes = 0;
    for (size_t i = 0; i < builder->n; i++) {
        accesses += block->ops[i] != 'd';
        writes += block->ops[i] == 'w';
        trace->n_key_changes += block->hashes[i] != builder->last_hash;
        builder->last_hash = block->hashes[i];
        builder->has_ttl |= block->ttls_us[i] != 0 && block->ttls_us[i] != TRACE_TTL_KEPT;
    }
    mark_times(builder);
    trace->n_accesses += accesses;
    trace->n_writes += writes;
    trace->n_requests += builder->n;
    builder->n = 0;
    return error;
}

/* Advances the trace's duration to a request's timestamp. The duration never decreases. */
static inline void advance_clock(struct trace_builder *builder, uint64_t time_us)
{
    struct trace *trace = &builder->trace;

    trace->n_out_of_order += time_us < builder->latest_us;
    if (time_us >= builder->latest_us) {
        uint64_t step_us = time_us - builder->latest_us,
                 left_us = DURATION_US_MAX - trace->duration_us;
        trace->duration_us += step_us < left_us ? step_us : left_us;
        builder->latest_us = time_us;
        builder->n_late = 0;
    } else if (builder->latest_us - time_us < RESET_LATE_US) {
        builder->n_late = 0;
    } else if (++builder->n_late == RESET_REQUESTS) {
        trace->n_clock_resets++;
        builder->latest_us = time_us;
        builder->n_late = 0;
    }
}

/* Appends records to the block, which must have room for them. Stores the block when it is full. */
static int add_records(struct trace_builder *builder, const struct trace_record *records, size_t n)
{
    struct trace_block *block = &builder->block;
    size_t at = builder->n;
    const uint64_t before = builder->trace.n_requests + at;
    const uint64_t requests_max = builder->options.requests_max;

    if (requests_max > 0 && before + n > requests_max) {
        n = (size_t)(requests_max - before);
        builder->trace.is_cut = true;
    }
    if (before == 0) {
        builder->latest_us = records[0].time_us;
    }
    for (size_t i = 0; i < n; i++, at++) {
        const struct trace_record *record = &records[i];
        uint32_t size = record->size < CENSUS_NO_SIZE ? record->size : CENSUS_NO_SIZE - 1;
        advance_clock(builder, record->time_us);
        block->hashes[at] = record->key_hash;
        block->times_us[at] = builder->trace.duration_us;
        block->sizes[at] = record->sized ? size : CENSUS_NO_SIZE;
        block->ttls_us[at] = record->ttl_us;
        block->ops[at] = record->op;
    }
    builder->n = at;
    if (at == TRACE_BLOCK_REQUESTS) {
        return store_block(builder);
    }
    return 0;
}

int trace_builder_add(struct trace_builder *builder, uint64_t key, uint32_t size, char op)
{
    struct trace_record record = {
        .key_hash = XXH3_64bits(&key, sizeof(key)), .size = size, .sized = true, .op = op};

    return add_records(builder, &record, 1);
}

/* Does the second pass for the block of requests that begins at `from`: fills in the sizes and
 * numbers of their keys. */
static int complete_block(struct trace_builder *builder, uint64_t from, bool sizes_by_key)
{
    struct trace *trace = &builder->trace;
    struct trace_block *block = &builder->block;
    uint32_t *key_sizes = builder->key_sizes;
    struct trace_view view = {0};
    int error = trace_view(trace, from, trace->n_requests, 1u << TRACE_HASHES | 1u << TRACE_SIZES,
                           block, &view);

    if (error != 0) {
        return error;
    }
    error = census_look_up(builder->census, view.hashes, view.n, block->numbers, key_sizes);
    if (error != 0) {
        return error;
    }
    for (size_t i = 0; i < view.n && !sizes_by_key; i++) {
        key_sizes[i] = view.sizes[i] != CENSUS_NO_SIZE ? view.sizes[i] : key_sizes[i];
    }
    error = trace_set(trace, TRACE_SIZES, from, view.n, key_sizes);
    if (error != 0 || !builder->options.numbered) {
        return error;
    }
    return trace_set(trace, TRACE_NUMBERS, from, view.n, block->numbers);
}

int trace_builder_finish(struct trace_builder *builder, struct trace *ret_trace)
{
    struct trace *trace = &builder->trace;
    const struct trace_options *options = &builder->options;
    bool by_key = options->sizing == TRACE_SIZING_BY_KEY ||
                  (options->sizing == TRACE_SIZING_BY_FORMAT && trace->traits.plain);
    struct census_totals totals = {0};
    int error = store_block(builder);

    if (error != 0) {
        goto done;
    }
    error = census_close(builder->census, options->numbered, &totals);
    if (error != 0) {
        goto done;
    }
    if (options->numbered || totals.unsized || (by_key && totals.resized)) {
        for (uint64_t i = 0; i < trace->n_requests; i += TRACE_BLOCK_REQUESTS) {
            error = complete_block(builder, i, by_key);
            if (error != 0) {
                goto done;
            }
        }
    }
    trace->n_keys_all = totals.keys_all;
    trace->n_keys = totals.keys;
    trace->unique_bytes = totals.bytes;
    trace->n_resized = totals.n_resized;
    trace->traits.sizes = totals.sized;
    trace->traits.ttls = builder->has_ttl;
    trace->traits.times = trace->duration_us > 0;
    if (!trace->traits.times || !trace->traits.ttls) {
        trace_drop(trace, TRACE_TTLS);
    }
    *ret_trace = *trace;
    *trace = (struct trace){0};
done:
    trace_builder_free(builder);
    return error;
}

static bool is_regular_file(const char *path)
{
    struct stat status;

    return strcmp(path, "-") != 0 && stat(path, &status) == 0 && S_ISREG(status.st_mode);
}

/* Reads the requests into the builder. A regular file is read only up to `requests_max`. A pipe is
 * read to its end, or else the program that writes to it would fail. Returns 0, a negative errno,
 * or 1 if the reader failed and has set the error text. */
static int read_all(struct trace_reader *reader, bool is_file, struct trace_builder *builder)
{
    struct trace_record records[READ_RECORDS];
    uint64_t shown = 0;
    bool shows = isatty(STDERR_FILENO) != 0;
    int error = 0;

    while (error == 0 && !(is_file && builder->trace.is_cut)) {
        size_t room = TRACE_BLOCK_REQUESTS - builder->n;
        long n = trace_reader_next(reader, records, room < READ_RECORDS ? room : READ_RECORDS);
        if (n <= 0) {
            error = n < 0;
            break;
        }
        error = add_records(builder, records, (size_t)n);
        if (shows && builder->trace.n_requests >= shown + PROGRESS_REQUESTS) {
            shown = builder->trace.n_requests;
            fprintf(stderr, "\rreading: %" PRIu64 " million requests", shown / 1000000);
        }
    }
    if (shown > 0) {
        fputs("\r\033[K", stderr);
    }
    return error;
}

int trace_load(const char *path, const struct trace_options *options, struct trace *ret_trace,
               char *error_text, size_t error_text_size)
{
    struct trace_reader *reader =
        trace_reader_open(path, &options->reader, error_text, error_text_size);

    if (reader == NULL) {
        return -1;
    }
    struct trace_builder *builder = builder_new(options, trace_reader_traits(reader));
    int error = -ENOMEM;
    if (builder != NULL) {
        error = read_all(reader, is_regular_file(path), builder);
    }
    struct trace_traits traits = *trace_reader_traits(reader);
    trace_reader_close(reader);
    if (error == 0) {
        builder->trace.traits = traits;
        error = trace_builder_finish(builder, ret_trace);
    } else {
        trace_builder_free(builder);
    }
    if (error < 0) {
        trace_explain(error, path, error_text, error_text_size);
    }
    return error == 0 ? 0 : -1;
}
