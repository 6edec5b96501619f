/* Checks and hashes passwords on a thread of its own, one after the other, and slows down clients
 * that guess.
 *
 * Only wrong passwords count, in three token buckets:
 *
 *   for each address and user   5, then one in 2 s
 *   for each address            20, then one in 0.5 s
 *   for each user               20, then one in 2 s. Beyond that, an address that has sent a wrong
 *                               password for this user waits a minute
 *
 * So these limits never delay an address that has sent no wrong password. If a user has logged in
 * from an address before, only the first bucket applies to that pair, and its logins wait in a
 * separate queue. A login with an unknown user name counts as a wrong password, and takes as long.
 * A password that was right is remembered by a keyed digest, and needs no second hash.
 */
#ifndef TIERKV_SECURITY_LOGINS_H
#define TIERKV_SECURITY_LOGINS_H

#include "runtime/inbox_job.h"
#include "runtime/source.h"
#include "security/password.h"

struct logins;

enum login_result {
    LOGIN_DONE, /* The password is right, or the hash is made */
    LOGIN_WRONG,
    LOGIN_SLOWED, /* Not checked, because of a rate limit. Retry after wait_ms */
    LOGIN_BUSY,   /* Not checked, because too many logins wait */
    LOGIN_FAILED, /* There was no memory, or the thread has stopped */
};

/* One request to the password thread, which owns it from logins_submit() until it arrives in the
 * inbox `reply`. */
struct login {
    struct inbox_job job;
    struct inbox *reply;
    bool makes_hash; /* True to hash the password, false to check it */
    struct source source;
    char name[GRANTS_NAME_BYTES_MAX + 1];
    /* The hash to check against, or empty if the user has none. With makes_hash, the result. */
    char hash[GRANTS_PASSWORD_BYTES_MAX + 1];
    size_t password_len;
    char password[PASSWORD_BYTES_MAX]; /* Wiped before the request is handed back */
    enum login_result result;
    uint64_t wait_ms;
};

/* Starts the password thread. Returns NULL on failure. */
struct logins *logins_start(void);
/* Hands all queued logins back as failed, stops the thread and frees `logins`, which may be NULL.
 */
void logins_stop(struct logins *logins);
/* Queues a login without blocking. If too many are queued, from one address or in total, it comes
 * back as LOGIN_BUSY. Any thread. */
void logins_submit(struct logins *logins, struct login *login);

#endif
