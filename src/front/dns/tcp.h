/* Serves DNS queries over TCP (RFC 7766). Runs on the DNS server's thread.
 *
 * A connection has one query in progress at a time, and answers the next query only after the
 * response is sent. So each connection buffers at most one response.
 */
#ifndef TIERKV_FRONT_DNS_TCP_H
#define TIERKV_FRONT_DNS_TCP_H

#include "front/dns/answer.h"
#include "front/dns/watch.h"
#include "runtime/listeners.h"

#include <sys/queue.h>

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
    /* The list of connections, ordered by the time of their last response. */
    TAILQ_HEAD(dns_connections, dns_connection) connections;
    size_t n_connections;
    /* When to accept connections again after running out of descriptors or memory; 0 if not paused.
     */
    uint64_t paused_until_ms;
};

/* Listens on the sockets, and adds them to `epoll`. The caller still owns them. Returns 0, or -1
 * with errno. */
int dns_tcp_open(struct dns_tcp *tcp, int epoll, const struct listeners *listeners,
                 const struct dns_names *names);
/* Closes connections that have timed out, and resumes accepting after a pause. Returns the
 * milliseconds until it must be called again, or -1 if no timeout is pending. */
int dns_tcp_expire(struct dns_tcp *tcp);
void dns_tcp_close(struct dns_tcp *tcp);

#endif
