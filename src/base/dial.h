/* Opens a TCP connection to whichever address of a host answers first. dial() blocks, so the thread
 * that runs Raft uses peer/connect.h instead.
 *
 * The attempts begin one after the other and overlap, as in RFC 8305 (Happy Eyeballs). So an
 * address that never answers costs little time, and a slow address is not given up early.
 */
#ifndef TIERKV_BASE_DIAL_H
#define TIERKV_BASE_DIAL_H

#include <netdb.h>
#include <stdatomic.h>
#include <stdint.h>

/* Returns a connected non-blocking socket, which the caller closes, or a negative errno: -ETIMEDOUT
 * after `timeout_ms`, -ECANCELED once *stopping is set, -ECONNREFUSED if all addresses have failed
 * and at least one has refused the connection. */
int dial(const struct addrinfo *addresses, uint64_t timeout_ms, const atomic_bool *stopping);

/* A callback that returns false to cancel the attempts. */
typedef bool dial_patience(void *context);
/* Like dial(), but calls `goes_on` every few milliseconds instead of reading a flag. */
int dial_while(const struct addrinfo *addresses, uint64_t timeout_ms, dial_patience *goes_on,
               void *context);

#endif
