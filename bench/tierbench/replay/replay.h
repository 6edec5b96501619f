/* `tierbench replay`: measures a running cluster with requests from a trace or a Zipf distribution.
 */
#ifndef TIERKV_BENCH_TIERBENCH_REPLAY_REPLAY_H
#define TIERKV_BENCH_TIERBENCH_REPLAY_REPLAY_H

/* Runs the command; argv[0] is "replay". Returns the program's exit code. */
int replay_main(int argc, char **argv);

#endif
