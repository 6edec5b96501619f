/* What a client shows instead of a password. Any thread.
 *
 * - A token is a secret of which the grants hold the digest. It lasts until it is removed.
 * - A login is "tkl." and, in base64url: when it ends, the user's name, and an HMAC of both. The key is the
 *   hash of the user's password. So all nodes accept it, and a new password ends it. In a renewed login,
 *   a NUL and the end of all renewals follow the name. In a sliding one, only a NUL does. */
#ifndef TIERKV_SECURITY_TOKEN_H
#define TIERKV_SECURITY_TOKEN_H

#include "security/login_term.h"
#include "state/grants/authorize.h"

#define TOKEN_BYTES_MIN  32 /* Of a secret that somebody brings along */
#define TOKEN_TEXT_BYTES 256

/* A new secret, with a NUL. False: there are no random numbers. */
bool token_make(char ret_secret[static TOKEN_TEXT_BYTES]);
void token_digest(const char *secret, size_t n,
                  unsigned char ret_digest[static GRANTS_DIGEST_BYTES]);
/* The user must have a password. `until_ms` is Unix time. False: out of memory. */
bool token_make_login(const struct grants_user *user, uint64_t until_ms,
                      char ret_login[static TOKEN_TEXT_BYTES]);
/* The same for one that each use extends: see login_term.h. */
bool token_make_sliding_login(const struct grants_user *user, uint64_t until_ms,
                              char ret_login[static TOKEN_TEXT_BYTES]);
/* A login of `ttl_ms` for a valid one, up to 12 hours after the password was given. Returns when it ends; 0: the
 * text is no valid login, or memory is short. */
uint64_t token_renew_login(const struct grants *grants, const char *text, size_t n, uint64_t now_ms,
                           uint64_t ttl_ms, char ret_login[static TOKEN_TEXT_BYTES]);

/* Whether it has the form of a login. */
bool token_is_login(const char *text, size_t n);
/* Takes any bytes, and sets all of the identity but `trusted`: its kind is IDENTITY_WRONG unless they are a
 * token or a login. It holds only within the term that is returned. */
struct login_term token_read(const struct grants *grants, const char *text, size_t n,
                             struct client_identity *identity);
/* The same as a use at `now_ms`: a login that has ended is wrong, too. Returns until when the caller need not ask again,
 * in Unix time. */
uint64_t token_identify(const struct grants *grants, const char *text, size_t n, uint64_t now_ms,
                        struct client_identity *identity);

#endif
