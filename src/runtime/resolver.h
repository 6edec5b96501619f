/* Finds the addresses of hosts, so that nobody has to wait for a name server. Any thread.
 *
 * A look-up cannot be interrupted. It runs on a thread of its own, one for each name, and outlives those who have
 * asked. Each question gets a new answer. But while that is late, or if no name server answers, the last one stands. */
#ifndef TIERKV_RUNTIME_RESOLVER_H
#define TIERKV_RUNTIME_RESOLVER_H

#include "runtime/address.h"

#include <netdb.h>
#include <stdatomic.h>

#define RESOLVER_POLL_MS 5
#define RESOLVER_FOREVER UINT64_MAX

/* Never blocks. `asked_ns` is clock_now_ns() before the first call for this question. Returns 0 and addresses for TCP,
 * which the caller gives to free(); EAI_INPROGRESS: call again; or another code of getaddrinfo(). */
int resolver_poll(const struct address *address, uint64_t asked_ns, struct addrinfo **ret_found);
/* The same, but waits for `ms` at most, or until *stopping, which may be NULL. */
int resolver_wait(const struct address *address, uint64_t ms, const atomic_bool *stopping,
                  struct addrinfo **ret_found);

#endif
