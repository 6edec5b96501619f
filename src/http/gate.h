/* What every request passes before its handler runs: the gate finds the caller, and checks the right that the
 * route needs. Runs on the loop's thread.
 *
 * Credentials count in this order: the API's own place for a token; the field Authorization, with Basic,
 * Bearer or a bare token; the certificate of the connection. */
#ifndef TIERKV_HTTP_GATE_H
#define TIERKV_HTTP_GATE_H

#include "http/route.h"

#define RIGHTS_PUBLIC 0 /* Anybody may ask, and credentials are not looked at */
/* Of a body or a message to such a route. The longest name and password fit, however they are escaped */
#define PUBLIC_BODY_BYTES_MAX 8192

/* Checks the right of a row, as caller_check() does. Requests that need RIGHT_ADMIN or RIGHT_JOIN go to the
 * audit trail as `what`. For gRPC, too. */
enum verdict gate_check(struct loop *loop, const struct caller *caller, const struct route *row,
                        h2o_iovec_t method, h2o_iovec_t what);
/* A node that was removed never learns of rights that end. So it only lets itself be monitored. */
bool gate_is_shut(struct loop *loop, const struct route *row);

/* Hands the request to its API, now or later, or refuses it. */
void gate_pass(h2o_req_t *req, struct loop *loop);

#endif
