/* Requests that wait while a password is checked or hashed: see security/logins.h. They have the timeout of
 * all requests. Runs on the loop's thread. */
#ifndef TIERKV_FRONT_LOOP_PASSWORDS_H
#define TIERKV_FRONT_LOOP_PASSWORDS_H

#include "front/loop/caller.h"
#include "front/loop/request.h"
#include "security/logins.h"

struct password_answer {
    enum login_result result;
    uint64_t wait_ms; /* LOGIN_SLOWED: until another try may be looked at */
    const char *hash; /* Of password_begin_hash() */
    struct client_identity
        identity; /* Of password_begin_check(); IDENTITY_WRONG unless it is right */
};

/* Called once, now or later, unless the request no longer waits. The answer is valid during the call. */
typedef void (*password_done)(struct request *request, const struct password_answer *answer);

/* Both take any bytes, and need request->caller. A check is counted and written to the audit trail. The
 * password to hash must have at most PASSWORD_BYTES_MAX bytes. */
void password_begin_check(struct request *request, h2o_iovec_t name, h2o_iovec_t password,
                          password_done done);
void password_begin_hash(struct request *request, h2o_iovec_t password, password_done done);

/* A login of login_ttl_ms for the identity of a check. `slides`: each use extends it. False: it no longer holds. */
#define PASSWORD_LOGIN_BYTES 256
bool password_login(struct loop *loop, const struct client_identity *identity, bool slides,
                    char ret_login[static PASSWORD_LOGIN_BYTES]);

/* For the loop: takes the answers. */
void password_replies(struct loop *loop);

#endif
