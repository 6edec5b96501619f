/* Paces requests by the timestamps of a trace, scaled by --speed. Any thread. */
#ifndef TIERKV_BENCH_TIERBENCH_BASE_PACE_H
#define TIERKV_BENCH_TIERBENCH_BASE_PACE_H

#include <poll.h>
#include <stdint.h>

/* Refuses --speed if the requests have no timestamps. Returns 0, or -1 after a message on stderr.
 */
int pace_check(double speed, bool timed);

/* Makes the waits of this thread end on time. By default the kernel lets them last 50 us longer. */
void pace_begin(void);

/* Returns when the request with timestamp `time_us` is due, as a time of clock_now_ns(). The replay
 * began at `began_ns`. `speed` must be above 0. */
uint64_t pace_due_ns(uint64_t began_ns, uint64_t time_us, double speed);

/* Like poll(), but returns at `due_ns` at the latest. */
int pace_poll(struct pollfd *fds, nfds_t n, uint64_t due_ns, unsigned timeout_ms);

#endif
