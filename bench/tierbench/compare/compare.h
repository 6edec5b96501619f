/* `tierbench compare`: judges the differences between two files of results. */
#ifndef TIERKV_BENCH_TIERBENCH_COMPARE_COMPARE_H
#define TIERKV_BENCH_TIERBENCH_COMPARE_COMPARE_H

/* Runs the command; argv[0] is "compare". Returns the program's exit code. */
int compare_main(int argc, char **argv);

#endif
