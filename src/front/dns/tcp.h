/* Queries by TCP (RFC 7766). The server's thread.
 *
 * A connection has one query in progress at a time, and reads the next one when its client has taken the
 * response. So each holds one response at most. */
#ifndef TIERKV_FRONT_DNS_TCP_H
#define TIERKV_FRONT_DNS_TCP_H

#include "front/dns/answer.h"
#include "front/dns/watch.h"
#include "runtime/listeners.h"

#include <stdbool.h>

struct dns_connection;

struct dns_tcp_listener {
    struct dns_watch watch;
    struct dns_tcp *tcp;
};

struct dns_tcp {
    const struct dns_names *names;
    int epoll;
    struct dns_tcp_listener listeners[LISTENERS_MAX];
    size_t n_listeners;
    struct dns_connection *oldest, *newest; /* By their last response */
    size_t n_connections;
    uint64_t paused_until_ms; /* There were no more descriptors; or 0 */
};

/* Watches the sockets, which stay the caller's, and listens. Returns 0, or -1 with errno. */
int dns_tcp_open(struct dns_tcp *tcp, int epoll, const struct listeners *listeners,
                 const struct dns_names *names);
/* Closes connections that took too long. Returns the milliseconds until the next call is due; -1: none
 * is. */
int dns_tcp_expire(struct dns_tcp *tcp);
void dns_tcp_close(struct dns_tcp *tcp);

#endif
