/* The lifetime of a session token. A token from etcd's API is extended by each use. As in etcd, the
 * extension counts only in this process. All times are Unix time. Any thread. */
#ifndef TIERKV_SECURITY_LOGIN_TERM_H
#define TIERKV_SECURITY_LOGIN_TERM_H

#include <stdint.h>

struct login_term {
    uint64_t until_ms; /* The expiry if the token is never used; UINT64_MAX if it never expires */
    uint64_t id;       /* A random id, or 0 if uses do not extend the token */
};

/* Sets how long a token stays valid after each use. */
void login_term_set_ttl(uint64_t ms);
/* Records a use of a token, and returns its expiry. An expired token is not extended. */
uint64_t login_term_use(struct login_term term, uint64_t now_ms);

#endif
