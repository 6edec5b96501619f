/* The results of `tierbench tiers` as text. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_TABLE_H
#define TIERKV_BENCH_TIERBENCH_TIERS_TABLE_H

#include <stdio.h>

/* An output_writer for what placement_json() returns. */
int placement_table(const void *results, FILE *out);

#endif
