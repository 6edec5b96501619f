/* The server for clients: several event loop threads that speak HTTP/1.1, HTTP/2 and gRPC. */
#ifndef TIERKV_FRONT_SERVER_SERVER_H
#define TIERKV_FRONT_SERVER_SERVER_H

#include "front/loop/options.h"

struct front_server;

/* Binds the sockets and starts the threads. On failure error_text explains why. */
int front_server_start(const struct front_server_options *options, struct front_server **ret_server,
                       char *error_text, size_t error_text_size);
/* The memory that is charged to the budget of buffers_bytes_max. Any thread. */
size_t front_server_buffers_bytes(const struct front_server *server);
/* The memory that the kernel holds for the clients' sockets, as last measured. Any thread. */
size_t front_server_socket_bytes(const struct front_server *server);
/* Sets how much memory the node has for those sockets. Beyond that, the server closes connections
 * whose queues do not move. There is no limit before the first call. Any thread. */
void front_server_sockets_limit(struct front_server *server, size_t bytes);
/* Measures how full the tiers are. While they have much room, cached lists report fewer accesses to
 * them (core/kv/list_accesses.h). Call it several times a second, and not from an event loop. */
void front_server_tiers_measure(struct front_server *server);
/* Stops accepting connections. Waits at most `drain_ms` for requests in progress, and answers the
 * rest with 503. Then closes all connections and joins the threads. A client that does not read its
 * response can delay this by another second.
 *
 * The replica must still be running, but need not reply: it may still hold operations afterwards.
 * After this call the server no longer reads the engine.
 */
void front_server_stop(struct front_server *server, uint32_t drain_ms);
/* Frees the server, and the operations that the replica has sent back to it. First stop the server
 * and then the replica, which sends back all pending operations when it stops. `server` may be
 * NULL. */
void front_server_free(struct front_server *server);

#endif
