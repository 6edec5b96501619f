/* TLS for one connection between peers, without the socket. The caller feeds in the received bytes,
 * and takes out the bytes to send. So the Raft loop and the threads of a state transfer use the
 * same code.
 *
 * Peers use TLS 1.3 and resume no sessions: each connection checks both certificates. After a
 * failure only tls_channel_take, tls_channel_failure and tls_channel_free may be called. Only one thread at a
 * time may use a channel.
 */
#ifndef TIERKV_CLUSTER_PEER_TLS_CHANNEL_H
#define TIERKV_CLUSTER_PEER_TLS_CHANNEL_H

#include "security/tls/tls.h"

#include <stddef.h>
#include <sys/types.h>

/* The first byte of every TLS connection. No plain connection begins with it. */
#define TLS_CHANNEL_FIRST_BYTE    0x16
#define TLS_CHANNEL_FAILURE_BYTES 160

struct tls_channel;

/* Creates a channel with the currently loaded certificates. `use` is TLS_CALL_PEERS or
 * TLS_SERVE_PEERS. Returns NULL if out of memory. */
struct tls_channel *tls_channel_new(struct tls *tls, enum tls_use use);
/* Frees the channel, which may be NULL. */
void tls_channel_free(struct tls_channel *channel);

/* Lends received bytes to the channel. They must stay valid until tls_channel_handshake or tls_channel_read
 * returns 0. Feeding again before that drops the unread bytes, which breaks the connection. */
void tls_channel_feed(struct tls_channel *channel, const void *bytes, size_t n);
/* Continues the handshake. Returns 1 if it is complete, 0 if it needs more input, or -1 on failure.
 */
int tls_channel_handshake(struct tls_channel *channel);
/* Returns the names in the peer's verified certificate, or NULL if there are none. Call it after
 * the handshake. The caller frees the result. */
struct tls_names *tls_channel_names(struct tls_channel *channel);
/* Whether the peer's certificate is still valid. If not, all reads and writes fail. */
bool tls_channel_is_trusted(struct tls_channel *channel);
/* Decrypts at most `n` bytes, and returns their number. Returns 0 if more input is needed, and -1
 * on failure or at the end of the connection. */
ssize_t tls_channel_read(struct tls_channel *channel, void *ret_bytes, size_t n);

/* Reserves output space for encrypting `n` bytes, to avoid reallocations. Returns 0 or -1. */
int tls_channel_reserve(struct tls_channel *channel, size_t n);
/* tls_channel_write encrypts bytes, but buffers an incomplete TLS record. tls_channel_flush encrypts the
 * buffered rest. Both return 0 or -1. */
int tls_channel_write(struct tls_channel *channel, const void *bytes, size_t n);
int tls_channel_flush(struct tls_channel *channel);
/* Takes out the bytes that have to be sent, or returns NULL if there are none. The caller frees
 * them. */
void *tls_channel_take(struct tls_channel *channel, size_t *ret_n);

/* Returns the message for the failure, in which "it" means the peer. The channel owns the string.
 */
const char *tls_channel_failure(const struct tls_channel *channel);

#endif
