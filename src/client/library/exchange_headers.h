/* Writes the headers of a request, and reads those of a response. No I/O. */
#ifndef TIERKV_CLIENT_LIBRARY_EXCHANGE_HEADERS_H
#define TIERKV_CLIENT_LIBRARY_EXCHANGE_HEADERS_H

#include "client/library/exchange.h"

#include <curl/curl.h>

/* Builds the list of request headers. `asks` adds "Expect: 100-continue". Returns NULL if out of memory. */
struct curl_slist *exchange_headers_make(const struct exchange_request *request,
                                         const struct credentials *credentials, bool asks);

/* Returns the value of a response header, or NULL. libcurl owns it until the next request. */
const char *exchange_header(CURL *curl, const char *name);

/* Whether the response has the headers of a TierKV node. A gateway may strip custom headers, so two
 * standard headers with a node's values count too. */
bool exchange_headers_show_node(CURL *curl);

/* Fills the fields of `answer` that come from the response's headers. */
void exchange_headers_read(CURL *curl, struct exchange_answer *answer);

#endif
