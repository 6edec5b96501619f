/* The report of `tierbench replay` for people. */
#ifndef TIERKV_BENCH_TIERBENCH_REPLAY_TABLE_H
#define TIERKV_BENCH_TIERBENCH_REPLAY_TABLE_H

#include <stdio.h>

/* A writer for output_write(). The context is a struct replay_report. */
int replay_report_table(const void *context, FILE *out);

#endif
