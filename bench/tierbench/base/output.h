/* Where the reports of a command go: a file, or standard output if the path is empty. One
 * thread. */
#ifndef TIERKV_BENCH_TIERBENCH_BASE_OUTPUT_H
#define TIERKV_BENCH_TIERBENCH_BASE_OUTPUT_H

#include <stdio.h>

/* Checks before a measurement that the file can be written, and changes nothing. Returns 0, or -1
 * after a message on stderr. */
int output_check(const char *path);

/* Checks that no report would replace an input or another report. The first `n_inputs` of the `n`
 * paths are inputs, and the others are reports. Paths may be NULL or empty. Returns 0, or -1 after
 * a message on stderr. */
int output_check_apart(const char *const *paths, size_t n_inputs, size_t n);

/* A callback that writes a report to `out`. Returns 0, or -1 with errno. */
typedef int output_writer(const void *context, FILE *out);

/* Opens the file, calls `write` on it, and closes it. Returns 0, or -1 after a message on stderr.
 */
int output_write(const char *path, output_writer *write, const void *context);

/* The writer for `--format json`. `results` is a json_t. */
int output_json(const void *results, FILE *out);

#endif
