/* The "greeting": the start of a TLS connection, in which both peers check who the other is. The
 * client is the peer that has connected.
 *
 *   step  who     what
 *   1     both    the handshake: each certificate is valid, and comes from the peers' authority
 *   2     client  one byte: whether the server's certificate is that of the wanted node. If so,
 *                 the preamble (preamble.h) follows
 *   3     server  one byte: whether the client's certificate is that of the preamble's source
 *
 * These bytes tell the other side the cause of a refusal. The client sends nothing more before step
 * 3, so a refused connection never carries a message. Host names and addresses play no part.
 *
 * This module uses no socket. After each step its caller must send the channel's output, also after
 * a refusal. Only one thread at a time may use a greeting.
 */
#ifndef TIERKV_CLUSTER_PEER_TLS_GREETING_H
#define TIERKV_CLUSTER_PEER_TLS_GREETING_H

#include "cluster/peer/preamble.h"
#include "cluster/peer/tls_channel.h"

/* The message for a peer that has closed the connection without sending a byte. */
#define GREETING_UNANSWERED "it does not speak TLS, or it has stopped"

enum greeting_result { GREETING_WAITS, GREETING_DONE, GREETING_REFUSED };

struct greeting {
    struct channel *channel;  /* The caller frees it, and may keep using it after GREETING_DONE */
    struct preamble preamble; /* On the server's side, valid only after GREETING_DONE */
    char refusal[CHANNEL_FAILURE_BYTES + TLS_NAME_BYTES]; /* The cause of GREETING_REFUSED */

    bool calls;
    bool has_shaken_hands;
    size_t n;
    unsigned char bytes[1 + PREAMBLE_BYTES];
};

/* Begin a greeting as the client, or as the server. Both return 0, or -1 if out of memory. The
 * client then calls greeting_step once without input. */
int greeting_call(struct greeting *greeting, struct tls *tls, const struct preamble *preamble);
int greeting_accept(struct greeting *greeting, struct tls *tls);
/* Continues the greeting with received bytes. After GREETING_DONE the channel may still point to an
 * unread rest of `bytes`. */
enum greeting_result greeting_step(struct greeting *greeting, const void *bytes, size_t n);

#endif
