/* Rejects HTTP/1 input that libh2o must not accept: requests that a proxy in front may parse
 * differently (RFC 9112, sections 3.2, 5.2, 7.1 and 11.2), and chunked bodies with endless extensions or
 * trailers. No call is needed to enable the checks: they override functions that libh2o calls. */
#ifndef TIERKV_FRONT_HTTP_H2O_GUARD_HTTP1_H
#define TIERKV_FRONT_HTTP_H2O_GUARD_HTTP1_H

/* Returns whether the dynamic linker resolves libh2o's parser functions to our overrides. */
bool guard_http1_is_linked(void);

#endif
