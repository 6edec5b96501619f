/* Mutual authentication at the start of a TLS connection between peers. tls_greeting.h lists the
 * steps.
 */
#include "cluster/peer/tls_greeting.h"

#include "cluster/peer/identity.h"
#include "state/grants/authorize.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* One side's verdict on the other side's certificate. These numbers are sent over the network. */
enum answer { ANSWER_WELCOME = 1, ANSWER_NO_NODE = 2, ANSWER_OTHER_NODE = 3 };

int tls_greeting_call(struct tls_greeting *greeting, struct tls *tls,
                      const struct preamble *preamble)
{
    *greeting = (struct tls_greeting){
        .channel = tls_channel_new(tls, TLS_CALL_PEERS), .preamble = *preamble, .calls = true};
    return greeting->channel != NULL ? 0 : -1;
}

int tls_greeting_accept(struct tls_greeting *greeting, struct tls *tls)
{
    *greeting = (struct tls_greeting){.channel = tls_channel_new(tls, TLS_SERVE_PEERS)};
    return greeting->channel != NULL ? 0 : -1;
}

__attribute__((format(printf, 2, 3))) static enum tls_greeting_result
refuse(struct tls_greeting *greeting, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(greeting->refusal, sizeof(greeting->refusal), format, arguments);
    va_end(arguments);
    return TLS_GREETING_REFUSED;
}

static enum tls_greeting_result refuse_with_tls_error(struct tls_greeting *greeting)
{
    return refuse(greeting, "%s", tls_channel_failure(greeting->channel));
}

/* ---- Checking the peer's certificate ---- */

/* Returns whether a certificate with these names belongs to the node `raft_id`. The stored users
 * and roles are ignored: they may be outdated on a lagging node, and no role may let one node act
 * as another. */
static bool may_be_node(const struct tls_names *names, uint64_t raft_id)
{
    static_assert(TLS_NAME_BYTES <= GRANTS_NAME_BYTES_MAX + 1, "an identity has room for a name");
    for (size_t i = 0; i < names->n; i++) {
        const char *name = names->names[i];
        if (identity_raft_id(name) == raft_id) {
            const struct grants_scope node = {
                .shape = GRANTS_SCOPE_NODE, .from = name, .from_len = strlen(name)};
            struct grants_identity identity = {.kind = GRANTS_IDENTITY_NODE};
            memcpy(identity.name, name, node.from_len);
            return authorize(grants_empty(), &identity, GRANTS_RIGHT_JOIN, node) ==
                   GRANTS_VERDICT_ALLOWED;
        }
    }
    return false;
}

/* Checks that the peer's certificate is that of the node `raft_id`, and writes the verdict to the
 * channel. The bytes of `more` are sent only after ANSWER_WELCOME. */
static enum tls_greeting_result send_verdict(struct tls_greeting *greeting, uint64_t raft_id,
                                             const void *more, size_t more_bytes)
{
    struct tls_channel *channel = greeting->channel;
    struct tls_names *names = tls_channel_names(channel);
    unsigned char answer = ANSWER_NO_NODE;
    if (names != NULL && names->is_node) {
        answer = may_be_node(names, raft_id) ? ANSWER_WELCOME : ANSWER_OTHER_NODE;
    }
    char first[TLS_NAME_BYTES];
    snprintf(first, sizeof(first), "%s", names != NULL ? names->names[0] : "");
    free(names);
    if (tls_channel_write(channel, &answer, 1) != 0 ||
        tls_channel_write(channel, more, answer == ANSWER_WELCOME ? more_bytes : 0) != 0 ||
        tls_channel_flush(channel) != 0) {
        return refuse_with_tls_error(greeting);
    }
    switch (answer) {
    case ANSWER_NO_NODE:
        return refuse(greeting,
                      "its certificate is not a node's: it lacks a DNS name NAME" TLS_NODE_SUFFIX);
    case ANSWER_OTHER_NODE:
        return refuse(greeting, "its certificate is another node's: it names %s", first);
    default:
        return TLS_GREETING_DONE;
    }
}

static enum tls_greeting_result handshake_end(struct tls_greeting *greeting)
{
    if (greeting->calls) {
        unsigned char bytes[PREAMBLE_BYTES];
        preamble_encode(&greeting->preamble, bytes);
        return send_verdict(greeting, greeting->preamble.destination, bytes, sizeof(bytes));
    }
    /* Refuse a peer without a node certificate before reading any of its data. Checking it against
     * id 0, which no node has, sends the refusal. */
    struct tls_names *names = tls_channel_names(greeting->channel);
    const bool is_node = names != NULL && names->is_node;
    free(names);
    if (is_node) {
        return TLS_GREETING_DONE;
    }
    return send_verdict(greeting, 0, NULL, 0);
}

/* ---- Reading whether the peer accepts our certificate ---- */

/* Reads the peer's verdict on our certificate. The accepting side also reads the preamble that
 * follows it. */
static enum tls_greeting_result answer_receive(struct tls_greeting *greeting)
{
    const size_t wanted = greeting->calls ? 1 : sizeof(greeting->bytes);
    while (greeting->n < wanted) {
        const ssize_t n = tls_channel_read(greeting->channel, greeting->bytes + greeting->n,
                                           wanted - greeting->n);
        if (n == 0) {
            return TLS_GREETING_WAITS;
        }
        if (n < 0) {
            return refuse_with_tls_error(greeting);
        }
        greeting->n += (size_t)n;
        switch (greeting->bytes[0]) {
        case ANSWER_WELCOME:
            break;
        case ANSWER_NO_NODE:
            return refuse(greeting, "it refuses this node's certificate: it is not a node's");
        case ANSWER_OTHER_NODE:
            return refuse(greeting, "it refuses this node's certificate: it expects another node");
        default:
            return refuse(greeting, "it does not speak as a peer");
        }
    }
    return TLS_GREETING_DONE;
}

enum tls_greeting_result tls_greeting_step(struct tls_greeting *greeting, const void *bytes,
                                           size_t n)
{
    tls_channel_feed(greeting->channel, bytes, n);
    if (!greeting->has_shaken_hands) {
        const int shaken = tls_channel_handshake(greeting->channel);
        if (shaken == 0) {
            return TLS_GREETING_WAITS;
        }
        if (shaken < 0) {
            return refuse_with_tls_error(greeting);
        }
        if (handshake_end(greeting) == TLS_GREETING_REFUSED) {
            return TLS_GREETING_REFUSED;
        }
        greeting->has_shaken_hands = true;
    }
    const enum tls_greeting_result result = answer_receive(greeting);
    if (result != TLS_GREETING_DONE || greeting->calls) {
        return result;
    }
    if (!preamble_decode(greeting->bytes + 1, &greeting->preamble)) {
        return refuse(greeting, "it does not speak as a peer");
    }
    return send_verdict(greeting, greeting->preamble.source, NULL, 0);
}
