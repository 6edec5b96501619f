/* Makes all packets from the other hosts to one host late. Clients are not affected.
 *
 * The bridge drops the packets. A thread has copied them before, and sends the copies later. So the
 * kernel needs no netem. One host at a time; main thread only. */
#ifndef TIERKV_TESTS_DISTURBANCE_DELAY_H
#define TIERKV_TESTS_DISTURBANCE_DELAY_H

#include <stddef.h>
#include <stdint.h>

void delay_begin(size_t host, uint64_t delay_ms);
/* Also removes all other blocks of lib/hosts.h. */
void delay_end(void);

#endif
