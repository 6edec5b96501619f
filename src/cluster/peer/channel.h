/* TLS for one connection between peers, without the socket: the owner brings the bytes that have arrived,
 * and takes those that have to leave. So the Raft loop and the threads of a transfer use the same code.
 *
 * Peers use TLS 1.3 and resume no sessions: each connection checks both certificates. After a failure only
 * channel_take, channel_failure and channel_free may follow. One thread at a time. */
#ifndef TIERKV_CLUSTER_PEER_CHANNEL_H
#define TIERKV_CLUSTER_PEER_CHANNEL_H

#include "security/tls/tls.h"

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#define CHANNEL_FIRST_BYTE    0x16 /* Of each connection with TLS. A preamble begins otherwise */
#define CHANNEL_FAILURE_BYTES 160

struct channel;

/* With the present certificates, for TLS_CALL_PEERS or TLS_SERVE_PEERS. NULL: out of memory. */
struct channel *channel_new(struct tls *tls, enum tls_use use);
/* `channel` may be NULL. */
void channel_free(struct channel *channel);

/* Lends the channel bytes that have arrived. It needs them until channel_handshake or channel_read returns
 * 0. The next call drops those that are left, and the connection then fails. */
void channel_feed(struct channel *channel, const void *bytes, size_t n);
/* 1: the handshake is complete. 0: it needs more bytes. -1: it has failed. */
int channel_handshake(struct channel *channel);
/* Whom the other side has proved to be, after the handshake. The caller frees it. NULL: nobody. */
struct tls_names *channel_names(struct channel *channel);
/* Decrypts at most n bytes, and returns their number. 0: it needs more bytes. -1: a failure, or the end. */
ssize_t channel_read(struct channel *channel, void *ret_bytes, size_t n);

/* Prepares memory for n bytes of channel_write, so that the output is not moved. 0 or -1. */
int channel_reserve(struct channel *channel, size_t n);
/* Encrypts the bytes. Those of several calls fill whole records, until channel_flush. 0 or -1. */
int channel_write(struct channel *channel, const void *bytes, size_t n);
int channel_flush(struct channel *channel);
/* The bytes that have to be sent. The caller frees them. NULL: there are none. */
void *channel_take(struct channel *channel, size_t *ret_n);

/* The cause of the failure, as words about the other side. Valid as long as the channel. */
const char *channel_failure(const struct channel *channel);

#endif
