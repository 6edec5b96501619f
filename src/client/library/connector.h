/* Connects to a host instead of libcurl. This works around libcurl 7.88, which leaves no time
 * for the other addresses of a name if one address does not respond. It also does not tell when
 * TCP's handshake is complete, as long as that of TLS goes on.
 *
 * A transfer that needs a new connection runs twice:
 *
 * 1. libcurl resolves the name, and asks for a socket for each address. The connector records the
 *    addresses and declines, so the transfer fails.
 * 2. connector_dial() connects to one of the addresses.
 * 3. The transfer runs again, and libcurl gets that socket.
 */
#ifndef TIERKV_CLIENT_LIBRARY_CONNECTOR_H
#define TIERKV_CLIENT_LIBRARY_CONNECTOR_H

#include "base/dial.h"

#include <curl/curl.h>

/* The most addresses that are tried for one host name. Further ones are ignored. */
#define CONNECTOR_ADDRESSES_MAX 64

struct connector {
    struct addrinfo addresses[CONNECTOR_ADDRESSES_MAX];
    struct sockaddr_storage names[CONNECTOR_ADDRESSES_MAX];
    size_t n_addresses;
    int fd; /* The connected socket until libcurl takes it; otherwise negative */
};

/* Installs the socket callbacks before a transfer. */
void connector_begin(struct connector *connector, CURL *curl);
/* The same, but libcurl connects by itself if the host of `address`, which is "host:port", is an IP
 * address. */
void connector_begin_if_named(struct connector *connector, CURL *curl, const char *address);
/* Connects to one of the recorded addresses, like dial_while(). After CURLE_OK, the caller runs the transfer again. */
CURLcode connector_dial(struct connector *connector, uint64_t timeout_ms, dial_patience *goes_on,
                        void *context);
/* Returns a number that rises while the peer acknowledges packets of the TCP socket `fd`. */
uint32_t connector_acknowledged(int fd);
/* Closes a socket that libcurl has not taken. */
void connector_end(struct connector *connector);

#endif
