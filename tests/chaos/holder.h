/* The holder of a lock, who renews its lease only at one leader, even when others have replaced that leader.
 * Main thread only, and one at a time. */
#ifndef TIERKV_TESTS_CHAOS_HOLDER_H
#define TIERKV_TESTS_CHAOS_HOLDER_H

#include <stddef.h>
#include <stdint.h>

/* Takes a new lock. */
void holder_begin(size_t leader);
/* Renews the lease again and again for this time. */
void holder_renew(uint64_t duration_ms);
/* A rival waits for the lock through that node. It must not get it within the TTL of the last renewal. */
void holder_judge(size_t node);

#endif
