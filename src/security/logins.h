/* Checks and hashes passwords on a thread of its own, one after the other, and slows down who guesses.
 *
 * Only wrong passwords count, in three token buckets:
 *
 *   of an address for a name   5, then one in 2 s
 *   of an address              20, then one in 0.5 s
 *   of a name                  20, then one in 2 s. Beyond it, an address that was wrong about the name
 *                              waits a minute
 *
 * So an address that has not failed always gets its try. An address from which a user has logged in is bound
 * only by the first bucket for that user, and has a queue of its own kind. Names that do not exist count like
 * others, and take as long. A password that was right is remembered by a keyed digest, and needs no second
 * hash. */
#ifndef TIERKV_SECURITY_LOGINS_H
#define TIERKV_SECURITY_LOGINS_H

#include "runtime/inbox.h"
#include "runtime/source.h"
#include "security/password.h"

struct logins;

enum login_result {
    LOGIN_DONE, /* The password is right, or the hash is made */
    LOGIN_WRONG,
    LOGIN_SLOWED, /* It was not looked at: see wait_ms */
    LOGIN_FAILED, /* There was no memory, or the thread has stopped */
};

/* From logins_submit() until it returns through `reply`, it belongs to the thread. */
struct login {
    struct inbox_item item; /* First */
    struct inbox *reply;
    bool makes_hash; /* Else it checks */
    struct source source;
    char name[GRANTS_NAME_BYTES_MAX + 1];
    char hash[GRANTS_PASSWORD_BYTES_MAX +
              1]; /* To check against, empty if there is none; or the result */
    size_t password_len;
    char password[PASSWORD_BYTES_MAX]; /* Wiped before it returns */
    enum login_result result;
    uint64_t wait_ms;
};

/* NULL: no memory or no thread. */
struct logins *logins_start(void);
/* Returns every login that waits, and frees all. `logins` may be NULL. */
void logins_stop(struct logins *logins);
/* Any thread; never waits for a hash. If too many wait, of one address or in all, it returns as
 * LOGIN_SLOWED. */
void logins_submit(struct logins *logins, struct login *login);

#endif
