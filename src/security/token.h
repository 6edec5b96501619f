/* The credentials that a client sends instead of a password. Any thread.
 *
 * - An API token is a secret whose digest is stored with its user. It lasts until it is removed,
 *   or expires.
 * - A session token, called a login here, is "tkl." followed by base64url of its fields and their
 *   HMAC. The HMAC's key is the hash of the user's password, or the secret of a role set. So all
 *   nodes accept the token, and a new password invalidates it. A restored cluster adds a salt to
 *   the key, so it accepts no token of the old one.
 *
 * The fields of a login are its expiry, the user's name, a NUL, the time at which renewals end, and
 * the session's number. The time is 0 in a sliding login, which each use extends. Renewals keep the
 * number, so a sign-out ends them too.
 *
 * A login that a release before 0.8 has issued is still read. It has no number, and may end after
 * the NUL if it slides, or else after the name.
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

/* The terms of a new session. */
struct token_terms {
    uint64_t now_ms;     /* Unix time */
    uint64_t ttl_ms;     /* The life of each of its tokens */
    uint64_t longest_ms; /* No token outlasts this. 0 means 12 hours, or `ttl_ms` if that is more */
    bool slides;         /* Each use extends the token, without a limit: see login_term.h */
};
/* Begins a session, and creates its first token. `user` must have a password, and may be one of the
 * role sets in `grants`. Returns the token's expiry, or 0 if memory or random numbers run out. */
uint64_t token_make_login(const struct grants *grants, const struct grants_user *user,
                          struct token_terms terms, char ret_login[static TOKEN_TEXT_BYTES]);
/* Exchanges a valid session token for one that lasts `ttl_ms`, but at most until the session's end.
 * Returns the new expiry, or 0 if `text` is not a valid session token or memory runs out. */
uint64_t token_renew_login(const struct grants *grants, const char *text, size_t n, uint64_t now_ms,
                           uint64_t ttl_ms, char ret_login[static TOKEN_TEXT_BYTES]);

/* Whether `text` begins like a session token. */
bool token_is_login(const char *text, size_t n);
/* Finds the user of a token, and sets all fields of `identity` except `trusted`. Its kind is
 * GRANTS_IDENTITY_WRONG unless `text`, which may be any bytes, is a genuine API or session token.
 * Returns the token's lifetime. The caller must check that, and grants_identity_holds(). */
struct login_term token_read(const struct grants *grants, const char *text, size_t n,
                             struct grants_identity *identity);
/* Like token_read(), but also records a use at `now_ms`, and rejects a token that has expired
 * or signed out. Returns the Unix time until which the caller may keep the result. */
uint64_t token_identify(const struct grants *grants, const char *text, size_t n, uint64_t now_ms,
                        struct grants_identity *identity);

#endif
