/* TLS for one connection between peers, without the socket. The caller feeds in the received bytes,
 * and takes out the bytes to send. So the Raft loop and the threads of a state transfer use the
 * same code.
 *
 * Peers use TLS 1.3 and resume no sessions: each connection checks both certificates. After a
 * failure only channel_take, channel_failure and channel_free may be called. Only one thread at a
 * time may use a channel.
 */
#ifndef TIERKV_CLUSTER_PEER_TLS_CHANNEL_H
#define TIERKV_CLUSTER_PEER_TLS_CHANNEL_H

#include "security/tls/tls.h"

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/* The first byte of every TLS connection. No plain connection begins with it. */
#define CHANNEL_FIRST_BYTE    0x16
#define CHANNEL_FAILURE_BYTES 160

struct channel;

/* Creates a channel with the currently loaded certificates. `use` is TLS_CALL_PEERS or
 * TLS_SERVE_PEERS. Returns NULL if out of memory. */
struct channel *channel_new(struct tls *tls, enum tls_use use);
/* Frees the channel, which may be NULL. */
void channel_free(struct channel *channel);

/* Lends received bytes to the channel. They must stay valid until channel_handshake or channel_read
 * returns 0. Feeding again before that drops the unread bytes, which breaks the connection. */
void channel_feed(struct channel *channel, const void *bytes, size_t n);
/* Continues the handshake. Returns 1 if it is complete, 0 if it needs more input, or -1 on failure.
 */
int channel_handshake(struct channel *channel);
/* Returns the names in the peer's verified certificate, or NULL if there are none. Call it after
 * the handshake. The caller frees the result. */
struct tls_names *channel_names(struct channel *channel);
/* Decrypts at most `n` bytes, and returns their number. Returns 0 if more input is needed, and -1
 * on failure or at the end of the connection. */
ssize_t channel_read(struct channel *channel, void *ret_bytes, size_t n);

/* Reserves output space for encrypting `n` bytes, to avoid reallocations. Returns 0 or -1. */
int channel_reserve(struct channel *channel, size_t n);
/* channel_write encrypts bytes, but buffers an incomplete TLS record. channel_flush encrypts the
 * buffered rest. Both return 0 or -1. */
int channel_write(struct channel *channel, const void *bytes, size_t n);
int channel_flush(struct channel *channel);
/* Takes out the bytes that have to be sent, or returns NULL if there are none. The caller frees
 * them. */
void *channel_take(struct channel *channel, size_t *ret_n);

/* Returns the message for the failure, in which "it" means the peer. The channel owns the string.
 */
const char *channel_failure(const struct channel *channel);

#endif
