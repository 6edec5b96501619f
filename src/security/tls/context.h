/* Builds OpenSSL contexts, which check a remote certificate against the authorities for clients and
 * those for peers.
 *
 * The result of the check, the *proof*, is kept in the TLS session, and so in the tickets that
 * resume it. Each context has its own key for tickets, so no session is resumed after a reload of
 * the certificates. Any thread.
 */
#ifndef TIERKV_SECURITY_TLS_CONTEXT_H
#define TIERKV_SECURITY_TLS_CONTEXT_H

#include "security/tls/material.h"

#include <openssl/ssl.h>

enum tls_side context_side(enum tls_use use);
/* Builds a context, which takes its own references to the certificates and keys in `material`. On
 * failure, returns NULL and sets `problem`, with `path` as the file's name. */
SSL_CTX *context_new(const struct material *material, enum tls_use use, const char *path,
                     struct tls_problem *problem);
/* Returns the names that the remote certificate has proved, or NULL. The caller frees them. */
struct tls_names *context_names_of(SSL *connection);
/* Returns the use of the context with which the connection was made. */
enum tls_use context_use_of(const SSL *connection);
/* Whether the connection has a proof that has expired, or that was made with material from before
 * `generation`. */
bool context_proof_is_outdated(const SSL *connection, uint64_t generation);
/* Verifies the remote certificate with the authorities of `current`. Returns whether it proves the
 * same as in the handshake, and if so replaces the connection's proof. */
bool context_proof_renew(const SSL_CTX *current, SSL *connection);
/* Tries a handshake between two contexts in memory. If `calling` is NULL, a client that checks
 * nothing is used. Returns 0, or -1 with `problem` set. */
int context_try(SSL_CTX *calling, SSL_CTX *serving, const char *path, struct tls_problem *problem);

#endif
