/* TLS for a connection of h2_client.h. It does not check the server's certificate: the load
 * generators talk only to servers that the benchmark script has started. The program must ignore
 * SIGPIPE. */
#ifndef TIERKV_BENCH_SUITE_COMPARE_TLS_TRANSPORT_H
#define TIERKV_BENCH_SUITE_COMPARE_TLS_TRANSPORT_H

#include "tierbench/replay/h2_client.h"

struct ssl_st;

/* Switches the connection to TLS; call it before the first h2_client_work(). The handshake is a
 * full one: no session is resumed. Returns the TLS state, which the client owns. Returns NULL on
 * failure, and the caller must then close the client. */
struct ssl_st *tls_transport_begin(struct h2_client *client);

/* Continues the handshake without waiting. Returns 0 when it is complete, -1 if it has failed, or
 * else the event to poll for: POLLIN or POLLOUT. */
int tls_transport_handshake(struct ssl_st *tls);

/* Like tls_transport_begin(), but blocks for the handshake. Waits at most `timeout_ms` for each of
 * the server's messages. Returns false on failure. */
bool tls_transport_add(struct h2_client *client, unsigned timeout_ms);

#endif
