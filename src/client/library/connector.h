/* Connects to a host name in libcurl's place. After a silent address, libcurl 7.88 gives the next ones no time.
 *
 * A transfer that needs a connection runs twice. The first time, libcurl resolves the name and offers each address.
 * All are noted and declined, so the transfer fails. After connector_dial(), it runs again and gets that socket. */
#ifndef TIERKV_CLIENT_LIBRARY_CONNECTOR_H
#define TIERKV_CLIENT_LIBRARY_CONNECTOR_H

#include "base/dial.h"

#include <curl/curl.h>

/* Further addresses of a name are ignored. */
#define CONNECTOR_ADDRESSES_MAX 64

struct connector {
    struct addrinfo addresses[CONNECTOR_ADDRESSES_MAX];
    struct sockaddr_storage names[CONNECTOR_ADDRESSES_MAX];
    size_t n_addresses;
    int fd; /* Connected, and not yet taken by libcurl; else negative */
};

/* Call it before a transfer to "host:port". A numeric host is left to libcurl. */
void connector_begin(struct connector *connector, CURL *curl, const char *address);
/* Connects to one of the noted addresses. CURLE_OK: run the transfer again. */
CURLcode connector_dial(struct connector *connector, uint64_t timeout_ms,
                        const atomic_bool *cancelled);
/* Closes a socket that libcurl has not taken. */
void connector_end(struct connector *connector);

#endif
