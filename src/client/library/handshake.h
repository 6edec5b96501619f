/* TLS for a request of libcurl: its options, and what its failures mean. */
#ifndef TIERKV_CLIENT_LIBRARY_HANDSHAKE_H
#define TIERKV_CLIENT_LIBRARY_HANDSHAKE_H

#include "client/library/credentials.h"

#include <curl/curl.h>

enum handshake_fault {
    HANDSHAKE_NO_FAULT, /* Such as a broken connection: another try may succeed */
    HANDSHAKE_PLAIN,    /* The server does not speak TLS */
    HANDSHAKE_FAILED,   /* A certificate or file is wrong */
};

/* Trusts the CAs of the system (base/authorities.h). False: out of memory. */
bool handshake_trust_system(CURL *curl);

/* `credentials` must outlive the request. False: out of memory. */
bool handshake_prepare(CURL *curl, const struct credentials *credentials);

/* Judges a request that has failed with this code and this text of libcurl. For a fault it writes the
 * cause and the remedy. The server has then not seen the request. */
enum handshake_fault handshake_judge(CURLcode code, const char *detail,
                                     const struct credentials *credentials, char *ret_text,
                                     size_t size);

#endif
