/* Serves DNS queries over UDP. Runs on the DNS server's thread. */
#ifndef TIERKV_FRONT_DNS_UDP_H
#define TIERKV_FRONT_DNS_UDP_H

#include "front/dns/answer.h"
#include "front/dns/watch.h"
#include "runtime/listeners.h"

struct dns_udp_socket {
    struct dns_watch watch;
    const struct dns_names *names;
};

/* Adds the sockets to `epoll`. The caller still owns them. Returns 0, or -1 with errno. */
int dns_udp_open(struct dns_udp_socket sockets[LISTENERS_MAX], int epoll,
                 const struct listeners *listeners, const struct dns_names *names);

#endif
