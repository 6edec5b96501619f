/* Finds the route and the caller of each request, and checks the right that the route needs, before
 * the handler runs. Runs on the event loop's thread.
 *
 * The first of these credentials that is present identifies the caller:
 *
 * - a token in a place that is specific to the API;
 * - the Authorization header, with Basic, Bearer or a bare token;
 * - the connection's client certificate.
 */
#ifndef TIERKV_FRONT_HTTP_AUTHENTICATE_H
#define TIERKV_FRONT_HTTP_AUTHENTICATE_H

#include "front/http/route.h"

/* Hands the request to its API, now or later, or refuses it. */
void authenticate_request(h2o_req_t *req, struct loop *loop);

#endif
