/* Makes contexts of OpenSSL, which check the other side's certificate against the authorities of both sides.
 *
 * The result of the check is kept in the session, and so in its tickets. Each context has its own key for
 * tickets: no session is resumed after a reload. Any thread. */
#ifndef TIERKV_SECURITY_TLS_CONTEXT_H
#define TIERKV_SECURITY_TLS_CONTEXT_H

#include "security/tls/material.h"

#include <openssl/ssl.h>

enum tls_side context_side(enum tls_use use);
/* The context keeps what it needs of the material. `path` is for the message. NULL after a failure. */
SSL_CTX *context_new(const struct material *material, enum tls_use use, const char *path,
                     struct tls_problem *problem);
/* See tls_names_of(). */
struct tls_names *context_names_of(SSL *connection);
/* Lets two contexts shake hands in memory. `calling` may be NULL: a client that checks nothing. Returns 0 or -1. */
int context_try(SSL_CTX *calling, SSL_CTX *serving, const char *path, struct tls_problem *problem);

#endif
