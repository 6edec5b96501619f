/* Counts the server's metrics, and renders them as Prometheus text. Each thread adds to its own set
 * of counters, called a cell, and the output sums up all cells. If there are more threads than
 * cells, some share one. That costs time, but loses no count. */
#include "runtime/metrics.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CELLS_N 32

/* Upper bounds of the buckets: 2^0 us (1 us) to 2^24 us (16.8 s). One more bucket holds longer
 * times. */
#define BUCKET_FIRST_LOG2 0
#define BUCKET_LAST_LOG2  24
#define BUCKETS_N         (BUCKET_LAST_LOG2 - BUCKET_FIRST_LOG2 + 2)
static_assert(BUCKETS_N == METRICS_BUCKETS_N, "a copy has all buckets");

struct cell {
    alignas(64) _Atomic uint64_t counters[METRICS_COUNTERS_N];
    _Atomic uint64_t buckets[METRICS_HISTOGRAMS_N][BUCKETS_N];
    _Atomic uint64_t sums_us[METRICS_HISTOGRAMS_N];
};

static struct cell cells[CELLS_N];
static atomic_uint cells_drawn;
static thread_local struct cell *cell_of_thread;

static struct cell *own_cell(void)
{
    if (cell_of_thread == NULL) {
        cell_of_thread =
            &cells[atomic_fetch_add_explicit(&cells_drawn, 1, memory_order_relaxed) % CELLS_N];
    }
    return cell_of_thread;
}

static void counter_add(_Atomic uint64_t *counter, uint64_t n)
{
    atomic_fetch_add_explicit(counter, n, memory_order_relaxed);
}

static uint64_t counter_read(const _Atomic uint64_t *counter)
{
    return atomic_load_explicit(counter, memory_order_relaxed);
}

void metrics_add(enum metrics_counter counter, uint64_t n)
{
    counter_add(&own_cell()->counters[counter], n);
}

/* Returns the first bucket whose upper bound is at least the latency. */
static size_t bucket_of(uint64_t latency_us)
{
    if (latency_us <= UINT64_C(1) << BUCKET_FIRST_LOG2) {
        return 0;
    }
    if (latency_us > UINT64_C(1) << BUCKET_LAST_LOG2) {
        return BUCKETS_N - 1;
    }
    unsigned log2_rounded_up = 64 - (unsigned)__builtin_clzll(latency_us - 1);
    return log2_rounded_up - BUCKET_FIRST_LOG2;
}

void metrics_observe_many(enum metrics_histogram histogram, uint64_t latency_us, uint64_t n)
{
    struct cell *cell = own_cell();
    counter_add(&cell->buckets[histogram][bucket_of(latency_us)], n);
    counter_add(&cell->sums_us[histogram], latency_us * n);
}

void metrics_observe(enum metrics_histogram histogram, uint64_t latency_us)
{
    metrics_observe_many(histogram, latency_us, 1);
}

struct metrics_latencies metrics_latencies(enum metrics_histogram histogram)
{
    struct metrics_latencies latencies = {0};
    for (size_t i = 0; i < CELLS_N; i++) {
        latencies.sum_us += counter_read(&cells[i].sums_us[histogram]);
        for (size_t bucket = 0; bucket < BUCKETS_N; bucket++) {
            const uint64_t n = counter_read(&cells[i].buckets[histogram][bucket]);
            latencies.buckets[bucket] += n;
            latencies.n += n;
        }
    }
    return latencies;
}

uint64_t metrics_quantile_us(const struct metrics_latencies *later,
                             const struct metrics_latencies *earlier, double quantile)
{
    double rank = quantile * (double)(later->n - earlier->n);
    for (size_t bucket = 0; bucket < BUCKETS_N; bucket++) {
        const double n = (double)(later->buckets[bucket] - earlier->buckets[bucket]);
        if (n > 0 && rank <= n) {
            const uint64_t upper_us = UINT64_C(1) << (bucket + BUCKET_FIRST_LOG2);
            return upper_us - (uint64_t)((double)upper_us / 2 * (1 - rank / n));
        }
        rank -= n;
    }
    return 0;
}

/* ---- Rendering the metrics in Prometheus' text format ---- */

/* Whether the last line of `text` is a sample whose name is the family's, followed by `suffix`. */
static bool ends_with_sample(const struct text *text, const char *family, size_t family_len,
                             const char *suffix)
{
    if (text->n == 0) {
        return false;
    }
    const char *newline = memrchr(text->bytes, '\n', text->n - 1);
    const char *line = newline != NULL ? newline + 1 : text->bytes;
    const size_t line_len = (size_t)(text->bytes + text->n - line);
    const size_t name_len = family_len + strlen(suffix);
    return line_len > name_len && memcmp(line, family, family_len) == 0 &&
           memcmp(line + family_len, suffix, strlen(suffix)) == 0 &&
           (line[name_len] == '{' || line[name_len] == ' ');
}

