/* Follows the clock of a trace, for --speed. Any thread. */
#ifndef TIERKV_BENCH_TIERBENCH_BASE_PACE_H
#define TIERKV_BENCH_TIERBENCH_BASE_PACE_H

#include <poll.h>
#include <stdbool.h>
#include <stdint.h>

/* Refuses a speed for a load without times. Returns 0, or -1 after a message on stderr. */
int pace_check(double speed, bool timed);

/* Makes the waits of this thread end on time. By default the kernel lets them last 50 us longer. */
void pace_begin(void);

/* When a request is due on clock_now_ns(), if the trace began at `began_ns`. `speed` is above 0. */
uint64_t pace_due_ns(uint64_t began_ns, uint64_t time_us, double speed);

/* Like poll(), but returns at `due_ns` at the latest. */
int pace_poll(struct pollfd *fds, nfds_t n, uint64_t due_ns, unsigned timeout_ms);

#endif
