/* `tierbench tiers`: plays a trace through the tier engine, once for each placement policy. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_COMMAND_H
#define TIERKV_BENCH_TIERBENCH_TIERS_COMMAND_H

/* Runs the command, and returns its exit status. argv[0] is the name of the command. */
int placement_main(int argc, char **argv);

#endif
