/* Reads results that a command has written with --format json. */
#ifndef TIERKV_BENCH_TIERBENCH_BASE_SAVED_RESULTS_H
#define TIERKV_BENCH_TIERBENCH_BASE_SAVED_RESULTS_H

#include <jansson.h>

#define SAVED_RESULTS_HINT "give the output of simulate, tiers, run or replay with --format json"

/* Reads and parses a JSON file; the path "-" is standard input. A byte-order mark is skipped.
 * Returns NULL after a message on stderr, also for a file that is too large. */
json_t *saved_results_read(const char *path);

/* Tells on stderr why the file is of no use. Returns -1. */
int saved_results_refuse(const char *path, const char *why);

#endif
