/* Produces the requests of a benchmark, from a trace or a Zipf distribution. Requests are numbered,
 * and the numbers continue when a trace repeats. Each thread's cursor takes the next SOURCE_SHARE
 * requests at a time, so the threads roughly follow the order of the trace. */
#include "tierbench/load/source.h"

#include "tierbench/base/results.h"
#include "tierbench/base/text.h"
#include "tierbench/load/expiry.h"
#include "tierbench/trace/builder.h"
#include "tierbench/trace/caveats.h"
#include "tierbench/trace/generate.h"
#include "tierbench/trace/listed.h"
#include "tiers/tiers.h"

#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* A warning is printed if the number of keys in the trace exceeds --requests by more than this.
 * Storing the keys that no request will use takes seconds. */
#define KEYS_WARNED         500000
#define VALUE_BYTES_DEFAULT "256"

/* Parses --value-bytes: a size such as "256" or "1KiB", or a range such as "64-4096". Returns 0 or
 * -1. */
static int parse_sizes(struct source *source, const char *text)
{
    char least_text[32];
    uint64_t least = 0, most = 0;
    const char *dash = strchr(text, '-');

    if (dash == NULL) {
        if (options_bytes(text, &least) != 0) {
            return -1;
        }
        most = least;
    } else {
        if ((size_t)(dash - text) >= sizeof(least_text)) {
            return -1;
        }
        snprintf(least_text, sizeof(least_text), "%.*s", (int)(dash - text), text);
        if (options_bytes(least_text, &least) != 0 || options_bytes(dash + 1, &most) != 0) {
            return -1;
        }
    }
    if (least < WORKLOAD_VALUE_BYTES_MIN || most < least || most > TIERS_VALUE_BYTES_MAX) {
        return -1;
    }
    source->value_bytes_least = (uint32_t)least;
    source->value_bytes_most = (uint32_t)most;
    return 0;
}

/* Returns the key, as source_next() gives it, for a key number of the trace. */
static uint64_t key_of(const struct source *source, uint64_t number)
{
    if (source->folders.places != NULL) {
        return source->folders.places[number];
    }
    return workload_scatter(number, source->keys);
}

/* Fills `source->key_sizes` with the value sizes of the trace. The index is the result of
 * key_of(). Returns 0 or a negative errno. */
static int gather_sizes(struct source *source, struct trace_block *block)
{
    const struct trace *trace = &source->trace;
    struct trace_view view = {0};
    uint32_t *by_number = calloc(source->keys, sizeof(*by_number));

    source->key_sizes = calloc(source->keys, sizeof(*source->key_sizes));
    int error = 0;
    if (by_number == NULL || source->key_sizes == NULL) {
        error = -ENOMEM;
        goto done;
    }
    for (uint64_t from = 0; from < trace->n_requests; from += view.n) {
        error = trace_view(trace, from, trace->n_requests, 1u << TRACE_NUMBERS | 1u << TRACE_SIZES,
                           block, &view);
        if (error != 0) {
            goto done;
        }
        for (size_t i = 0; i < view.n; i++) {
            by_number[view.numbers[i]] = view.sizes[i];
        }
    }
    for (uint64_t i = 0; i < source->keys; i++) {
        source->key_sizes[key_of(source, i)] = by_number[i];
    }

done:
    free(by_number);
    return error;
}

/* Orders the keys by the trace's lists, extracts the value sizes, and turns TTLs into deletes. Then
 * frees the per-request data of the trace that is not needed for sending the requests. */
static int digest_trace(struct source *source, const struct source_options *options)
{
    struct trace *trace = &source->trace;
    struct trace_block *block = malloc(sizeof(*block));
    bool sized = options->trace != NULL && !trace->traits.plain && trace->traits.sizes;
    int error = 0;

    source->keys = trace->n_keys_all;
    source->timed = trace->traits.times;
    trace_drop(trace, TRACE_HASHES);
    if (block == NULL) {
        error = -ENOMEM;
        goto done;
    }
    if (trace->traits.has_lists) {
        error = folders_arrange(&source->folders, trace, block);
        if (error != 0) {
            goto done;
        }
    }
    if (strcmp(options->value_bytes, "trace") == 0 || (options->value_bytes[0] == '\0' && sized)) {
        error = gather_sizes(source, block);
        if (error != 0) {
            goto done;
        }
    }
    if (trace->columns[TRACE_TTLS] != NULL) {
        error = expiry_apply(trace, block);
    }

done:
    source->deletes = trace->n_accesses < trace->n_requests;
    trace_drop(trace, TRACE_SIZES);
    trace_drop(trace, TRACE_TTLS);
    free(block);
    return error;
}

