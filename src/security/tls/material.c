/* See material.h. */
#include "security/tls/material.h"

#include "base/clock.h"
#include "base/log.h"
#include "security/tls/expiry.h"
#include "security/tls/names.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

/* ---- Authorities ---- */

/* An authority needs no revocation list. An outdated list still holds, and locks nobody else out. */
static int verify_forgive(int ok, X509_STORE_CTX *check)
{
    const int error = X509_STORE_CTX_get_error(check);
    return ok || error == X509_V_ERR_UNABLE_TO_GET_CRL || error == X509_V_ERR_CRL_HAS_EXPIRED ||
           error == X509_V_ERR_CRL_NOT_YET_VALID;
}

int material_verify(X509_STORE *store, X509 *certificate, STACK_OF(X509) * others,
                    const X509_VERIFY_PARAM *demands, int64_t *ret_until_s)
{
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    int result = X509_V_ERR_OUT_OF_MEM;
    ERR_set_mark();
    if (check != NULL && X509_STORE_CTX_init(check, store, certificate, others) == 1 &&
        X509_VERIFY_PARAM_set1(X509_STORE_CTX_get0_param(check), demands) == 1) {
        if (X509_verify_cert(check) == 1) {
            *ret_until_s = expiry_first_s(X509_STORE_CTX_get0_chain(check));
            result = X509_V_OK;
        } else {
            const int error = X509_STORE_CTX_get_error(check);
            result = error != X509_V_OK ? error : X509_V_ERR_UNSPECIFIED;
        }
    }
    ERR_pop_to_mark();
    X509_STORE_CTX_free(check);
    return result;
}

/* Each certificate of the file is trusted, also an intermediate one without its root. */
static bool store_fill(X509_STORE *store, const struct pem_certificates *file)
{
    unsigned long flags = X509_V_FLAG_PARTIAL_CHAIN;
    bool ok = true;
    for (int i = 0; ok && i < sk_X509_num(file->certificates); i++) {
        ok = X509_STORE_add_cert(store, sk_X509_value(file->certificates, i)) == 1;
    }
    for (int i = 0; ok && i < sk_X509_CRL_num(file->revocations); i++) {
        ok = X509_STORE_add_crl(store, sk_X509_CRL_value(file->revocations, i)) == 1;
        flags |= X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL;
    }
    X509_STORE_set_verify_cb(store, verify_forgive);
    return ok && X509_STORE_set_flags(store, flags) == 1;
}

static int authorities_read(const char *path, struct side_material *side, int64_t now_s,
                            struct tls_problem *problem)
{
    if (pem_certificates_read(path, &side->authorities, problem) != 0) {
        return -1;
    }
    side->store = X509_STORE_new();
    if (side->store == NULL || !store_fill(side->store, &side->authorities)) {
        return tls_problem_set(problem, path, "out of memory");
    }
    for (int i = 0; i < sk_X509_num(side->authorities.certificates); i++) {
        if (expiry_check(sk_X509_value(side->authorities.certificates, i), path, now_s, problem) ==
            0) {
            return 0;
        }
    }
    return -1;
}

/* ---- This node's certificates ---- */

static X509 *certificate_of(const struct side_material *side)
{
    return sk_X509_value(side->chain.certificates, 0);
}

static int key_check(const struct tls_side_options *options, const struct side_material *side,
                     struct tls_problem *problem)
{
    for (int i = 0; i < sk_X509_num(side->chain.certificates); i++) {
        if (X509_check_private_key(sk_X509_value(side->chain.certificates, i), side->key) == 1) {
            return i == 0
                       ? 0
                       : tls_problem_set(problem, options->certificate,
                                         "this node's certificate must be the first of the file");
        }
    }
    return tls_problem_set(problem, options->key, "the key does not fit the certificate in %s",
                           options->certificate);
}

static int purpose_check(const char *path, X509 *certificate, enum tls_side side,
                         struct tls_problem *problem)
{
    if (X509_check_purpose(certificate, X509_PURPOSE_SSL_SERVER, 0) != 1) {
        return tls_problem_set(problem, path,
                               "the certificate is not for servers: it lacks the usage serverAuth");
    }
    if (side == TLS_PEERS && X509_check_purpose(certificate, X509_PURPOSE_SSL_CLIENT, 0) != 1) {
        return tls_problem_set(problem, path,
                               "the certificate lacks the usage clientAuth, which a node needs to "
                               "call its peers");
    }
    return 0;
}

