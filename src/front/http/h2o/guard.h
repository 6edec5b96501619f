/* Keeps input away from libh2o 2.2.5 that is known to harm it. That version is no longer
 * maintained. So the guard sees the bytes of each HTTP/2 connection before libh2o's parser does.
 *
 * Nobody has to call the guard. guard.c defines some functions of libh2o, and the library calls
 * these instead of its own. The guard passes normal input on without a copy. It removes or rewrites
 * harmful input. It ends a connection with GOAWAY and a reason (guard_streams.h).
 *
 * tests/unit/front/http/h2o/guard_faults.h lists the known faults of the library, and what stops each.
 */
#ifndef TIERKV_FRONT_HTTP_H2O_GUARD_H
#define TIERKV_FRONT_HTTP_H2O_GUARD_H

#include <stdbool.h>
#include <stdint.h>

struct connection;
struct loop;
struct st_h2o_socket_t;

/* Requests that come to nothing: the server resets them for a fault, or the client cancels them in the same read
 * that brought them. A connection may have twice its limit of streams at once, and so many more per second. Later
 * cancellations, as after a timeout, do not count. */
#define GUARD_CANCELLED_PER_S_MAX 100

/* State of one connection, only for the guard. All zeros at first. */
struct guard {
    bool past_preface;
    bool takes_no_more; /* Refuses requests on streams after the last one */
    uint32_t last_stream;
    uint32_t cancelled;    /* Requests that came to nothing and still count */
    uint64_t forgotten_ms; /* When `cancelled` was last reduced */
};

/* Whether libh2o uses the functions of this program. A server must not start without them. */
bool guard_is_linked(void);

/* The socket whose frames libh2o is parsing now on this thread. */
const struct st_h2o_socket_t *guard_parsing(void);

/* Closes the connections that take no more requests and have answered all. The loop calls it now and then. */
void guard_turn(struct loop *loop);

/* Takes the place of a cut, for a client that is too slow or holds too much. Resets the streams that wait for the
 * client, if there are others. Else ends the connection with GOAWAY, and marks it as cut. False: nothing was done,
 * because the connection is not HTTP/2 or takes no bytes. */
bool guard_cut(struct connection *connection, const char *reason);

/* guard_stop_begin() tells the clients of a loop that the server stops. Then the loop calls
 * guard_stop_go_on() in each round. It takes no more requests, and closes connections once all
 * their requests are answered. libh2o alone would also drop the rest of uploads, and cut off the
 * ends of answers. */
void guard_stop_begin(struct loop *loop);
void guard_stop_go_on(struct loop *loop);

#endif
