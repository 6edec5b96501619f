/* Lets a request wait while another thread verifies or hashes a password (security/logins.h). The
 * usual request timeout applies. Runs on the loop's thread. */
#ifndef TIERKV_FRONT_LOOP_PASSWORDS_H
#define TIERKV_FRONT_LOOP_PASSWORDS_H

#include "front/loop/caller.h"
#include "front/loop/request.h"
#include "security/logins.h"

struct password_answer {
    enum login_result result;
    uint64_t wait_ms; /* With LOGIN_SLOWED: the time until the rate limit allows another attempt */
    const char *hash; /* The result of password_begin_hash() */
    /* The result of password_begin_check(); GRANTS_IDENTITY_WRONG unless the password is
     * correct. */
    struct grants_identity identity;
};

/* Completion callback. It is called once, immediately or later, unless the request has ended by
 * then. `answer` is valid only during the call. */
typedef void (*password_done)(struct request *request, const struct password_answer *answer);

/* These functions start to verify or to hash a password. The password may contain arbitrary bytes.
 * request->caller must be set. A verification is recorded in the metrics and the audit trail. A
 * password to hash must have at most PASSWORD_BYTES_MAX bytes. */
void password_begin_check(struct request *request, h2o_iovec_t name, h2o_iovec_t password,
                          password_done done);
void password_begin_hash(struct request *request, h2o_iovec_t password, password_done done);

/* The buffer size for a session token. */
#define PASSWORD_LOGIN_BYTES 256
/* Creates a session token, valid for login_ttl_ms, for an identity from password_begin_check().
 * With `slides`, each use extends the token's life. Returns false if the identity is no longer
 * valid. */
bool password_login(struct loop *loop, const struct grants_identity *identity, bool slides,
                    char ret_login[static PASSWORD_LOGIN_BYTES]);

#endif
