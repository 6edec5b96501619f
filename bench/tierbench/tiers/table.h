/* The results of `tierbench tiers` as text. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_TABLE_H
#define TIERKV_BENCH_TIERBENCH_TIERS_TABLE_H

#include <stdio.h>

/* Writes the result of placement_json() as text tables. This is an output_writer. */
int placement_table(const void *results, FILE *out);

#endif
