/* Reads the arguments NAME=NUMBER of a benchmark's command line. */
#ifndef TIERKV_BENCH_SUITE_COMPARE_ASSIGNMENTS_H
#define TIERKV_BENCH_SUITE_COMPARE_ASSIGNMENTS_H

#include <stdint.h>

/* Removes the assignments to `name` from `words`, a list that ends with NULL. Returns the number of
 * the last one, or `otherwise` if there is none. A word that remains after all names is unknown. */
uint64_t assignments_take(char **words, const char *name, uint64_t otherwise);

#endif
