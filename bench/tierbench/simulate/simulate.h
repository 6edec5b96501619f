/* `tierbench simulate`: eviction policies on a trace, without the engine. */
#ifndef TIERKV_BENCH_TIERBENCH_SIMULATE_SIMULATE_H
#define TIERKV_BENCH_TIERBENCH_SIMULATE_SIMULATE_H

/* Runs the command, and returns its exit code. argv[0] is "simulate". */
int simulate_main(int argc, char **argv);

#endif
