/* What every request passes before its handler runs: it finds the route and the caller, and checks the right that the
 * route needs. Runs on the loop's thread.
 *
 * Credentials count in this order: the API's own place for a token; the field Authorization, with Basic,
 * Bearer or a bare token; the certificate of the connection. */
#ifndef TIERKV_FRONT_HTTP_AUTHENTICATE_H
#define TIERKV_FRONT_HTTP_AUTHENTICATE_H

#include "front/http/route.h"

/* Hands the request to its API, now or later, or refuses it. */
void authenticate_request(h2o_req_t *req, struct loop *loop);

#endif
