/* Serves DNS queries over UDP. Each response is sent from the address at which its query arrived,
 * even if the socket is bound to the wildcard address. */
#include "front/dns/udp.h"

#include "runtime/metrics.h"
#include "runtime/source.h"

#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

/* The most queries that one socket may handle before the other sockets are served. */
#define QUERIES_AT_ONCE 32

/* Prepares the packet info of a received query for sending the response. The query's destination
 * address becomes the source address. The routing table chooses the interface. */
static void sender_set(struct msghdr *message)
{
    struct cmsghdr *control = message->msg_controllen > 0 ? CMSG_FIRSTHDR(message) : NULL;
    if (control == NULL) {
        return;
    }
    if (control->cmsg_level == IPPROTO_IP) {
        struct in_pktinfo *info = (struct in_pktinfo *)(void *)CMSG_DATA(control);
        info->ipi_ifindex = 0;
    } else {
        struct in6_pktinfo *info = (struct in6_pktinfo *)(void *)CMSG_DATA(control);
        info->ipi6_ifindex = 0;
    }
}

/* Whether the query comes from loopback, or from the address to which it was sent. */
static bool is_local(const struct msghdr *message)
{
    const struct source client = source_of_address(message->msg_name);
    const struct cmsghdr *control = message->msg_controllen > 0 ? CMSG_FIRSTHDR(message) : NULL;
    if (source_is_loopback(&client) || control == NULL) {
        return source_is_loopback(&client);
    }
    struct source own;
    if (control->cmsg_level == IPPROTO_IP) {
        const struct in_pktinfo *info = (const void *)CMSG_DATA(control);
        const struct sockaddr_in name = {.sin_family = AF_INET, .sin_addr = info->ipi_addr};
        own = source_of_address((const struct sockaddr *)&name);
    } else {
        const struct in6_pktinfo *info = (const void *)CMSG_DATA(control);
        memcpy(own.bytes, &info->ipi6_addr, sizeof(own.bytes));
    }
    return memcmp(&own, &client, sizeof(own)) == 0;
}

/* Receives one query and answers it. Returns false if no datagram was waiting. A response that the
 * socket does not accept at once is lost, as any datagram may be. */
static bool datagram_answer(const struct dns_udp_socket *socket)
{
    uint8_t query[DNS_QUERY_BYTES_MAX], response[DNS_UDP_BYTES_MAX];
    alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(struct in6_pktinfo))];
    struct sockaddr_storage client;
    struct iovec part = {.iov_base = query, .iov_len = sizeof(query)};
    struct msghdr message = {.msg_name = &client,
                             .msg_namelen = sizeof(client),
                             .msg_iov = &part,
                             .msg_iovlen = 1,
                             .msg_control = control,
                             .msg_controllen = sizeof(control)};
    const ssize_t n = recvmsg(socket->watch.fd, &message, MSG_DONTWAIT);
    if (n < 0) {
        return false;
    }
    metrics_add(METRIC_DNS_QUERIES_UDP, 1);
    part.iov_base = response;
    part.iov_len = dns_answer(socket->names, query, (size_t)n, true, is_local(&message), response);
    if (part.iov_len > 0) {
        sender_set(&message);
        sendmsg(socket->watch.fd, &message, MSG_DONTWAIT | MSG_NOSIGNAL);
    }
    return true;
}

static void on_readable(struct dns_watch *watch, uint32_t)
{
    for (int i = 0;
         i < QUERIES_AT_ONCE && datagram_answer(container_of(watch, struct dns_udp_socket, watch));
         i++) {
    }
}

/* Makes the socket report the destination address of each datagram. */
static int enable_packet_info(int fd)
{
    const int on = 1;
    struct sockaddr_storage name = {0};
    socklen_t length = sizeof(name);
    if (getsockname(fd, (struct sockaddr *)&name, &length) != 0) {
        return -1;
    }
    if (name.ss_family == AF_INET6) {
        return setsockopt(fd, IPPROTO_IPV6, IPV6_RECVPKTINFO, &on, sizeof(on));
    }
    return setsockopt(fd, IPPROTO_IP, IP_PKTINFO, &on, sizeof(on));
}

int dns_udp_open(struct dns_udp_socket sockets[LISTENERS_MAX], int epoll,
                 const struct listeners *listeners, const struct dns_names *names)
{
    for (size_t i = 0; i < listeners->n; i++) {
        struct dns_udp_socket *socket = &sockets[i];
        *socket =
            (struct dns_udp_socket){.watch = {listeners->fds[i], on_readable}, .names = names};
        if (enable_packet_info(listeners->fds[i]) != 0 ||
            dns_watch_set(epoll, EPOLL_CTL_ADD, &socket->watch, EPOLLIN) != 0) {
            return -1;
        }
    }
    return 0;
}
