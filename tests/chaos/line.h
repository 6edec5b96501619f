/* The lines between the hosts: they make packets late, or flip bits in them. Clients are not affected.
 *
 * The bridge does not forward the packets. A thread has copied them before, and sends the copies through the
 * bridge, where they meet cuts and losses. So the kernel needs no netem. Main thread only. */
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

/* Once in a round, before the other functions. From now on all packets between hosts take so long; it may be 0. */
void line_open(uint64_t delay_ms);
uint64_t line_round_trip_ms(void);

/* Adds faults to the line from the other hosts to this one. One host at a time. */
void line_begin(size_t host, struct line_faults faults);
/* Returns how many bits have flipped. */
uint64_t line_end(void);

#endif
