/* A progress bar on stderr, which must be a terminal. One thread. */
#ifndef TIERKV_BENCH_TIERBENCH_BASE_PROGRESS_H
#define TIERKV_BENCH_TIERBENCH_BASE_PROGRESS_H

#include <stdint.h>

void progress_draw(uint64_t done, uint64_t all);

/* Clears the line for other output. */
void progress_clear(void);

#endif
