/* gRPC on a front loop: HTTP/2 by libnghttp2, on the loop's sockets. The loop calls these functions, on its thread.
 *
 * A connection that begins with HTTP/2's preface comes here. In each turn of the loop it is read, the endpoints
 * answer, and all answers leave together in grpc_turn(). */
#ifndef TIERKV_FRONT_GRPC_FRONT_H
#define TIERKV_FRONT_GRPC_FRONT_H

#include <stdbool.h>
#include <stdint.h>

struct connection;
struct loop;

/* Serves HTTP/1.1 on the descriptor, as if that client had opened it: see relay.h. False: there is no room for
 * another connection, and the descriptor is closed. */
typedef bool grpc_adopt(const struct connection *client, int fd);

/* 0, or -1: out of memory. */
int grpc_open(struct loop *loop, grpc_adopt *adopt);
/* When all connections are closed. */
void grpc_close(struct loop *loop);

/* A new connection: takes it over if it begins with HTTP/2's preface, and else gives it to libh2o. */
void grpc_begin(struct connection *connection);
/* In each round: ends calls whose time is over, and sends what the round has brought. */
void grpc_turn(struct loop *loop);
/* Whether the next turn should not wait. */
bool grpc_is_due(const struct loop *loop);
/* For server/patrol.c: says what the connection holds, and whether it moves data. Looks after those that are idle, too. */
void grpc_look(struct connection *connection, uint64_t now_ms);

/* Tells all clients that the server stops, and ends the calls that are streams. */
void grpc_stop_begin(struct loop *loop);
/* Takes no more calls. */
void grpc_stop_go_on(struct loop *loop);
/* Whether any call waits, or any answer is not completely sent. */
bool grpc_is_busy(const struct loop *loop);
/* Ends the calls that still wait, and sends the answers. */
void grpc_stop_end(struct loop *loop);

#endif
