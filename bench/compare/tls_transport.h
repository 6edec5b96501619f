/* TLS for a connection of h2_client.h. It does not check the server's certificate: the load
 * generators talk only to servers that the benchmark script has started. The program must ignore
 * SIGPIPE. */
#ifndef TIERKV_BENCH_COMPARE_TLS_TRANSPORT_H
#define TIERKV_BENCH_COMPARE_TLS_TRANSPORT_H

#include "tierbench/replay/h2_client.h"

/* Switches the connection to TLS; call it before the first h2_client_work(). Blocks for the
 * handshake, and waits at most `timeout_ms` for each of the server's messages. Returns false on
 * failure, and the caller must then close the client. */
bool tls_transport_add(struct h2_client *client, unsigned timeout_ms);

#endif
