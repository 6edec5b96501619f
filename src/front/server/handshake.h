/* The start of a connection on a port with TLS.
 *
 * The first byte tells TLS from plain HTTP. Each address may begin handshakes_per_second_max handshakes in a
 * second. Further ones wait for their turn, and are refused if that is far off. A handshake that fails or is
 * abandoned counts several times. So does one that takes much processor time, since the client chooses the
 * algorithms. Runs on the loop's thread. */
#ifndef TIERKV_FRONT_SERVER_HANDSHAKE_H
#define TIERKV_FRONT_SERVER_HANDSHAKE_H

#include "front/loop/loop.h"

/* Before the server's loops start. 0, or -1: out of memory. */
int handshakes_open(struct http_server *server);
void handshakes_close(struct http_server *server);

/* Takes a new connection. Closes it, or passes it to connection_serve(). */
void handshake_begin(struct connection *connection);
/* For server/patrol.c: says what the handshake holds. Lets it go on when its turn has come, and ends it when its
 * time is over. */
void handshake_look(struct connection *connection, uint64_t now_ms);

#endif
