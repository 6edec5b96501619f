/* Accepts connections from peers, at every address of the node's name.
 *
 * The first byte tells whether a connection uses TLS. If so, the acceptor greets the caller (greeting.h).
 * If not, it reads exactly the preamble, because messages follow it. Then it hands the connection over. It
 * closes connections that begin otherwise, that the mode of TLS forbids, or that take too long.
 *
 * A flood from one address keeps no other out. If there are too many connections, the address with the most
 * loses its oldest. Each address may begin a limited number of handshakes in a second.
 *
 * Raft loop only. */
#ifndef TIERKV_CLUSTER_PEER_ACCEPTOR_H
#define TIERKV_CLUSTER_PEER_ACCEPTOR_H

#include "cluster/peer/channel.h"
#include "cluster/peer/preamble.h"

#include <stddef.h>
#include <uv.h>

struct acceptor;

/* Owns the stream, which is not being read, and the channel. With a channel, the caller has proved to be
 * the preamble's source. NULL: the connection is plain. */
typedef void (*acceptor_accepted)(void *context, const struct preamble *preamble, uv_tcp_t *stream,
                                  struct channel *channel);

/* Binds `listen` (HOST:PORT). `tls` is borrowed, and may be NULL. NULL: error_text says why. */
struct acceptor *acceptor_open(uv_loop_t *loop, const char *listen, struct tls *tls,
                               acceptor_accepted accepted, void *context, char *error_text,
                               size_t error_text_size);
/* The bound port. */
int acceptor_port(const struct acceptor *acceptor);
/* The number of preambles with a wrong checksum. */
uint64_t acceptor_damaged(const struct acceptor *acceptor);
/* Begins to accept connections. 0 or an error of libuv. */
int acceptor_start(struct acceptor *acceptor);
/* Before acceptor_start: lets the kernel take connections, which wait until then. */
void acceptor_queue(struct acceptor *acceptor);
/* `accepted` is not called any more. The acceptor frees itself when libuv has closed its sockets. */
void acceptor_close(struct acceptor *acceptor);

#endif
