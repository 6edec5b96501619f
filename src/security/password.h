/* Hashes of passwords, by Argon2id. Each takes 19 MiB and some 30 ms: never call this on an event
 * loop. */
#ifndef TIERKV_SECURITY_PASSWORD_H
#define TIERKV_SECURITY_PASSWORD_H

#include "state/grants/grants.h"

#define PASSWORD_BYTES_MAX 1024

/* Hashes a password with a new salt. The resulting string includes the salt and the parameters.
 * Returns false on failure. */
bool password_hash(const void *password, size_t n,
                   char ret_hash[static GRANTS_PASSWORD_BYTES_MAX + 1]);
/* Returns whether the password matches `hash`. An empty hash, as for an unknown user, matches
 * nothing but takes just as long. */
bool password_fits(const void *password, size_t n, const char *hash);

#endif
