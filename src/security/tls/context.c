/* Builds the OpenSSL contexts for clients and peers, verifies the other side's certificate, and
 * tests new contexts with a handshake in memory. */
#include "security/tls/context.h"

#include "base/clock.h"
#include "security/tls/names.h"

#include <openssl/err.h>
#include <string.h>

#define CIPHERS_1_2           "ECDHE+AES128+AESGCM:ECDHE+AESGCM:ECDHE+CHACHA20"
#define CIPHERS_1_3           "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256"
#define CHAIN_BYTES_MAX       32768
#define CHAIN_DEPTH_MAX       8
#define SECURITY_LEVEL        2     /* 112 bits: RSA from 2,048 bits on, and no SHA-1 */
#define TRIAL_BYTES           65536 /* Buffer size of a trial handshake, for each direction */
#define TRIAL_ROUNDS_MAX      16
#define NAMED_AUTHORITIES_MAX 32

/* The certificate authorities that one context trusts. Freed with that context. */
struct trust {
    enum tls_use use;
    uint64_t generation; /* Of the material that has the authorities */
    struct verifier verifiers[TLS_SIDES];
};

/* The result of the certificate check, stored in the TLS session and its tickets. Only this process
 * can read or make those tickets. */
struct proof {
    int64_t until_s;
    uint64_t generation; /* Of the trust that has made the check */
    enum { PROVED_NOBODY, PROVED_CLIENT, PROVED_NODE } kind;
};

enum tls_side context_side(enum tls_use use)
{
    return use == TLS_SERVE_PEERS || use == TLS_CALL_PEERS ? TLS_PEERS : TLS_CLIENTS;
}

/* ---- The other side's certificate ---- */

static int verify_by(const struct trust *trust, enum tls_side side, X509_STORE_CTX *check,
                     struct proof *proof)
{
    return verifier_check(&trust->verifiers[side], X509_STORE_CTX_get0_cert(check),
                          X509_STORE_CTX_get0_untrusted(check), X509_STORE_CTX_get0_param(check),
                          &proof->until_s);
}

static int proof_make(const struct trust *trust, X509_STORE_CTX *check, struct proof *proof)
{
    struct tls_names *names = names_read(X509_STORE_CTX_get0_cert(check), true);
    const bool names_node = names != NULL;
    free(names);
    const bool is_for_peers = context_side(trust->use) == TLS_PEERS;
    proof->generation = trust->generation;
    if (names_node || is_for_peers) {
        const int result = verify_by(trust, TLS_PEERS, check, proof);
        if (result == X509_V_OK && names_node) {
            proof->kind = PROVED_NODE;
            return result;
        }
        if (result != X509_V_OK && (is_for_peers || result == X509_V_ERR_CERT_REVOKED)) {
            return result;
        }
    }
    const int result = verify_by(trust, TLS_CLIENTS, check, proof);
    proof->kind = result == X509_V_OK ? PROVED_CLIENT : PROVED_NOBODY;
    return is_for_peers ? X509_V_OK : result;
}

static int on_certificate(X509_STORE_CTX *check, void *trust)
{
    const SSL *connection = X509_STORE_CTX_get_ex_data(check, SSL_get_ex_data_X509_STORE_CTX_idx());
    struct proof proof;
    memset(&proof, 0, sizeof(proof));
    int result = proof_make(trust, check, &proof);
    if (result == X509_V_OK &&
        SSL_SESSION_set1_ticket_appdata(SSL_get_session(connection), &proof, sizeof(proof)) != 1) {
        result = X509_V_ERR_OUT_OF_MEM;
    }
    X509_STORE_CTX_set_error(check, result);
    return result == X509_V_OK;
}

static bool proof_of(SSL_SESSION *session, struct proof *ret_proof)
{
    void *bytes;
    size_t n;
    if (session == NULL || SSL_SESSION_get0_ticket_appdata(session, &bytes, &n) != 1 ||
        n != sizeof(*ret_proof)) {
        return false;
    }
    memcpy(ret_proof, bytes, n);
    return true;
}

