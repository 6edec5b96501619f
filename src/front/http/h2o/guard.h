/* The "guard" keeps input away from libh2o 2.2.5 that is known to harm it. That version is no
 * longer maintained. So the guard sees the bytes of each HTTP/2 connection before libh2o's parser
 * does.
 *
 * No call is needed to enable this filtering. guard.c defines some functions of libh2o, and the
 * library calls these instead of its own. The guard passes normal input on without a copy. It
 * removes or rewrites harmful input. If it must end a connection, it sends GOAWAY with a reason
 * (guard_streams.h).
 *
 * tests/unit/front/http/h2o/guard_faults.h lists the known faults of the library, and what stops
 * each.
 */
#ifndef TIERKV_FRONT_HTTP_H2O_GUARD_H
#define TIERKV_FRONT_HTTP_H2O_GUARD_H

#include <stdint.h>

struct loop_connection;
struct loop;
struct st_h2o_socket_t;

/* The rate limit for wasted requests on one connection. A request is wasted if the server resets it
 * for an error, or if the request and its cancellation arrive in the same read of the socket. A
 * connection may waste a burst of twice its stream limit, and this many more per second. Later
 * cancellations, such as after a timeout, do not count. */
#define GUARD_CANCELLED_PER_S_MAX 100

/* The guard's private state for one connection. Initialize it with zeros. */
struct guard {
    bool past_preface;
    bool takes_no_more; /* Requests on streams after `last_stream` are refused */
    uint32_t last_stream;
    uint32_t cancelled; /* Wasted requests that still count against the rate limit */
    /* When the count `cancelled`, which decays over time, was last reduced. */
    uint64_t forgotten_ms;
    struct guard_body *bodies; /* The list of the reservations for large request bodies */
};

/* Whether libh2o calls this program's overrides instead of its own functions. If not, the server
 * must not start. */
bool guard_is_linked(void);

/* The socket whose frames libh2o is parsing now on this thread. */
const struct st_h2o_socket_t *guard_parsing(void);

/* Closes the connections that accept no new requests and have answered all earlier ones. The loop
 * calls this periodically. */
void guard_turn(struct loop *loop);

/* Deals with an HTTP/2 client that is too slow or holds too much memory, more gently than by
 * shutting down its socket. If only some streams are stalled by the client, resets those. Otherwise
 * ends the connection with GOAWAY, and sets connection->cut.
 *
 * Returns false, and does nothing, if the connection is not HTTP/2, is already closing, or has a
 * write pending.
 */
bool guard_cut(struct loop_connection *connection, const char *reason);

/* These two functions shut down a loop's HTTP/2 connections gracefully. guard_stop_begin() tells
 * the clients that the server stops. The loop then calls guard_stop_go_on() in each iteration,
 * which refuses new requests, and closes each connection once all its requests are answered.
 * libh2o's own shutdown would drop the rest of uploads, and cut off the ends of responses. */
void guard_stop_begin(struct loop *loop);
void guard_stop_go_on(struct loop *loop);

#endif
