/* Hashes of passwords, by Argon2id. Each takes 19 MiB and some 30 ms: never call this on an event loop. */
#ifndef TIERKV_SECURITY_PASSWORD_H
#define TIERKV_SECURITY_PASSWORD_H

#include "state/grants/grants.h"

#define PASSWORD_BYTES_MAX 1024

/* A text with the parameters and a new salt. False: out of memory. */
bool password_hash(const void *password, size_t n,
                   char ret_hash[static GRANTS_PASSWORD_BYTES_MAX + 1]);
/* Takes as long if `hash` is empty, as for a user that does not exist. No password fits then. */
bool password_fits(const void *password, size_t n, const char *hash);

#endif
