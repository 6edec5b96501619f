/* Keys end by the cluster's own clock (replica/lease/expiry_clock.h), and clients see Unix times. These functions
 * convert between the two for the whole process. 0 means "never" in both. Any thread. */
#ifndef TIERKV_RUNTIME_EXPIRY_TIME_H
#define TIERKV_RUNTIME_EXPIRY_TIME_H

#include <stdint.h>

void expiry_time_unix_ahead_set(int64_t ahead_ms);
int64_t expiry_time_unix_ahead(void);
uint64_t expiry_time_to_unix(uint64_t expires_ms);
uint64_t expiry_time_from_unix(uint64_t unix_ms);

/* The cluster's Unix time is surely this late. UINT64_MAX, as at first: the cluster has no clock. */
void expiry_time_reached_set(uint64_t unix_ms);
/* For those who remove things by their age: a wall clock's time, but not later than the cluster's. */
uint64_t expiry_time_at_most(uint64_t wall_ms);

#endif