static int open_trace(struct source *source, const struct source_options *options, uint64_t round,
                      char *error_text, size_t error_text_size)
{
    const char *name = options->trace != NULL ? options->trace : options->generate;
    struct trace_options wanted = {
        .reader = {.format = options->trace_format, .columns = options->columns},
        .sizing = TRACE_SIZING_BY_KEY,
        .numbered = true,
        .timed = true,
        .requests_max = options->cuts_trace ? options->requests : 0};
    int error;

    if (options->trace != NULL) {
        error = trace_load(name, &wanted, &source->trace, error_text, error_text_size);
    } else {
        error = trace_generate(name, round, &wanted, &source->trace, error_text, error_text_size);
    }
    if (error != 0) {
        return -1;
    }
    json_t *caveats = json_array();
    trace_tell_caveats(&source->trace, caveats);
    if (round == 0 && options->requests > 0 &&
        source->trace.n_keys_all > options->requests + KEYS_WARNED) {
        results_say(caveats,
                    "All %" PRIu64 " keys of the trace are written first, whatever --requests "
                    "says. A shorter trace loads faster.",
                    source->trace.n_keys_all);
    }
    results_warn(caveats);
    source->from_trace = true;
    if (source->trace.n_requests == 0) {
        snprintf(error_text, error_text_size, "%s: the trace is empty", name);
    } else if ((error = digest_trace(source, options)) != 0) {
        trace_explain(error, name, error_text, error_text_size);
    } else {
        return 0;
    }
    source_close(source);
    return -1;
}

static const char *value_bytes_of(const struct source_options *options)
{
    return options->value_bytes[0] != '\0' ? options->value_bytes : VALUE_BYTES_DEFAULT;
}

const char *source_why_unused(const struct source_options *options, double warmup_seconds,
                              const char *name)
{
    const bool shapes_load = strcmp(name, "keys") == 0 || strcmp(name, "read_share") == 0 ||
                             strcmp(name, "zipf") == 0 || strcmp(name, "seed") == 0;

    if (shapes_load && options->trace != NULL) {
        return "the trace decides the requests";
    }
    if (shapes_load && options->generate[0] != '\0') {
        return "--generate has fields of its own, as in zipf:keys=1000,seed=2";
    }
    if (options->requests > 0 && strcmp(name, "seconds") == 0) {
        return "--requests decides when the measurement ends";
    }
    if (options->requests > 0 && warmup_seconds > 0 && strcmp(name, "warmup") == 0) {
        return "with --requests, every request is measured";
    }
    return trace_reader_why_unused(options->trace != NULL, name);
}

int source_open(struct source *source, const struct source_options *options, char *error_text,
                size_t error_text_size)
{
    bool generate = options->generate[0] != '\0';
    bool sizes_from_trace = strcmp(options->value_bytes, "trace") == 0;

    *source = (struct source){.keys = options->keys,
                              .read_share = options->read_share,
                              .requests_max = options->requests};
    if (generate && options->trace != NULL) {
        snprintf(error_text, error_text_size, "give a trace file or --generate, not both");
        return -1;
    }
    if (sizes_from_trace && options->trace == NULL) {
        snprintf(error_text, error_text_size, "--value-bytes trace needs a trace file");
        return -1;
    }
    if (!sizes_from_trace && parse_sizes(source, value_bytes_of(options)) != 0) {
        snprintf(error_text, error_text_size,
                 "--value-bytes %s: not a size from %d to %u, or two with a - between, or trace",
                 options->value_bytes, WORKLOAD_VALUE_BYTES_MIN, TIERS_VALUE_BYTES_MAX);
        return -1;
    }
    if (generate || options->trace != NULL) {
        return open_trace(source, options, 0, error_text, error_text_size);
    }
    zipf_init(&source->zipf, source->keys, options->zipf);
    return 0;
}