/* The peers are expected to have the same authorities, and would refuse this node. */
static int signature_check(const struct tls_side_options *options, const struct side_material *side,
                           struct tls_problem *problem)
{
    int64_t until_s;
    const int result = material_verify(side->store, certificate_of(side), side->chain.certificates,
                                       X509_VERIFY_PARAM_lookup("default"), &until_s);
    /* The other revocations of the same list must hold here, too. The peers refuse this node. */
    if (result == X509_V_OK || result == X509_V_ERR_CERT_REVOKED) {
        return 0;
    }
    return tls_problem_set(problem, options->certificate,
                           "no authority in %s vouches for the certificate: %s", options->authority,
                           X509_verify_cert_error_string(result));
}

static int same_node_check(const char *path, const X509 *certificate, const X509 *previous,
                           struct tls_problem *problem)
{
    struct tls_names before, now;
    if (previous == NULL || !names_read(previous, true, &before)) {
        return 0;
    }
    names_read(certificate, true, &now);
    for (size_t i = 0; i < before.n; i++) {
        if (names_contain(&now, before.names[i])) {
            return 0;
        }
    }
    return tls_problem_set(problem, path, "the certificate lacks the DNS name %s" TLS_NODE_SUFFIX,
                           before.names[0]);
}

static bool names_host(X509 *certificate, const char *host)
{
    return X509_check_ip_asc(certificate, host, 0) == 1 ||
           X509_check_host(certificate, host, 0, 0, NULL) == 1;
}

/* A proxy may stand in front of the node. So only a renewal that would lock out the clients is refused. */
static int host_check(const struct tls_side_options *options, X509 *certificate, X509 *previous,
                      struct tls_problem *problem)
{
    if (*options->host == '\0' || names_host(certificate, options->host)) {
        return 0;
    }
    if (previous != NULL && names_host(previous, options->host)) {
        return tls_problem_set(problem, options->certificate,
                               "the certificate lacks the host %s of http-address", options->host);
    }
    log_warning("the certificate lacks the host of http-address: clients and nodes that are sent "
                "there will refuse it",
                LOG_TEXT("file", options->certificate), LOG_TEXT("host", options->host),
                LOG_TEXT("advice", "tierkv certificates node NAME HOST... --renew"));
    return 0;
}

static int own_read(const struct tls_side_options *options, enum tls_side which, X509 *previous,
                    struct side_material *side, int64_t now_s, struct tls_problem *problem)
{
    const char *path = options->certificate;
    if (pem_certificates_read(path, &side->chain, problem) != 0 ||
        pem_key_read(options->key, &side->key, problem) != 0 ||
        key_check(options, side, problem) != 0 ||
        purpose_check(path, certificate_of(side), which, problem) != 0) {
        return -1;
    }
    if (expiry_check(certificate_of(side), path, now_s, problem) != 0) {
        /* One that has expired in use must not hold up the renewal of the other files. */
        return previous != NULL && X509_cmp(previous, certificate_of(side)) == 0 ? 0 : -1;
    }
    if (which == TLS_CLIENTS) {
        return host_check(options, certificate_of(side), previous, problem);
    }
    if (side->store == NULL) {
        return tls_problem_set(problem, path, "TLS between peers needs an authority, too");
    }
    return signature_check(options, side, problem) != 0
               ? -1
               : same_node_check(path, certificate_of(side), previous, problem);
}

int material_read(const struct tls_side_options options[static TLS_SIDES],
                  const struct material *previous, struct material *ret_material,
                  struct tls_problem *problem)
{
    const int64_t now_s = (int64_t)(clock_wall_ms() / 1000);
    *ret_material = (struct material){0};
    for (enum tls_side i = 0; i < TLS_SIDES; i++) {
        struct side_material *side = &ret_material->sides[i];
        /* Nodes come to the clients' ports even if TLS between peers is off. */
        const bool trusts = options[i].mode != TLS_OFF || i == TLS_PEERS;
        if (trusts && *options[i].authority != '\0' &&
            authorities_read(options[i].authority, side, now_s, problem) != 0) {
            return -1;
        }
        if (options[i].mode != TLS_OFF &&
            own_read(&options[i], i, previous != NULL ? certificate_of(&previous->sides[i]) : NULL,
                     side, now_s, problem) != 0) {
            return -1;
        }
    }
    return 0;
}

void material_free(struct material *material)
{
    for (enum tls_side i = 0; i < TLS_SIDES; i++) {
        struct side_material *side = &material->sides[i];
        pem_certificates_free(&side->chain);
        pem_certificates_free(&side->authorities);
        EVP_PKEY_free(side->key);
        X509_STORE_free(side->store);
    }
    *material = (struct material){0};
}
