/* Resolves host names without blocking the caller on a name server. Any thread.
 *
 * A look-up cannot be interrupted. So each name gets a thread of its own, which may outlive the
 * caller. Every request starts or joins a fresh look-up. If that look-up is slow, or no name server
 * responds, the caller gets the previous result.
 */
#ifndef TIERKV_RUNTIME_RESOLVER_H
#define TIERKV_RUNTIME_RESOLVER_H

#include "runtime/address.h"

#include <netdb.h>
#include <stdatomic.h>

#define RESOLVER_POLL_MS 5
#define RESOLVER_FOREVER UINT64_MAX

/* Resolves an address without blocking. `asked_ns` is clock_now_ns() from before the first call for
 * this request. Returns 0 and a list of TCP addresses, which the caller releases with free().
 * Returns EAI_INPROGRESS if the caller must call again, or else an error code of getaddrinfo(). */
int resolver_poll(const struct address *address, uint64_t asked_ns, struct addrinfo **ret_found);
/* Repeats resolver_poll() until it has a result, `ms` have passed, or *stopping is set. `stopping`
 * may be NULL. */
int resolver_wait(const struct address *address, uint64_t ms, const atomic_bool *stopping,
                  struct addrinfo **ret_found);

#endif
