/* Who may use a lease or a session: renew it, end it, or bind a key to it, which a lock does, too. Every API
 * asks here.
 *
 * - A caller with LEASE_RIGHTS on all keys that there can be may use every lease.
 * - The maker of a session may use it.
 * - Any other caller needs LEASE_RIGHTS on each key that the lease has or holds.
 * - A lease without keys may be about to get some, so it is its maker's. If that is an administrator or has no
 *   name, it is for whoever gets its id, unless it is a session.
 * - A new key must not lock the maker out: the maker needs LEASE_RIGHTS on it, too.
 *
 * The caller finds the lease, and calls lease_rule_begin(), lease_rule_has() for its keys, lease_rule_end(), and
 * then lease_rule_takes() for new keys. After a false the caller lacks LEASE_RIGHTS on `lack`. Runs on the
 * loop's thread. */
#ifndef TIERKV_HTTP_LEASE_RULE_H
#define TIERKV_HTTP_LEASE_RULE_H

#include "grants/authorize.h"

struct caller;
struct loop;

/* Each stands for one of its rights. Who has one on some key may make leases, or look at one by its id. */
#define LEASE_RIGHTS         (RIGHT_WRITE | RIGHT_LOCK)
#define LEASE_RIGHTS_TO_LOOK (RIGHT_READ | LEASE_RIGHTS)

struct lease_rule {
    bool is_settled; /* The caller may use it, whatever its keys are */
    bool is_own;     /* The caller has made it */
    struct scope lack;
    /* The rest is for lease_rule.c */
    struct loop *loop;
    const struct caller *caller;
    struct client_identity maker;
    bool is_session, has_keys;
};

/* Whether the caller may use every lease, so that none needs to be found. */
bool lease_rule_is_master(struct loop *loop, const struct caller *caller);
/* Whether a list may show the caller the lease with this text. An id is half of the access to a lease. */
bool lease_rule_lists(struct loop *loop, const struct caller *caller, const char *text, size_t n);

/* `text` is the lease's: see lease_maker.h. Borrows the caller. */
void lease_rule_begin(struct lease_rule *rule, struct loop *loop, const struct caller *caller,
                      const char *text, size_t n);
/* `keys`: one key, or a range for keys that are not known. */
bool lease_rule_has(struct lease_rule *rule, struct scope keys);
bool lease_rule_end(struct lease_rule *rule);
bool lease_rule_takes(struct lease_rule *rule, const void *key, size_t key_len);

#endif
