/* The human-readable report of `tierbench replay`. */
#ifndef TIERKV_BENCH_TIERBENCH_REPLAY_TABLE_H
#define TIERKV_BENCH_TIERBENCH_REPLAY_TABLE_H

#include <stdio.h>

/* Prints the report as plain text. This is a callback for output_write(); `context` is a struct
 * replay_report. */
int replay_report_table(const void *context, FILE *out);

#endif
