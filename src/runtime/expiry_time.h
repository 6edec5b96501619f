/* Converts expiry times between the cluster's own clock (replica/lease/expiry_clock.h), by which
 * keys expire, and the Unix time that clients see. In both, 0 means "never". The two clocks differ
 * by an offset, which is set for the whole process. Any thread may call these functions. */
#ifndef TIERKV_RUNTIME_EXPIRY_TIME_H
#define TIERKV_RUNTIME_EXPIRY_TIME_H

#include <stdint.h>

void expiry_time_unix_ahead_set(int64_t ahead_ms);
int64_t expiry_time_unix_ahead(void);
uint64_t expiry_time_to_unix(uint64_t expires_ms);
uint64_t expiry_time_from_unix(uint64_t unix_ms);

/* Records a Unix time that the cluster's clock has certainly reached. UINT64_MAX, the initial
 * value, means that the cluster has no clock. */
void expiry_time_reached_set(uint64_t unix_ms);
/* Returns `wall_ms`, or the time that the cluster has certainly reached if that is earlier. Code
 * that deletes data by age uses this as the current time. */
uint64_t expiry_time_at_most(uint64_t wall_ms);

/* Records the time of the cluster's clock, or 0 if this node does not know it. */
void expiry_time_now_set(uint64_t time_ms);
/* Returns the last recorded time of the cluster's clock, or else an estimate from the wall clock.
 * Delete nothing because of it. */
uint64_t expiry_time_now(void);

#endif
