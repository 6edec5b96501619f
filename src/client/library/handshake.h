/* Configures TLS for a libcurl request, and explains its TLS errors. */
#ifndef TIERKV_CLIENT_LIBRARY_HANDSHAKE_H
#define TIERKV_CLIENT_LIBRARY_HANDSHAKE_H

#include "client/library/credentials.h"

#include <curl/curl.h>

enum handshake_fault {
    HANDSHAKE_NO_FAULT, /* No TLS error; after a broken connection, a retry may succeed */
    HANDSHAKE_PLAIN,    /* The server does not speak TLS */
    HANDSHAKE_FAILED,   /* A certificate was rejected, or a TLS file is unusable */
};

/* Makes `curl` trust the system's CAs (base/ca_certificates.h). Returns false if out of memory. */
bool handshake_trust_system(CURL *curl);

/* Sets the trusted CAs, the minimum TLS version and the client certificate. `credentials` must
 * outlive the request. Returns false if out of memory. */
bool handshake_prepare(CURL *curl, const struct credentials *credentials);

/* Classifies a failed request by libcurl's `code` and error text `detail`. For a TLS error, writes
 * the cause and the remedy into `ret_text`. The server has not seen the request in that case. */
enum handshake_fault handshake_judge(CURLcode code, const char *detail,
                                     const struct credentials *credentials, char *ret_text,
                                     size_t size);

#endif
