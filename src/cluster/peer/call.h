/* One attempt to get a connection to a peer: connects (connect.h), and greets it if there is TLS
 * (greeting.h). Each of the two has a time limit.
 *
 * With TLS_OPTIONAL, a peer that closes the connection without sending a byte is called again at once,
 * without TLS. No other failure leads to that, and the next attempt begins with TLS again. Failed greetings
 * are logged. Raft loop only. */
#ifndef TIERKV_CLUSTER_PEER_CALL_H
#define TIERKV_CLUSTER_PEER_CALL_H

#include "cluster/peer/channel.h"
#include "cluster/peer/notices.h"
#include "cluster/peer/preamble.h"

#include <raft.h>
#include <uv.h>

struct call;

/* What all calls of a node share. The owner sets the members above `notices`. */
struct calls {
    uv_loop_t *loop;
    struct tls *tls; /* Borrowed; may be NULL */
    /* Fills in the preamble for a connection to that peer. */
    void (*introduce)(void *context, raft_id peer, struct preamble *preamble);
    void *context;
    struct notices notices;
};

/* Receives the connected stream, which is not being read, and owns it and the channel. With a channel the
 * preamble has been sent; without one it has not. No stream: the attempt has failed; `try_other`: at an
 * address that the next attempt should not begin with; `refused`: the connection was refused, or has ended before the
 * peer's first byte. */
typedef void (*call_done)(void *owner, uv_tcp_t *stream, struct channel *channel, bool try_other,
                          bool refused);

/* `address` and `first` are those of connect_begin; the address must stay. `done` is called later, once.
 * NULL: the address is not valid, or memory is short. */
struct call *call_begin(struct calls *calls, raft_id peer, const char *address, unsigned first,
                        call_done done, void *owner);
/* `done` is not called any more. */
void call_cancel(struct call *call);

#endif