static bool proof_has_expired(const struct proof *proof)
{
    return (int64_t)(clock_wall_ms() / 1000) >= proof->until_s;
}

/* Decides whether a session ticket may be used. After its certificate has expired, the ticket is
 * ignored, which leads to a full handshake. */
static SSL_TICKET_RETURN on_ticket(SSL *, SSL_SESSION *session, const unsigned char *, size_t,
                                   SSL_TICKET_STATUS status, void *)
{
    struct proof proof;
    if ((status != SSL_TICKET_SUCCESS && status != SSL_TICKET_SUCCESS_RENEW) ||
        (proof_of(session, &proof) && proof_has_expired(&proof))) {
        return SSL_TICKET_RETURN_IGNORE_RENEW;
    }
    return status == SSL_TICKET_SUCCESS ? SSL_TICKET_RETURN_USE : SSL_TICKET_RETURN_USE_RENEW;
}

struct tls_names *context_names_of(SSL *connection)
{
    const X509 *certificate = SSL_get0_peer_certificate(connection);
    struct proof proof;
    if (certificate == NULL || !proof_of(SSL_get_session(connection), &proof) ||
        proof.kind == PROVED_NOBODY) {
        return NULL;
    }
    return names_read(certificate, proof.kind == PROVED_NODE);
}

static int trust_index;

static void trust_free(void *, void *data, CRYPTO_EX_DATA *, int, long, void *)
{
    struct trust *trust = data;
    if (trust != NULL) {
        verifier_close(&trust->verifiers[TLS_CLIENTS]);
        verifier_close(&trust->verifiers[TLS_PEERS]);
        free(trust);
    }
}

static void trust_index_draw(void)
{
    trust_index = SSL_CTX_get_ex_new_index(0, NULL, NULL, NULL, trust_free);
}

static bool trust_set(SSL_CTX *context, const struct material *material, enum tls_use use)
{
    struct trust *trust = calloc(1, sizeof(*trust));
    if (trust == NULL || SSL_CTX_set_ex_data(context, trust_index, trust) != 1) {
        free(trust);
        return false;
    }
    trust->use = use;
    trust->generation = material->generation;
    int mode = SSL_VERIFY_NONE;
    for (enum tls_side side = 0; side < TLS_SIDES; side++) {
        if (!verifier_copy(&material->sides[side].verifier, &trust->verifiers[side])) {
            return false;
        }
        mode = trust->verifiers[side].store != NULL ? SSL_VERIFY_PEER : mode;
    }
    if (context_side(use) == TLS_PEERS) {
        mode = SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    }
    SSL_CTX_set_verify(context, mode, NULL);
    SSL_CTX_set_cert_verify_callback(context, on_certificate, trust);
    return true;
}

/* ---- Checking the certificate of an open connection again ---- */

enum tls_use context_use_of(const SSL *connection)
{
    const struct trust *trust = SSL_CTX_get_ex_data(SSL_get_SSL_CTX(connection), trust_index);
    return trust->use;
}

bool context_proof_is_outdated(const SSL *connection, uint64_t generation)
{
    struct proof proof;
    return proof_of(SSL_get_session(connection), &proof) && proof.kind != PROVED_NOBODY &&
           (proof.generation < generation || proof_has_expired(&proof));
}

/* Gives `check` the remote certificates, and the demands that OpenSSL makes in a handshake.
 *
 * A resumed session lacks the intermediates that the client has sent. If the node lacks them too,
 * the check fails, and the client sends them again with its next connection. */
static bool check_prepare(X509_STORE_CTX *check, SSL *connection)
{
    const char *purpose = SSL_is_server(connection) ? "ssl_client" : "ssl_server";
    if (X509_STORE_CTX_init(check, NULL, SSL_get0_peer_certificate(connection),
                            SSL_get_peer_cert_chain(connection)) != 1 ||
        X509_STORE_CTX_set_default(check, purpose) != 1) {
        return false;
    }
    X509_VERIFY_PARAM *demands = X509_STORE_CTX_get0_param(check);
    X509_VERIFY_PARAM_set_auth_level(demands, SSL_get_security_level(connection));
    return X509_VERIFY_PARAM_set1(demands, SSL_get0_param(connection)) == 1;
}

