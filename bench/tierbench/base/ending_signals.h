/* Lets a command report its completed rounds of measurement before a signal ends it. Handles
 * SIGINT, SIGTERM and SIGHUP, unless the program was started with them ignored. */
#ifndef TIERKV_BENCH_TIERBENCH_BASE_ENDING_SIGNALS_H
#define TIERKV_BENCH_TIERBENCH_BASE_ENDING_SIGNALS_H

/* Installs handlers that only note the first signal. A further signal ends the process at once, but
 * only if it comes at least a second later, because timeout(1) sends its signal twice. */
void ending_defer(void);

/* Returns the noted signal, or 0. Any thread. */
int ending_signal(void);

/* Ends the process by the noted signal, if there is one. */
void ending_raise(void);

#endif
