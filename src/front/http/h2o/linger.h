/* Lingering close: keeps a connection open for a while after the server has sent its last response.
 *
 * If the server closed the socket while the client is still sending, the kernel would reset the
 * connection. Most clients would then never read the response. So the event loop reads and discards
 * further input.
 *
 * An HTTP/1 connection lingers after its request body was refused. The time and the number of such
 * connections are limited. At shutdown every connection lingers. The loop accepts no new
 * connections then, and the shutdown deadline is the only limit.
 */
#ifndef TIERKV_FRONT_HTTP_H2O_LINGER_H
#define TIERKV_FRONT_HTTP_H2O_LINGER_H

#include <stdint.h>

struct loop_connection;
struct loop;

/* Duplicates the connection's descriptor, so that it can linger later. Call this when the last
 * response begins, even if the client is still sending. */
void linger_prepare(struct loop_connection *connection);
/* Shuts the socket down for writing, and starts to discard its input. Call this when the connection
 * has closed its own descriptor. Does nothing unless linger_prepare() was called. */
void linger_begin(struct loop_connection *connection);
/* Closes the connections that have lingered for too long. Called in each iteration of the loop. */
void linger_check(struct loop *loop);
/* Returns whether the client has received all output, and the socket has been idle for `quiet_ms`.
 * Also returns true if the client is gone, or has acknowledged nothing in the `stopping_ms` since
 * the server began to stop. `fd` must already be shut down for writing. Any thread may call this.
 */
bool linger_is_delivered(int fd, uint64_t stopping_ms, uint32_t quiet_ms);
/* At shutdown, closes the lingering connections for which linger_is_delivered() is true. Returns
 * true if no lingering connection is left. */
bool linger_settle(struct loop *loop, uint64_t stopping_ms);
/* Closes all lingering connections. Call this before the loop ends. */
void linger_end_all(struct loop *loop);

#endif
