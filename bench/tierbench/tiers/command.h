/* `tierbench tiers`: plays a trace through the tier engine, once for each placement policy. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_COMMAND_H
#define TIERKV_BENCH_TIERBENCH_TIERS_COMMAND_H

/* argv[0] is the name of the command. Returns the exit status. */
int placement_main(int argc, char **argv);

#endif
