/* A client's own copy of struct tierkv_security: the certificate authorities (CAs) that it trusts,
 * and the credentials with which it authenticates. No I/O. */
#ifndef TIERKV_CLIENT_LIBRARY_CREDENTIALS_H
#define TIERKV_CLIENT_LIBRARY_CREDENTIALS_H

#include "tierkv/client.h"

/* The struct owns all its strings. A string is NULL if it is not set. */
struct credentials {
    /* Paths of the CA file, the client certificate and its private key. */
    char *authority, *certificate, *key;
    char *id_token_file;
    char *authorization; /* The complete Authorization header line */
    char *authorities;   /* CA certificates as PEM text; overrides `authority` */
    bool trusts_system;  /* Trust the system's CAs in addition to `authorities` */
    /* Try TLS first, even on plain endpoints. Nodes use this while their cluster migrates to TLS.
     */
    bool prefers_tls;
    /* The client has a secret, and no endpoint says http://. So it uses TLS beyond loopback, also
     * for addresses that it learns from a node. */
    bool needs_remote_tls;
};

/* Validates and copies `security`, which may be NULL. Returns 0, TIERKV_INVALID or
 * TIERKV_NO_MEMORY. Call credentials_close() even after a failure. */
int credentials_open(const struct tierkv_security *security, struct credentials *ret_credentials);
/* Replaces the Authorization header. `secret` is the password of `user`, or a token if `user` is
 * NULL. Returns false and keeps the old header if the secret is unchanged or invalid. */
bool credentials_secret_replace(struct credentials *credentials, const char *user,
                                const char *secret);
/* Removes the Authorization header. */
void credentials_secret_drop(struct credentials *credentials);
/* Frees the credentials, and zeroes the secret in memory. */
void credentials_close(struct credentials *credentials);

#endif
