/* Who may use a lease or a session: renew it, end it, or bind a key to it, which a lock does, too.
 *
 * - A caller with LEASE_RIGHTS on all keys that there can be may use every lease.
 * - The maker of a session may use it.
 * - Any other caller needs LEASE_RIGHTS on each key that the lease has or holds.
 * - A lease without keys may be about to get some, so it is its maker's. If that is an administrator or has no
 *   name, it is for whoever gets its id, unless it is a session.
 * - A new key must not lock the maker out: the maker needs LEASE_RIGHTS on it, too.
 *
 * The text of a lease tells its kind, and after a line break the user who made it. No I/O. */
#ifndef TIERKV_CORE_KV_LEASE_RULE_H
#define TIERKV_CORE_KV_LEASE_RULE_H

#include "core/kv/request.h"
#include "core/kv/step.h"

/* Each stands for one of its rights. Who has one on some key may make leases, or look at one by its id. */
#define LEASE_RIGHTS         (RIGHT_WRITE | RIGHT_LOCK)
#define LEASE_RIGHTS_TO_LOOK (RIGHT_READ | LEASE_RIGHTS)
#define LEASE_ALL_KEYS       scope_keys("", 0, "", 0)

/* It was made for a lock. The kind of a session is its JSON behind the id, and so begins with a comma. */
#define LEASE_KIND_LOCK "lock"

struct kv_lease_use {
    uint64_t lease;
    struct kv_bytes key; /* To be bound to it; empty: none */
    kv_resume *denied;   /* Not NULL: it follows a refusal, which is then not audited */
};

/* Sets `kind` and `maker`, which point into the text. */
void lease_text_read(const char *text, size_t n, struct kv_lease *lease);
bool lease_is_session(const struct kv_lease *lease);
/* Whether the caller has made it. All callers without a name count as one. */
bool lease_is_own(const struct kv_call *call, const struct kv_lease *lease);

/* Whether a list may show it to the caller. An id is half of the access to a lease. */
bool lease_rule_lists(struct kv_call *call, const struct kv_lease *lease);
/* Whether the caller may use it, whatever its keys are. */
bool lease_rule_is_settled(struct kv_call *call, const struct kv_lease *lease);
/* Otherwise: whether the caller may use it while it has no keys, and may bind this new one. */
bool lease_rule_allows_empty(struct kv_call *call, const struct kv_lease *lease);
bool lease_rule_allows_key(struct kv_call *call, const struct kv_lease *lease, struct kv_bytes key);

#endif
