/* This node's certificates and certificate authorities, as OpenSSL contexts.
 *
 * A thread reads the files again when they change. New connections then get new contexts. Open ones
 * keep theirs, and go on only while tls_still_trusts() says so. Files that do not fit together
 * change nothing, and are reported in the log.
 *
 * A certificate is a node's if the peers' authority has signed it and it has the DNS name
 * NAME.node.tierkv. So a client's certificate never passes for a node's, even if both come from one
 * authority.
 *
 * Any thread may call these functions. A NULL `tls` means that TLS is off.
 */
#ifndef TIERKV_SECURITY_TLS_TLS_H
#define TIERKV_SECURITY_TLS_TLS_H

#include <stddef.h>
#include <stdint.h>

#define TLS_NODE_SUFFIX ".node.tierkv"
#define TLS_NAME_BYTES  129 /* The longest name, with its NUL */

struct text;
struct ssl_ctx_st; /* SSL_CTX */
struct ssl_st;     /* SSL */
struct tls;

enum tls_side { TLS_CLIENTS, TLS_PEERS, TLS_SIDES };
enum tls_mode { TLS_OFF, TLS_OPTIONAL, TLS_REQUIRED };
enum tls_use {
    /* A client may show a certificate, from the clients' or the peers' authority. */
    TLS_SERVE_CLIENTS,
    TLS_SERVE_PEERS, /* The calling node needs a certificate from the peers' authority */
    TLS_CALL_PEERS,  /* The called node needs a certificate from the peers' authority */
    TLS_USES,
};

struct tls_side_options {
    enum tls_mode mode;
    /* Paths of the PEM files. With TLS on, only the clients' `authority` may be empty. */
    const char *certificate, *key, *authority;
    /* The advertised host, which the certificate should name. NULL skips that check. */
    const char *host;
};

/* The names in a certificate, at least one. The struct and its strings are one allocation. */
struct tls_names {
    bool is_node;
    size_t n;
    /* For a node's certificate: NAME for each DNS name NAME.node.tierkv. For a client's: the common
     * name, and then the alternative names: DNS, URI and e-mail. Names that are too long or have a
     * NUL are left out. */
    const char *names[];
};

/* Reads the files and starts the reloading thread. Copies the options. *ret_tls is NULL if TLS is
 * off for both clients and peers. Returns 0, or -1 with a message that names the file and the
 * cause. */
int tls_open(const struct tls_side_options sides[static TLS_SIDES], struct tls **ret_tls,
             char *error_text, size_t error_text_size);
void tls_close(struct tls *tls);

enum tls_mode tls_mode(const struct tls *tls, enum tls_side side);
/* Returns the options of one side, clients or peers. They are valid as long as `tls`, which must
 * not be NULL. */
const struct tls_side_options *tls_side_options(const struct tls *tls, enum tls_side side);
/* Returns whether the certificate that this node shows to its peers has the node name `name`. If
 * so, later reloads refuse a peer certificate that lacks this name. */
bool tls_claim_node(struct tls *tls, const char *name);
/* Copies the first node name from this node's peer certificate. Returns false if there is none. */
bool tls_node_name(struct tls *tls, char ret_name[static TLS_NAME_BYTES]);
/* Returns the current context, or NULL if its side has no TLS. The caller releases it with
 * SSL_CTX_free(). */
struct ssl_ctx_st *tls_context(struct tls *tls, enum tls_use use);
/* Returns the names that the remote certificate has proved in the handshake. The caller frees them.
 * Returns NULL if there are none, or no memory. */
struct tls_names *tls_names_of(struct tls *tls, struct ssl_st *connection);
/* Whether the remote certificate of an open connection would still pass the handshake. It does not
 * after its revocation or expiry, or the removal of its authority. The connection must then carry
 * no further data. True if there is no such certificate.
 *
 * The first call after a reload verifies the certificate; all others only read the clock. Only the
 * thread that uses `connection` may call. */
bool tls_still_trusts(struct tls *tls, struct ssl_st *connection);
/* Whether `names` belong to a node and include `name`. `names` may be NULL. */
bool tls_names_have_node(const struct tls_names *names, const char *name);
/* The Unix time at which the first certificate or authority expires. INT64_MAX: there is none. */
int64_t tls_expiry_s(struct tls *tls);
/* Appends the metrics on the expiry and revocation of certificates. */
void tls_metrics_render(struct tls *tls, struct text *text);

#endif
