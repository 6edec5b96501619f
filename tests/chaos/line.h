/* A faulty line from the other hosts to one host: it makes packets late, or flips bits in them.
 * Clients are not affected.
 *
 * The bridge drops the packets. A thread has copied them before, and sends the copies. So the kernel
 * needs no netem. One host at a time; main thread only. */
#ifndef TIERKV_TESTS_DISTURBANCE_LINE_H
#define TIERKV_TESTS_DISTURBANCE_LINE_H

#include <stddef.h>
#include <stdint.h>

struct line_faults {
    uint64_t delay_ms;
    /* About so often one bit flips in the data of the peers' protocol, unseen by TCP. 0: never */
    uint64_t flip_every_ms;
    uint64_t seed;
};

void line_begin(size_t host, struct line_faults faults);
/* Also removes all other blocks of lib/hosts.h. Returns how many bits have flipped. */
uint64_t line_end(void);

#endif
