/* The clock by which keys with a time to live end. The leader's Raft loop drives it.
 *
 * It begins with the Unix time. Then it runs evenly: when the system's clock is set, it follows at a
 * sixteenth of its own pace. So keys neither end at once nor stay for long. Pure, except for the
 * command that it changes. */
#ifndef TIERKV_REPLICA_LEASE_EXPIRY_CLOCK_H
#define TIERKV_REPLICA_LEASE_EXPIRY_CLOCK_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

/* Begins as zeros. */
struct expiry_clock {
    _Atomic int64_t
        ahead_ms; /* Of the monotonic clock. 0: it stands, for this node does not lead */
    uint64_t turned_ms;
};

/* Often, with the time of the monotonic clock and the Unix time. Returns its own time. */
uint64_t expiry_clock_turn(struct expiry_clock *clock, uint64_t now_ms, uint64_t unix_ms);
void expiry_clock_stop(struct expiry_clock *clock);
/* Any thread. Lets the times to live in a valid command count from now on, whichever clock its requester
 * had. Does nothing while the clock stands. */
void expiry_clock_set(const struct expiry_clock *clock, uint64_t now_ms, void *command);

#endif
