/* Narrow, lossy and rejecting links between the hosts. Clients are not affected. Main thread only. */
#ifndef TIERKV_TESTS_DISTURBANCE_LINKS_H
#define TIERKV_TESTS_DISTURBANCE_LINKS_H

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

/* For line.h: the bridge forwards no packets to this host, until links_forward(). */
void links_divert(size_t host);
void links_forward(void);

/* In the place of `other`: all hosts. */
#define LINKS_ALL SIZE_MAX
/* Connections by who has opened them: the other host, or this one. */
#define LINKS_INCOMING 1u
#define LINKS_OUTGOING 2u
/* The host's firewall refuses new connections of peers, and resets open ones at their next packet. */
void links_reject(size_t host, size_t other, unsigned directions);
/* Empties the host's firewall. */
void links_accept(size_t host);
/* Resets the host's open connections of peers, both ways. Returns how many: none if the kernel lacks
 * INET_DIAG_DESTROY. */
uint64_t links_reset(size_t host, size_t other);
/* All other hosts reset and refuse their connections to this one, and drop what would tell it so. Returns as
 * links_reset(). */
uint64_t links_shun(size_t host);

#endif
