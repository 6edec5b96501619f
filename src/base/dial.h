/* Connects to the first address of a host that answers. It blocks, so the Raft loop uses peer/connect.h instead.
 *
 * The attempts begin one after the other and overlap, as in RFC 8305. So a silent address costs little time, and a
 * distant one is not given up early. */
#ifndef TIERKV_BASE_DIAL_H
#define TIERKV_BASE_DIAL_H

#include <netdb.h>
#include <stdatomic.h>
#include <stdint.h>

/* Returns a connected socket that does not block, which the caller closes, or a negative errno: -ETIMEDOUT after
 * `timeout_ms`, -ECANCELED once *stopping is set, -ECONNREFUSED if all addresses have failed and one has refused. */
int dial(const struct addrinfo *addresses, uint64_t timeout_ms, const atomic_bool *stopping);

#endif
