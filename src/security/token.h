/* The credentials that a client sends instead of a password. Any thread.
 *
 * - An API token is a secret whose digest is stored with its user. It lasts until it is removed,
 *   or expires.
 * - A session token, called a login here, is "tkl." followed by base64url of its expiry, the user's
 *   name, and an HMAC of both. The HMAC's key is the hash of the user's password. So all nodes
 *   accept the token, and a new password invalidates it. In a renewed token, the name is followed
 *   by a NUL and the time at which renewals end. In a sliding token, which each use extends, only a
 *   NUL follows.
 */
#ifndef TIERKV_SECURITY_TOKEN_H
#define TIERKV_SECURITY_TOKEN_H

#include "security/login_term.h"
#include "state/grants/authorize.h"

#define TOKEN_BYTES_MIN  32 /* The shortest secret that a user may supply for an API token */
#define TOKEN_TEXT_BYTES 256

/* Generates the secret of an API token, as a NUL-terminated string. Returns false if the random
 * generator fails. */
bool token_make(char ret_secret[static TOKEN_TEXT_BYTES]);
void token_digest(const char *secret, size_t n,
                  unsigned char ret_digest[static GRANTS_DIGEST_BYTES]);
/* Creates a session token that expires at the Unix time `until_ms`. The user must have a password.
 * Returns false if memory runs out. */
bool token_make_login(const struct grants_user *user, uint64_t until_ms,
                      char ret_login[static TOKEN_TEXT_BYTES]);
/* Like token_make_login(), but each use extends the token: see login_term.h. */
bool token_make_sliding_login(const struct grants_user *user, uint64_t until_ms,
                              char ret_login[static TOKEN_TEXT_BYTES]);
/* Exchanges a valid session token for one that lasts `ttl_ms`, but at most until 12 hours after the
 * password was given. Returns the new expiry, or 0 if `text` is not a valid session token or memory
 * runs out. */
uint64_t token_renew_login(const struct grants *grants, const char *text, size_t n, uint64_t now_ms,
                           uint64_t ttl_ms, char ret_login[static TOKEN_TEXT_BYTES]);

/* Whether `text` begins like a session token. */
bool token_is_login(const char *text, size_t n);
/* Finds the user of a token, and sets all fields of `identity` except `trusted`. Its kind is
 * IDENTITY_WRONG unless `text`, which may be any bytes, is a genuine API or session token. Returns
 * the token's lifetime, which the caller must check. */
struct login_term token_read(const struct grants *grants, const char *text, size_t n,
                             struct client_identity *identity);
/* Like token_read(), but also records a use at `now_ms`, and rejects an expired token. Returns the
 * Unix time until which the caller may keep the result. */
uint64_t token_identify(const struct grants *grants, const char *text, size_t n, uint64_t now_ms,
                        struct client_identity *identity);

#endif
