/* Whom a client trusts, and what it shows: its own copy of a struct tierkv_security. No I/O. */
#ifndef TIERKV_CLIENT_LIBRARY_CREDENTIALS_H
#define TIERKV_CLIENT_LIBRARY_CREDENTIALS_H

#include "tierkv/client.h"

#include <stdbool.h>

/* All texts come from malloc. NULL: there is none. */
struct credentials {
    char *authority, *certificate, *key; /* Paths */
    char *authorization;                 /* The whole line of the field */
    char *authorities;                   /* PEM text, in place of `authority` */
    bool trusts_system;                  /* Beside `authorities` */
};

/* `security` may be NULL. Returns 0, TIERKV_INVALID or TIERKV_NO_MEMORY. Call credentials_close() in any
 * case. */
int credentials_open(const struct tierkv_security *security, struct credentials *ret_credentials);
/* Takes a token, or the password of `user` if that is not NULL. False: the old one stays, because the new one is
 * equal or unfit. */
bool credentials_secret_replace(struct credentials *credentials, const char *user,
                                const char *secret);
/* Overwrites the secret. */
void credentials_close(struct credentials *credentials);

#endif
