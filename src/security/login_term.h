/* How long a login lasts. Each use extends one of etcd's API. As in etcd, that counts only in this process.
 * All times are Unix time. Any thread. */
#ifndef TIERKV_SECURITY_LOGIN_TERM_H
#define TIERKV_SECURITY_LOGIN_TERM_H

#include <stdint.h>

struct login_term {
    uint64_t until_ms; /* Without any use. UINT64_MAX: it never ends */
    uint64_t id;       /* Random. 0: no use extends it */
};

/* A use lets a login last for so long. */
void login_term_set_ttl(uint64_t ms);
/* Notes a use, and returns when the login ends. One that has ended stays so. */
uint64_t login_term_use(struct login_term term, uint64_t now_ms);

#endif
