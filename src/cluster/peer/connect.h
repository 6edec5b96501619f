/* One attempt to connect to a peer: resolves the host name, and connects to the first of its
 * addresses that answers. Each step has a timeout. A DNS look-up that times out keeps running, and
 * a later attempt uses its result. Raft loop only. */
#ifndef TIERKV_CLUSTER_PEER_CONNECT_H
#define TIERKV_CLUSTER_PEER_CONNECT_H

#include <uv.h>

struct connect;

/* Called with the result of an attempt. The callback takes ownership of `stream`, which is NULL on
 * failure. `late` means that connecting has timed out. `refused` means that all addresses have
 * failed, and at least one has refused or reset the connection. */
typedef void (*connect_done)(void *owner, uv_tcp_t *stream, bool late, bool refused);

/* Begins to connect to `address` (HOST:PORT), and later calls `done` once. `first` selects which of
 * the host's IP addresses is tried first, counted from 0. Returns NULL if the address is invalid,
 * or if out of memory. */
struct connect *connect_begin(uv_loop_t *loop, const char *address, unsigned first,
                              connect_done done, void *owner);
/* Cancels and frees the attempt, without calling `done`. */
void connect_cancel(struct connect *connect);

#endif
