/* The gRPC server of one event loop. It speaks HTTP/2 through libnghttp2, on the loop's sockets.
 * The loop calls these functions on its own thread.
 *
 * This module takes over each connection that begins with the HTTP/2 preface. In each iteration
 * (turn) of the loop, the connections are read and the endpoints respond. grpc_turn() then sends
 * all responses together.
 */
#ifndef TIERKV_FRONT_GRPC_FRONT_H
#define TIERKV_FRONT_GRPC_FRONT_H

#include <stdint.h>

struct loop_connection;
struct loop;

/* A callback that serves HTTP/1.1 on `fd` as if `client` had opened that connection. HTTP/2
 * requests that are not gRPC are forwarded through `fd` (relay.h). If there is no room for another
 * connection, the callback closes `fd` and returns false. */
typedef bool grpc_adopt(const struct loop_connection *client, int fd);

/* Sets up the gRPC state of the loop. Returns 0, or -1 if memory runs out. */
int grpc_open(struct loop *loop, grpc_adopt *adopt);
/* Frees the gRPC state of the loop. All connections must be closed first. */
void grpc_close(struct loop *loop);

/* Detects the protocol of a new connection. Takes the connection over if it begins with the HTTP/2
 * preface, and otherwise passes it to libh2o. */
void grpc_begin(struct loop_connection *connection);
/* Ends the calls whose deadline has passed, and sends all pending output. The loop calls this in
 * each iteration. */
void grpc_turn(struct loop *loop);
/* Whether an HTTP/2 connection has pending work, so that the loop's next iteration should not
 * block. */
bool grpc_is_due(const struct loop *loop);
/* The periodic check of a gRPC connection, called by server/connection_monitor.c. Records in
 * `connection` how much memory it holds, and whether it is receiving or sending. If the node has
 * been without a Raft leader for too long, ends the streaming calls whose clients require a leader.
 * An unfit node (unfit.h) ends all of them. Pings or closes an idle connection. */
void grpc_look(struct loop_connection *connection, uint64_t now_ms);

/* First step of a shutdown: sends all clients a shutdown notice, and ends the streaming calls. */
void grpc_stop_begin(struct loop *loop);
/* Second step of a shutdown: sends the final GOAWAY, after which no new calls are accepted. */
void grpc_stop_go_on(struct loop *loop);
/* Whether any call is still open, or any response is not completely sent. */
bool grpc_is_busy(const struct loop *loop);
/* Last step of a shutdown: ends the calls that are still open, and sends their responses. */
void grpc_stop_end(struct loop *loop);

#endif