bool context_proof_renew(const SSL_CTX *current, SSL *connection)
{
    SSL_SESSION *session = SSL_get_session(connection);
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    struct proof former, proof;
    memset(&proof, 0, sizeof(proof));
    const bool holds =
        check != NULL && proof_of(session, &former) && check_prepare(check, connection) &&
        proof_make(SSL_CTX_get_ex_data(current, trust_index), check, &proof) == X509_V_OK &&
        proof.kind == former.kind &&
        SSL_SESSION_set1_ticket_appdata(session, &proof, sizeof(proof)) == 1;
    X509_STORE_CTX_free(check);
    ERR_clear_error();
    return holds;
}

/* ---- Options of the context that serves clients ---- */

/* Announces the accepted authorities to clients. Browsers and Java choose their certificate by
 * these names. If there are too many for a handshake, none is announced. */
static bool authorities_name(SSL_CTX *context, const struct material *material)
{
    const STACK_OF(X509) *of_clients = material->sides[TLS_CLIENTS].authorities.certificates;
    const STACK_OF(X509) *of_peers = material->sides[TLS_PEERS].authorities.certificates;
    if (sk_X509_num(of_clients) + sk_X509_num(of_peers) > NAMED_AUTHORITIES_MAX) {
        return true;
    }
    bool ok = true;
    for (int i = 0; ok && i < sk_X509_num(of_clients); i++) {
        ok = SSL_CTX_add_client_CA(context, sk_X509_value(of_clients, i)) == 1;
    }
    for (int i = 0; ok && i < sk_X509_num(of_peers); i++) {
        X509 *authority = sk_X509_value(of_peers, i);
        bool is_named = false;
        for (int j = 0; j < sk_X509_num(of_clients); j++) {
            is_named = is_named || X509_cmp(authority, sk_X509_value(of_clients, j)) == 0;
        }
        ok = is_named || SSL_CTX_add_client_CA(context, authority) == 1;
    }
    return ok;
}

static int on_protocols(SSL *, const unsigned char **ret_name, unsigned char *ret_len,
                        const unsigned char *offered, unsigned offered_len, void *ours)
{
    unsigned char *name;
    if (SSL_select_next_proto(&name, ret_len, ours, (unsigned)strlen(ours), offered, offered_len) !=
        OPENSSL_NPN_NEGOTIATED) {
        return SSL_TLSEXT_ERR_ALERT_FATAL;
    }
    *ret_name = name;
    return SSL_TLSEXT_ERR_OK;
}

static bool clients_set(SSL_CTX *context, const struct material *material)
{
    static char protocols[] = "\2h2\10http/1.1\10http/1.0";
    static const unsigned char session_context[] = "tierkv";
    SSL_CTX_set_alpn_select_cb(context, on_protocols, protocols);
    /* Frees a connection's buffers while it is idle. This saves memory, since most connections are
     * idle. */
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
    return SSL_CTX_set_session_id_context(context, session_context, sizeof(session_context)) == 1 &&
           SSL_CTX_set_num_tickets(context, 1) == 1 &&
           SSL_CTX_set_session_ticket_cb(context, NULL, on_ticket, NULL) == 1 &&
           authorities_name(context, material);
}

/* ---- Building an OpenSSL context ---- */

static bool profile_set(SSL_CTX *context)
{
    SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION |
                                     SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
    SSL_CTX_set_mode(context, SSL_MODE_NO_AUTO_CHAIN);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_max_cert_list(context, CHAIN_BYTES_MAX);
    SSL_CTX_set_verify_depth(context, CHAIN_DEPTH_MAX);
    /* Only raise the security level. This machine's OpenSSL configuration may demand a higher one.
     */
    if (SSL_CTX_get_security_level(context) < SECURITY_LEVEL) {
        SSL_CTX_set_security_level(context, SECURITY_LEVEL);
    }
    return (SSL_CTX_get_min_proto_version(context) >= TLS1_2_VERSION ||
            SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1) &&
           SSL_CTX_set_cipher_list(context, CIPHERS_1_2) == 1 &&
           SSL_CTX_set_ciphersuites(context, CIPHERS_1_3) == 1 &&
           SSL_CTX_set_max_early_data(context, 0) == 1;
}