/* Appends a formatted line, unless it is too long. */
__attribute__((format(printf, 2, 3))) static void line_add(struct text *text, const char *format,
                                                           ...)
{
    char line[1024];
    va_list arguments;
    va_start(arguments, format);
    if (vsnprintf(line, sizeof(line), format, arguments) < (int)sizeof(line)) {
        text_add_string(text, line);
    }
    va_end(arguments);
}

/* Writes the HELP and TYPE lines of a metric family (`name` without its labels), unless the last
 * sample of `text` belongs to that family. A histogram ends with its count. */
static void family_begin(struct text *text, const char *name, const char *type, const char *help)
{
    int family_len = (int)strcspn(name, "{");
    const char *last_suffix = strcmp(type, "histogram") == 0 ? "_count" : "";
    if (!ends_with_sample(text, name, (size_t)family_len, last_suffix)) {
        line_add(text, "# HELP %.*s %s\n", family_len, name, help);
        line_add(text, "# TYPE %.*s %s\n", family_len, name, type);
    }
}

static void counter_render(struct text *text, enum metrics_counter counter, const char *name,
                           const char *help)
{
    uint64_t value = 0;
    for (size_t i = 0; i < CELLS_N; i++) {
        value += counter_read(&cells[i].counters[counter]);
    }
    family_begin(text, name, "counter", help);
    line_add(text, "%s %" PRIu64 "\n", name, value);
}

/* Builds the name of one line of a histogram: inserts `suffix` before the labels of `name`, and
 * appends `label` to them. For example, x{a="b"} becomes x_bucket{a="b",le="1"}. */
static void part_name(char *ret_name, size_t size, const char *name, const char *suffix,
                      const char *label)
{
    int family_len = (int)strcspn(name, "{");
    /* The labels with their braces, such as {a="b"}, or an empty string. */
    const char *labels = name + family_len;
    int labels_len = labels[0] != '\0' ? (int)strlen(labels) - 2 : 0;
    const char *comma = labels_len > 0 && label[0] != '\0' ? "," : "";
    if (labels_len == 0 && label[0] == '\0') {
        snprintf(ret_name, size, "%s%s", name, suffix);
    } else {
        snprintf(ret_name, size, "%.*s%s{%.*s%s%s}", family_len, name, suffix, labels_len,
                 labels_len > 0 ? labels + 1 : "", comma, label);
    }
}

static void histogram_render(struct text *text, enum metrics_histogram histogram, const char *name,
                             const char *help)
{
    const struct metrics_latencies latencies = metrics_latencies(histogram);
    uint64_t count = 0;
    char label[32], part[256];
    family_begin(text, name, "histogram", help);
    for (size_t bucket = 0; bucket < BUCKETS_N; bucket++) {
        count += latencies.buckets[bucket];
        if (bucket == BUCKETS_N - 1) {
            snprintf(label, sizeof(label), "le=\"+Inf\"");
        } else {
            snprintf(label, sizeof(label), "le=\"%.6f\"",
                     (double)(UINT64_C(1) << (bucket + BUCKET_FIRST_LOG2)) / 1e6);
        }
        part_name(part, sizeof(part), name, "_bucket", label);
        line_add(text, "%s %" PRIu64 "\n", part, count);
    }
    part_name(part, sizeof(part), name, "_sum", "");
    line_add(text, "%s %.6f\n", part, (double)latencies.sum_us / 1e6);
    part_name(part, sizeof(part), name, "_count", "");
    line_add(text, "%s %" PRIu64 "\n", part, count);
}

void metrics_render(struct text *text)
{
#define X(id, name, help) counter_render(text, id, name, help);
    METRICS_COUNTERS(X)
#undef X
#define X(id, name, help) histogram_render(text, id, name, help);
    METRICS_HISTOGRAMS(X)
#undef X
}

void metrics_render_one(struct text *text, const char *name, const char *type, const char *help,
                        double value)
{
    char line[1024];
    /* With 15 digits, counters are exact up to 10^15, and fractions show no rounding errors. */
    int n = snprintf(line, sizeof(line), "%s %.15g\n", name, value);
    if (n < (int)sizeof(line)) {
        family_begin(text, name, type, help);
        text_add_string(text, line);
    }
}