void source_close(struct source *source)
{
    trace_close(&source->trace);
    folders_free(&source->folders);
    free(source->key_sizes);
    source->key_sizes = NULL;
}

int source_begin_round(struct source *source, const struct source_options *options, uint64_t round)
{
    char error_text[512];

    if (round == 0 || options->generate[0] == '\0') {
        return 0;
    }
    source_close(source);
    if (open_trace(source, options, round, error_text, sizeof(error_text)) != 0) {
        fprintf(stderr, "tierbench: %s\n", error_text);
        return -1;
    }
    return 0;
}

uint64_t source_seed(const struct source *source, const struct source_options *options)
{
    return source->from_trace ? source->trace.seed : options->seed;
}

void source_rewind(struct source *source)
{
    atomic_store(&source->taken, 0);
}

void source_cursor_init(struct source_cursor *cursor, uint64_t seed)
{
    *cursor = (struct source_cursor){0};
    workload_random_init(&cursor->random, seed);
}

/* Ends the process if `error`, the result of trace_get(), is not 0. */
static void check_trace_read(int error)
{
    if (error != 0) {
        fprintf(stderr, "tierbench: cannot read the trace's temporary file: %s\n",
                strerror(-error));
        _exit(1);
    }
}

/* Copies requests of the trace into the cursor's arrays, from index `at` on. Stops at the end of
 * the cursor's batch or of the trace. Returns the number copied. */
static size_t copy_requests(const struct source *source, struct source_cursor *cursor, size_t at)
{
    const struct trace *trace = &source->trace;
    uint64_t number = cursor->first + at, from = number % trace->n_requests;
    uint64_t wanted = cursor->end - number, left = trace->n_requests - from;
    size_t n = (size_t)(wanted < left ? wanted : left);
    check_trace_read(trace_get(trace, TRACE_NUMBERS, from, n, &cursor->numbers[at]));
    check_trace_read(trace_get(trace, TRACE_OPS, from, n, &cursor->ops[at]));
    if (source->timed) {
        check_trace_read(trace_get(trace, TRACE_TIMES, from, n, &cursor->times_us[at]));
    }
    /* Shift the times of a repeated trace. Each repetition starts after the previous one, with the
     * mean gap between two requests. */
    uint64_t period_us = trace->duration_us + trace->duration_us / trace->n_requests;
    for (size_t i = 0; i < n && source->timed; i++) {
        cursor->times_us[at + i] += number / trace->n_requests * period_us;
    }
    return n;
}

/* Gives the cursor the next batch of up to SOURCE_SHARE requests. Returns false if no requests are
 * left. */
static bool take_share(struct source *source, struct source_cursor *cursor)
{
    uint64_t end = source->requests_max > 0 ? source->requests_max : UINT64_MAX;

    cursor->next = atomic_fetch_add_explicit(&source->taken, SOURCE_SHARE, memory_order_relaxed);
    if (cursor->next >= end) {
        return false;
    }
    cursor->first = cursor->next;
    cursor->end = end - cursor->next < SOURCE_SHARE ? end : cursor->next + SOURCE_SHARE;
    for (size_t at = 0; source->from_trace && cursor->first + at < cursor->end;) {
        at += copy_requests(source, cursor, at);
    }
    return true;
}

/* Copies the operations of the list that begins with request `number`, and returns its length. The end of the requests
 * may cut it. */
static uint32_t list_take(const struct source *source, uint64_t number,
                          char ops[static FOLDERS_LIST_KEYS_MAX])
{
    const uint64_t from = number % source->trace.n_requests;
    uint64_t left = source->trace.n_requests - from;
    uint32_t length = 1;

    if (source->requests_max > 0 && source->requests_max - number < left) {
        left = source->requests_max - number;
    }
    const size_t n = left < FOLDERS_LIST_KEYS_MAX ? (size_t)left : FOLDERS_LIST_KEYS_MAX;
    check_trace_read(trace_get(&source->trace, TRACE_OPS, from, n, ops));
    while (length < n && listed_follows(ops[length])) {
        length++;
    }
    return length;
}