static bool own_set(SSL_CTX *context, const struct material_of_side *side)
{
    const STACK_OF(X509) *chain = side->chain.certificates;
    bool ok = SSL_CTX_use_certificate(context, sk_X509_value(chain, 0)) == 1 &&
              SSL_CTX_use_PrivateKey(context, side->key) == 1;
    for (int i = 1; ok && i < sk_X509_num(chain); i++) {
        ok = SSL_CTX_add1_chain_cert(context, sk_X509_value(chain, i)) == 1;
    }
    return ok;
}

/* Disables session resumption between peers. Their connections are few and last long, so each gets
 * a full handshake with a certificate check. */
static bool peers_set(SSL_CTX *context)
{
    SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
    return SSL_CTX_set_num_tickets(context, 0) == 1;
}

static bool side_set(SSL_CTX *context, const struct material *material, enum tls_side side)
{
    if (side == TLS_PEERS) {
        return peers_set(context);
    }
    return clients_set(context, material);
}

SSL_CTX *context_new(const struct material *material, enum tls_use use, const char *path,
                     struct tls_problem *problem)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, trust_index_draw);
    const enum tls_side side = context_side(use);
    SSL_CTX *context =
        SSL_CTX_new(use == TLS_CALL_PEERS ? TLS_client_method() : TLS_server_method());
    if (context != NULL && profile_set(context) && own_set(context, &material->sides[side]) &&
        trust_set(context, material, use) && side_set(context, material, side)) {
        return context;
    }
    const char *reason = ERR_reason_error_string(ERR_peek_last_error());
    tls_problem_set(problem, path, "OpenSSL refuses the certificate: %s",
                    reason != NULL ? reason : "out of memory");
    SSL_CTX_free(context);
    return NULL;
}

/* ---- A trial handshake ---- */

/* Runs a handshake between two connections in memory. Returns NULL, or the cause of its failure. */
static const char *hands_shake(SSL *client, SSL *server)
{
    for (int i = 0; i < TRIAL_ROUNDS_MAX && ERR_peek_error() == 0; i++) {
        const bool connected = SSL_connect(client) == 1;
        if (ERR_peek_error() == 0 && SSL_accept(server) == 1 && connected) {
            return NULL;
        }
    }
    const long result = SSL_get_verify_result(client) != X509_V_OK ? SSL_get_verify_result(client)
                                                                   : SSL_get_verify_result(server);
    const char *reason = ERR_reason_error_string(ERR_peek_error());
    return SSL_get_verify_mode(client) != SSL_VERIFY_NONE && result != X509_V_OK
               ? X509_verify_cert_error_string(result)
           : reason != NULL ? reason
                            : "it does not end";
}

int context_try(SSL_CTX *calling, SSL_CTX *serving, const char *path, struct tls_problem *problem)
{
    SSL_CTX *plain = NULL;
    if (calling == NULL) {
        plain = SSL_CTX_new(TLS_client_method());
    }
    SSL *client = SSL_new(calling != NULL ? calling : plain), *server = SSL_new(serving);
    BIO *near, *far;
    const char *cause = "out of memory";
    if (client != NULL && server != NULL &&
        (calling == NULL || SSL_set_min_proto_version(client, TLS1_3_VERSION) == 1) &&
        BIO_new_bio_pair(&near, TRIAL_BYTES, &far, TRIAL_BYTES) == 1) {
        SSL_set_bio(client, near, near);
        SSL_set_bio(server, far, far);
        ERR_clear_error();
        cause = hands_shake(client, server);
    }
    SSL_free(client);
    SSL_free(server);
    SSL_CTX_free(plain);
    ERR_clear_error();
    if (cause == NULL) {
        return 0;
    }
    return tls_problem_set(problem, path, "a handshake with %s would fail: %s",
                           calling != NULL ? "peers" : "clients", cause);
}
