/* This node's certificates and authorities, as contexts of OpenSSL.
 *
 * A thread reads the files again when they change. New connections then get new contexts, and open ones
 * keep theirs. Files that do not fit together change nothing, and are reported in the log.
 *
 * A certificate is a node's if the peers' authority has signed it and it has the DNS name NAME.node.tierkv.
 * So a client's certificate never passes for a node's, even if both come from one authority.
 *
 * Any thread may call these functions. In place of a struct tls they take NULL: there is no TLS. */
#ifndef TIERKV_SECURITY_TLS_TLS_H
#define TIERKV_SECURITY_TLS_TLS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define TLS_NODE_SUFFIX ".node.tierkv"
#define TLS_NAME_BYTES  129 /* With the NUL */

struct text;
struct ssl_ctx_st; /* SSL_CTX */
struct ssl_st;     /* SSL */
struct tls;

enum tls_side { TLS_CLIENTS, TLS_PEERS, TLS_SIDES };
enum tls_mode { TLS_OFF, TLS_OPTIONAL, TLS_REQUIRED };
enum tls_use {
    TLS_SERVE_CLIENTS, /* Asks for a certificate of either authority, and does without */
    TLS_SERVE_PEERS,   /* Needs a certificate of the peers' authority */
    TLS_CALL_PEERS,    /* The same */
    TLS_USES,
};

struct tls_side_options {
    enum tls_mode mode;
    const char *certificate, *key, *authority; /* Paths. Only the clients' authority may be empty */
    const char *host; /* At which clients are sent to this node. NULL: it is not checked */
};

/* Whom a certificate names: at least one name. One block of malloc, with the texts. */
struct tls_names {
    bool is_node;
    size_t n;
    /* Of a node: NAME for each NAME.node.tierkv. Else the common name, then the alternative names: DNS, URI
     * and e-mail. Names that are too long or have a NUL are left out. */
    const char *names[];
};

/* Copies the options. *ret_tls is NULL if both sides are off. 0, or -1 with one sentence that names the
 * file and the cause. */
int tls_open(const struct tls_side_options sides[static TLS_SIDES], struct tls **ret_tls,
             char *error_text, size_t error_text_size);
void tls_close(struct tls *tls);

enum tls_mode tls_mode(const struct tls *tls, enum tls_side side);
/* Valid as long as `tls`, which must not be NULL. */
const struct tls_side_options *tls_side_options(const struct tls *tls, enum tls_side side);
/* Whether the certificate that this node shows to its peers is that of the node with this name. If so, later
 * certificates must have the name, too. */
bool tls_claim_node(struct tls *tls, const char *name);
/* The first node that this certificate names. False: there is none. */
bool tls_node_name(struct tls *tls, char ret_name[static TLS_NAME_BYTES]);
/* The present context, for a side that is not off. The caller has a reference: SSL_CTX_free(). */
struct ssl_ctx_st *tls_context(struct tls *tls, enum tls_use use);
/* Whom the other side has proved to be, after the handshake. The caller frees it. NULL: nobody, or no memory. */
struct tls_names *tls_names_of(struct tls *tls, struct ssl_st *connection);
/* Whether these are a node's names, and this is one of them. `names` may be NULL. */
bool tls_names_have_node(const struct tls_names *names, const char *name);
/* The Unix time at which the first certificate or authority expires. INT64_MAX: there is none. */
int64_t tls_expiry_s(struct tls *tls);
/* Adds the times at which certificates and authorities expire. */
void tls_metrics_render(struct tls *tls, struct text *text);

#endif
