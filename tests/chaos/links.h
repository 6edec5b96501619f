/* Narrow and lossy links between the hosts. Clients are not affected. Main thread only. */
#ifndef TIERKV_TESTS_DISTURBANCE_LINKS_H
#define TIERKV_TESTS_DISTURBANCE_LINKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* All that the other hosts send to this one shares the rate, behind a queue of 150 kB. Returns false
 * if the kernel lacks the queueing discipline HTB or the classifier u32. */
bool links_narrow(size_t host, unsigned mbit_per_s);
/* Bytes that a narrow link has carried to the host's port for peers. */
uint64_t links_carried(size_t host);
/* Does nothing if the link is not narrow. */
void links_widen(size_t host);

/* Drops this share of the packets between the host and the others, in both directions. */
void links_lose(size_t host, unsigned percent);
/* Ends all losses. Returns how many packets were lost. */
uint64_t links_keep(void);

#endif
