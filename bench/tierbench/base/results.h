/* The parts that the JSON results of all commands share. `--format json` prints these results,
 * `--report` draws them, and `tierbench compare` reads them. One thread. */
#ifndef TIERKV_BENCH_TIERBENCH_BASE_RESULTS_H
#define TIERKV_BENCH_TIERBENCH_BASE_RESULTS_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

/* Keeps a copy of the command line and the time. main() calls it first, since getopt reorders the
 * arguments. */
void results_begin(int argc, char **argv);

/* Returns the number of cores that this process may use. */
uint64_t results_cores(void);

/* Builds the JSON object "about": command, version, command line, time, machine, and the random
 * seed of each repetition of the measurement ("round"). Returns NULL if out of memory, as do all
 * functions here that return JSON. */
json_t *results_about(const char *command, const uint64_t *seeds, size_t n_seeds);

/* Like results_about(), for rounds with the seeds `seed`, `seed` + 1, and so on. Without `seeded`
 * the list of seeds is empty. */
json_t *results_about_rounds(const char *command, bool seeded, uint64_t seed, size_t rounds);

/* Returns {"mean", "low", "high", "values"} for `n` measurements of a non-negative quantity. "low"
 * and "high" bound the confidence interval, and "low" is at least 0. */
json_t *results_interval(const double *values, size_t n);

/* Like results_interval(), for a fraction from 0 to 1: "high" is at most 1. */
json_t *results_share_interval(const double *values, size_t n);

/* Returns a JSON string, with U+FFFD for each byte that is not UTF-8. */
json_t *results_text(const char *text);

/* Returns a JSON number, or null for NAN. */
json_t *results_number(double value);

/* Returns `value` if `error` is 0. Otherwise frees the incomplete value and returns NULL. */
json_t *results_unless(int error, json_t *value);

/* Appends a sentence to a JSON array, such as "findings". Cuts it at 1,000 bytes. */
__attribute__((format(printf, 2, 3))) void results_say(json_t *sentences, const char *format, ...);

/* These functions report an interruption, if fewer rounds were completed (`whole`) than `asked`
 * for. The first appends a sentence to a JSON array, and the second prints a line on stderr. */
void results_tell_interruption(json_t *findings, size_t whole, size_t asked);
void results_warn_of_interruption(size_t whole, size_t asked);

/* Prints each sentence of a JSON array as one line on stderr, and frees the array. */
void results_warn(json_t *sentences);

/* Prints each sentence of a JSON array as a paragraph, with ? for control characters. */
void results_print_sentences(FILE *out, const json_t *sentences);

#endif
