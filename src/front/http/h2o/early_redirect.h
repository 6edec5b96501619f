/* Redirects HTTP/1 clients before they send a body.
 *
 * A client can ask first whether it should send the body (Expect: 100-continue). A node that would
 * redirect it to the leader does so at once, instead of answering 100. The client then still has
 * the whole body, even if it came from a pipe and cannot be read twice.
 *
 * HTTP/2 clients get the 100 and send the body: libcurl 7.88 may hang after an early redirect over
 * HTTP/2.
 */
#ifndef TIERKV_FRONT_HTTP_H2O_EARLY_REDIRECT_H
#define TIERKV_FRONT_HTTP_H2O_EARLY_REDIRECT_H

#include "front/loop/loop.h"

/* Redirects the socket's current request, if it writes keys and must go to the leader. Call this
 * when libh2o is about to send "100 Continue". Returns true if the request was redirected instead.
 */
bool early_redirect_send(h2o_socket_t *socket);

/* Whether the request is to be redirected early. No endpoint may see it, because its body is
 * missing. */
bool early_redirect_is_due(const h2o_req_t *req);
/* The request that libh2o is reading from this socket, or NULL. */
h2o_req_t *early_request_find(const h2o_socket_t *socket);
/* Passes a request whose body has not been read to the server's handler. The body is set to NULL
 * with this `length`, which tells the handler how to respond. The connection closes after the
 * response. */
void early_answer(h2o_req_t *req, size_t length);

#endif