bool source_next(struct source *source, struct source_cursor *cursor,
                 struct source_request *ret_request)
{
    if (cursor->next == cursor->end && !take_share(source, cursor)) {
        cursor->end = cursor->next;
        return false;
    }
    size_t at = (size_t)(cursor->next++ - cursor->first);
    *ret_request = (struct source_request){.time_us = cursor->times_us[at]};
    if (source->from_trace) {
        ret_request->key = key_of(source, cursor->numbers[at]);
        ret_request->op = cursor->ops[at];
    } else {
        uint64_t rank = zipf_next(&source->zipf, &cursor->random);
        ret_request->key = workload_scatter(rank, source->keys);
        ret_request->op = workload_random_unit(&cursor->random) < source->read_share ? 'r' : 'w';
    }
    if (listed_is(ret_request->op)) {
        ret_request->listed = ret_request->op;
        ret_request->op = 'r';
        if (!listed_follows(ret_request->listed)) {
            ret_request->list_keys = list_take(source, cursor->next - 1, cursor->list_ops);
        }
    }
    return true;
}

/* Returns a number in [0, 1), always the same for a key. */
static double unit_of(uint64_t key)
{
    struct workload_random random;

    workload_random_init(&random, key);
    return workload_random_unit(&random);
}

static uint32_t clamp_size(uint32_t bytes)
{
    if (bytes < WORKLOAD_VALUE_BYTES_MIN) {
        return WORKLOAD_VALUE_BYTES_MIN;
    }
    return bytes < TIERS_VALUE_BYTES_MAX ? bytes : TIERS_VALUE_BYTES_MAX;
}

uint32_t source_value_bytes(const struct source *source, uint64_t key)
{
    double least = source->value_bytes_least, most = source->value_bytes_most;

    if (source->key_sizes != NULL) {
        return clamp_size(source->key_sizes[key]);
    }
    if (least == most) {
        return source->value_bytes_least;
    }
    return (uint32_t)(least * pow(most / least, unit_of(key)));
}

uint32_t source_value_bytes_max(const struct source *source)
{
    return source->key_sizes != NULL ? TIERS_VALUE_BYTES_MAX : source->value_bytes_most;
}

uint64_t source_value_bytes_all(const struct source *source)
{
    uint64_t sum = 0;

    if (source->key_sizes == NULL && source->value_bytes_least == source->value_bytes_most) {
        return source->keys * source->value_bytes_least;
    }
    for (uint64_t key = 0; key < source->keys; key++) {
        sum += source_value_bytes(source, key);
    }
    return sum;
}

void source_tell_coverage(json_t *findings, uint64_t trace_requests, uint64_t sent_least,
                          uint64_t sent_most)
{
    if (trace_requests == 0) {
        return;
    }
    if (sent_least < trace_requests) {
        results_say(findings,
                    "%s only the first %.3g %% of the trace. --requests %" PRIu64
                    " plays all of it once.",
                    sent_least < sent_most ? "The slowest round played" : "The requests were",
                    fmin(99.9, 100 * (double)sent_least / (double)trace_requests), trace_requests);
    } else if (sent_most / 2 >= trace_requests) {
        results_say(findings,
                    "The trace was played up to %" PRIu64 " times in a row, so that no key stayed "
                    "new. --requests %" PRIu64 " plays it once.",
                    sent_most / trace_requests, trace_requests);
    }
}

/* Describes the load in one line. The wording must not change, because `tierbench compare`
 * identifies the loads of saved results by this text. */
void source_describe(const struct source *source, const struct source_options *options, char *text,
                     size_t text_size)
{
    const char *values = source->key_sizes != NULL ? "trace" : value_bytes_of(options);

    if (source->from_trace) {
        char sample[48] = "";
        if (source->trace.traits.sample_share < 1) {
            snprintf(sample, sizeof(sample), " (a sample of %g %%)",
                     source->trace.traits.sample_share * 100);
        }
        text_format(text, text_size,
                    "%s: %" PRIu64 " requests, %" PRIu64
                    " keys%s; values of %s bytes; seed %" PRIu64,
                    options->trace != NULL ? options->trace : options->generate,
                    source->trace.n_requests, source->keys, sample, values,
                    options->trace != NULL ? options->seed : source->trace.seed);
    } else {
        text_format(text, text_size,
                    "zipf %g: %.0f %% reads, %" PRIu64 " keys; values of %s bytes; seed %" PRIu64,
                    options->zipf, source->read_share * 100, source->keys, values, options->seed);
    }
}
