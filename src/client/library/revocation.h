/* Makes libcurl refuse a server whose certificate is in a revocation list (CRL) of the CA file. */
#ifndef TIERKV_CLIENT_LIBRARY_REVOCATION_H
#define TIERKV_CLIENT_LIBRARY_REVOCATION_H

#include <curl/curl.h>

/* Whether libcurl uses OpenSSL. The check works with no other TLS library. */
bool revocation_is_supported(void);
/* Turns the check on for the next transfer. Returns false if libcurl refuses an option. */
bool revocation_prepare(CURL *curl);

#endif
