/* `tierbench run`: mixed reads and writes, directly on libtiers. */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_RUN_H
#define TIERKV_BENCH_TIERBENCH_RUN_RUN_H

/* Runs the command; argv[0] is "run". Returns the program's exit code. */
int run_main(int argc, char **argv);

#endif
