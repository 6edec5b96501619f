/* One attempt to connect to a peer: resolves the name, and connects to the first of its addresses
 * that answers. Both have a time limit. A look-up that takes longer serves a later attempt. Raft loop only. */
#ifndef TIERKV_CLUSTER_PEER_CONNECT_H
#define TIERKV_CLUSTER_PEER_CONNECT_H

#include <stdbool.h>
#include <uv.h>

struct connect;

/* Receives the connected stream, and owns it. NULL: nobody answered; `late`: within the time; `refused`: all addresses
 * have failed, and one of them has refused or reset the connection. */
typedef void (*connect_done)(void *owner, uv_tcp_t *stream, bool late, bool refused);

/* Begins with the address number `first` of the name, where 0 is the first one. `done` is called
 * later, once. NULL: the address (HOST:PORT) is not valid, or memory is short. */
struct connect *connect_begin(uv_loop_t *loop, const char *address, unsigned first,
                              connect_done done, void *owner);
/* `done` is not called any more. */
void connect_cancel(struct connect *connect);

#endif
