/* Writes a trace, reads it, and tells its records as a text that a test can compare:
 *
 *   twitter: A r 12 @5 ~60, B d
 *
 * That is the format; and for each record its key, operation, size, time in seconds and TTL. Keys
 * get letters in the order in which they appear. What a record lacks is left out. */
#ifndef TIERKV_TESTS_UNIT_BENCH_TIERBENCH_TRACE_FORMATS_FIXTURE_H
#define TIERKV_TESTS_UNIT_BENCH_TIERBENCH_TRACE_FORMATS_FIXTURE_H

#include "lib/test.h"

#include "lib/temp_folder.h"
#include "lib/whole_file.h"
#include "tierbench/trace/reader.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define RECORDS_MAX 64

static char path[TEMP_FOLDER_PATH_BYTES + 16], error_text[1024];

/* Of the last file that was read. */
static struct {
    struct trace_traits traits;
    struct trace_record records[RECORDS_MAX]; /* The first ones */
    size_t n;
    uint64_t digest; /* Of all */
} got;

static inline int set_up(void **state)
{
    int error = temp_folder_set_up(state);

    snprintf(path, sizeof(path), "%s/trace", temp_folder);
    return error;
}

/* Reads `batch` records at a time into `got`. Returns 0 or -1. */
static inline int read_path(const char *from, struct trace_reader_options options, size_t batch)
{
    struct trace_reader *reader = trace_reader_open(from, &options, error_text, sizeof(error_text));
    struct trace_record *records = malloc(batch * sizeof(*records));
    long n = -1;

    assert_non_null(records);
    memset(&got, 0, sizeof(got));
    while (reader != NULL && (n = trace_reader_next(reader, records, batch)) > 0) {
        for (long i = 0; i < n; i++, got.n++) {
            const struct trace_record *record = &records[i];
            if (got.n < RECORDS_MAX) {
                got.records[got.n] = *record;
            }
            got.digest = got.digest * 31 + record->key_hash + record->time_us * 3 +
                         record->size * 5ul + record->ttl_us * 7ul + (uint64_t)record->op;
        }
    }
    if (reader != NULL) {
        got.traits = *trace_reader_traits(reader);
    }
    free(records);
    trace_reader_close(reader);
    return (int)n;
}

/* Reads the file at `path`. The size of a batch must not matter. */
static inline void read_file(struct trace_reader_options options)
{
    if (read_path(path, options, 1) != 0) {
        fail_msg("%s", error_text);
    }
    uint64_t digest = got.digest;
    assert_int_equal(read_path(path, options, 1000), 0);
    assert_int_equal(got.digest, digest);
}

static inline void tell_record(FILE *text, size_t i, uint64_t keys[RECORDS_MAX], size_t *n_keys)
{
    const struct trace_record *record = &got.records[i];
    size_t key = 0;

    while (key < *n_keys && keys[key] != record->key_hash) {
        key++;
    }
    keys[key] = record->key_hash;
    *n_keys += key == *n_keys;
    fprintf(text, "%s %c %c", i > 0 ? "," : "", (int)('A' + key), record->op);
    if (record->sized) {
        fprintf(text, " %" PRIu32, record->size);
    } else {
        assert_int_equal(record->size, 1);
    }
    if (record->time_us > 0) {
        fprintf(text, " @%" PRIu64, record->time_us / 1000000);
    }
    if (record->time_us % 1000000 > 0) {
        fprintf(text, ".%06" PRIu64, record->time_us % 1000000);
    }
    if (record->ttl_us == TRACE_TTL_KEPT) {
        fputs(" ~", text);
    } else if (record->ttl_us > 0) {
        fprintf(text, " ~%.10g", (double)record->ttl_us / 1e6);
    }
}

static inline void assert_got(const char *expected)
{
    char told[4096] = "";
    FILE *text = fmemopen(told, sizeof(told), "w");
    uint64_t keys[RECORDS_MAX];
    size_t n_keys = 0;

    assert_non_null(text);
    assert_in_range(got.n, 1, RECORDS_MAX);
    fprintf(text, "%s:", got.traits.format);
    for (size_t i = 0; i < got.n; i++) {
        tell_record(text, i, keys, &n_keys);
    }
    assert_int_equal(fclose(text), 0);
    assert_string_equal(told, expected);
}

static inline void assert_file_refused(struct trace_reader_options options, const char *why)
{
    if (read_path(path, options, 1000) == 0) {
        fail_msg("read as %s, expected: %s", got.traits.format, why);
    }
    assert_memory_equal(error_text, path, strlen(path));
    if (strstr(error_text, why) == NULL) {
        fail_msg("%s, expected: %s", error_text, why);
    }
}

#define OPTIONS(name, list) ((struct trace_reader_options){.format = (name), .columns = (list)})
#define NO_OPTIONS          OPTIONS(NULL, NULL)

/* The file at `path` is read as plain with a warning, which naming the format hides. */
static inline void assert_file_doubted(size_t n_requests, const char *why)
{
    read_file(NO_OPTIONS);
    assert_string_equal(got.traits.format, "plain");
    assert_int_equal(got.n, n_requests);
    if (strstr(got.traits.doubt, why) == NULL) {
        fail_msg("doubt '%s', expected: %s", got.traits.doubt, why);
    }
    uint64_t digest = got.digest;
    read_file(OPTIONS("plain", NULL));
    assert_int_equal(got.digest, digest);
    assert_string_equal(got.traits.doubt, "");
}

static inline void assert_reads_with(struct trace_reader_options options, const char *text,
                                     const char *expected)
{
    whole_file_write_text(path, text);
    read_file(options);
    assert_got(expected);
}

static inline void assert_refused_with(struct trace_reader_options options, const char *text,
                                       const char *why)
{
    whole_file_write_text(path, text);
    assert_file_refused(options, why);
}

static inline void assert_reads(const char *text, const char *expected)
{
    assert_reads_with(NO_OPTIONS, text, expected);
    assert_int_equal(got.traits.n_rows_as_comments, 0);
    assert_int_equal(got.traits.wide_line, 0);
    assert_string_equal(got.traits.doubt, "");
}

static inline void assert_doubted(const char *text, size_t n_requests, const char *why)
{
    whole_file_write_text(path, text);
    assert_file_doubted(n_requests, why);
}

static inline void assert_refused(const char *text, const char *why)
{
    assert_refused_with(NO_OPTIONS, text, why);
}

/* Writes the file: `before`, `n` times `repeated`, `after`. */
static inline void write_repeated(const char *before, const char *repeated, size_t n,
                                  const char *after)
{
    FILE *file = fopen(path, "w");

    assert_non_null(file);
    fputs(before, file);
    for (size_t i = 0; i < n; i++) {
        fputs(repeated, file);
    }
    fputs(after, file);
    assert_int_equal(fclose(file), 0);
}

#endif
