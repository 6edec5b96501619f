/* Lets a command report its whole rounds before a signal ends it. The signals are SIGINT, SIGTERM
 * and SIGHUP, unless the caller of the program ignores them. */
#ifndef TIERKV_BENCH_TIERBENCH_BASE_ENDING_H
#define TIERKV_BENCH_TIERBENCH_BASE_ENDING_H

/* From now on, such a signal is only noted. Another one ends the process at once, if it comes a
 * second or more later: timeout(1) sends its signal twice. */
void ending_defer(void);

/* Returns the noted signal, or 0. Any thread. */
int ending_signal(void);

/* Ends the process by the noted signal, if there is one. */
void ending_raise(void);

#endif
