/* Opens the TCP connection to a host on behalf of libcurl, so that one unresponsive address
 * does not block the others. libcurl's socket callback first collects the addresses, and later
 * hands over the connected socket. connector.h has the steps. */
#include "client/library/connector.h"

#include <errno.h>
#include <linux/tcp.h>
#include <string.h>
#include <unistd.h>

static void address_note(struct connector *connector, const struct curl_sockaddr *address)
{
    const size_t i = connector->n_addresses;
    if (i == CONNECTOR_ADDRESSES_MAX || address->addrlen > sizeof(connector->names[i])) {
        return;
    }
    memcpy(&connector->names[i], &address->addr, address->addrlen);
    connector->addresses[i] = (struct addrinfo){.ai_family = address->family,
                                                .ai_addr = (struct sockaddr *)&connector->names[i],
                                                .ai_addrlen = address->addrlen};
    if (i > 0) {
        connector->addresses[i - 1].ai_next = &connector->addresses[i];
    }
    connector->n_addresses++;
}

static curl_socket_t on_socket_wanted(void *context, curlsocktype, struct curl_sockaddr *address)
{
    struct connector *connector = context;
    const int fd = connector->fd;
    if (fd < 0) {
        address_note(connector, address);
        return CURL_SOCKET_BAD;
    }
    connector->fd = -1;
    return fd;
}

static int on_socket_taken(void *, curl_socket_t, curlsocktype)
{
    return CURL_SOCKOPT_ALREADY_CONNECTED;
}

void connector_begin(struct connector *connector, CURL *curl)
{
    connector->n_addresses = 0;
    connector->fd = -1;
    curl_easy_setopt(curl, CURLOPT_OPENSOCKETFUNCTION, on_socket_wanted);
    curl_easy_setopt(curl, CURLOPT_OPENSOCKETDATA, connector);
    curl_easy_setopt(curl, CURLOPT_SOCKOPTFUNCTION, on_socket_taken);
    /* Make libcurl offer IPv6 and IPv4 addresses alternately. */
    curl_easy_setopt(curl, CURLOPT_HAPPY_EYEBALLS_TIMEOUT_MS, 0L);
}

void connector_begin_if_named(struct connector *connector, CURL *curl, const char *address)
{
    if (*address != '[' && address[strspn(address, "0123456789.:")] != '\0') {
        connector_begin(connector, curl);
        return;
    }
    connector->n_addresses = 0;
    connector->fd = -1;
}

CURLcode connector_dial(struct connector *connector, uint64_t timeout_ms, dial_patience *goes_on,
                        void *context)
{
    connector->fd = dial_while(connector->addresses, timeout_ms, goes_on, context);
    switch (connector->fd) {
    case -ETIMEDOUT:
        return CURLE_OPERATION_TIMEDOUT;
    case -ECANCELED:
        return CURLE_ABORTED_BY_CALLBACK;
    default:
        return connector->fd >= 0 ? CURLE_OK : CURLE_COULDNT_CONNECT;
    }
}

uint32_t connector_acknowledged(int fd)
{
    struct tcp_info info = {0};
    (void)getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof(info)});
    return info.tcpi_delivered;
}

void connector_end(struct connector *connector)
{
    if (connector->fd >= 0) {
        close(connector->fd);
    }
}
