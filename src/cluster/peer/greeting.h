/* The beginning of a connection with TLS, in which both peers check who the other is.
 *
 *   step  who       what
 *   1     both      the handshake: each certificate is valid, and comes from the peers' authority
 *   2     caller    one byte: whether the acceptor's certificate is that of the wanted node. If so, the
 *                   preamble follows
 *   3     acceptor  one byte: whether the caller's certificate is that of the preamble's source
 *
 * The bytes tell the other side the cause of a refusal. The caller sends nothing more before step 3, so a
 * refused connection never carries a message. Host names and addresses play no part.
 *
 * No socket: after each call the owner sends the channel's output, also after a refusal. One thread at a
 * time. */
#ifndef TIERKV_CLUSTER_PEER_GREETING_H
#define TIERKV_CLUSTER_PEER_GREETING_H

#include "cluster/peer/channel.h"
#include "cluster/peer/preamble.h"

/* Why a caller gives up a peer that has closed the connection without a byte. */
#define GREETING_UNANSWERED "it does not speak TLS, or it has stopped"

enum greeting_result { GREETING_WAITS, GREETING_DONE, GREETING_REFUSED };

struct greeting {
    struct channel *channel;  /* The owner frees it, or goes on with it after GREETING_DONE */
    struct preamble preamble; /* For the acceptor it is valid after GREETING_DONE */
    char refusal[CHANNEL_FAILURE_BYTES + TLS_NAME_BYTES]; /* The cause of GREETING_REFUSED */

    bool calls;
    bool has_shaken_hands;
    size_t n;
    unsigned char bytes[1 + PREAMBLE_BYTES];
};

/* These begin a greeting. 0, or -1: out of memory. The caller's first step needs no bytes. */
int greeting_call(struct greeting *greeting, struct tls *tls, const struct preamble *preamble);
int greeting_accept(struct greeting *greeting, struct tls *tls);
/* Goes on with bytes that have arrived. After GREETING_DONE the channel may still need them. */
enum greeting_result greeting_step(struct greeting *greeting, const void *bytes, size_t n);

#endif
