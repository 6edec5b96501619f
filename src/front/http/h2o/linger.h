/* Keeps a connection open for a while after the server refused its body.
 *
 * If the server closed the socket while the client still sends, the kernel would reset the
 * connection. Most clients then never read the answer. So the loop reads and discards what still
 * arrives. Only for HTTP/1.
 */
#ifndef TIERKV_FRONT_HTTP_H2O_LINGER_H
#define TIERKV_FRONT_HTTP_H2O_LINGER_H

struct connection;
struct lingering;
struct loop;

/* Call this when the last answer of a connection begins, even if the client still sends. */
void linger_prepare(struct connection *connection);
/* Call this when the connection has closed its own descriptor. Does nothing without
 * linger_prepare(). */
void linger_begin(struct connection *connection);
/* Called in each round of the loop: ends connections that linger for too long. */
void linger_check(struct loop *loop);
/* Ends them all, before the loop ends. */
void linger_end_all(struct loop *loop);

#endif
