/* A thread of `tierbench run` that reads and writes as fast as possible, or paced by the trace's
 * timestamps. */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_WORKER_H
#define TIERKV_BENCH_TIERBENCH_RUN_WORKER_H

#include "tierbench/run/engine.h"

struct run_worker;

/* Starts a worker thread. On failure, calls run_fail() and returns NULL. */
struct run_worker *run_worker_start(struct run *run, uint64_t number);

/* Waits for the worker's end, which comes with RUN_STOP or after the last request. Adds its
 * measurements to the result, and frees the worker. Returns the time in ns at which the worker
 * ended, or 0 if `worker` is NULL. */
uint64_t run_worker_join(struct run_worker *worker, struct run_result *result);

#endif
