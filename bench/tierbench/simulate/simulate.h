/* `tierbench simulate`: compares the miss ratios of eviction policies. It replays a trace of
 * requests through simulated caches, without the storage engine. */
#ifndef TIERKV_BENCH_TIERBENCH_SIMULATE_SIMULATE_H
#define TIERKV_BENCH_TIERBENCH_SIMULATE_SIMULATE_H

/* Runs the command, and returns its exit code. argv[0] is "simulate". */
int simulate_main(int argc, char **argv);

#endif
