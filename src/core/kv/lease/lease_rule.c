/* The rules for who may use a lease or session; lease_rule.h lists them. A lease's "maker" is the
 * user who created it. */
#include "core/kv/lease/lease_rule.h"

#include "core/kv/call.h"

#include <stdio.h>

void lease_text_read(const char *text, size_t n, struct kv_lease *lease)
{
    const char *end = n > 0 ? memchr(text, '\n', n) : NULL;

    lease->kind = (struct kv_bytes){text, end != NULL ? (size_t)(end - text) : n};
    lease->maker =
        end != NULL ? (struct kv_bytes){end + 1, n - lease->kind.n - 1} : (struct kv_bytes){"", 0};
}

bool lease_is_session(const struct kv_lease *lease)
{
    return lease->kind.n > 0 && lease->kind.at[0] == ',';
}

bool lease_is_own(const struct kv_call *call, const struct kv_lease *lease)
{
    const char *name = call->identity->name;

    return key_compare(lease->maker.at, lease->maker.n, name, strlen(name)) == 0;
}

bool lease_rule_lists(struct kv_call *call, const struct kv_lease *lease)
{
    return lease_is_own(call, lease) || (lease->maker.n == 0 && !lease_is_session(lease)) ||
           kv_has(call, LEASE_RIGHTS, LEASE_ALL_KEYS);
}

bool lease_rule_is_settled(struct kv_call *call, const struct kv_lease *lease)
{
    return (lease_is_session(lease) && lease_is_own(call, lease)) ||
           kv_has(call, LEASE_RIGHTS, LEASE_ALL_KEYS);
}

/* Returns an identity for looking up the rights of the lease's creator. It has the kind
 * GRANTS_IDENTITY_CERTIFICATE, because that kind gets a local user's rights from the name alone.
 * The user of an issuer gets the identity of a session. */
static struct grants_identity maker_of(const struct grants *grants, const struct kv_lease *lease)
{
    struct grants_identity maker = {.kind = GRANTS_IDENTITY_CERTIFICATE};

    snprintf(maker.name, sizeof(maker.name), "%.*s", (int)lease->maker.n, lease->maker.at);
    const struct grants_user *user = grants_user(grants, maker.name);
    if (user != NULL && !grants_user_is_local(user)) {
        maker.kind = GRANTS_IDENTITY_PASSWORD;
        maker.proof = user->password_id;
    }
    return maker;
}

/* Returns whether the caller may use a lease that has no keys. Its creator always may. Another user
 * could attach a key on which the creator has no rights, and so make the lease unusable for the
 * creator. So others may use the lease only if its creator is anonymous or an administrator, and if
 * it is not a session. */
bool lease_rule_allows_empty(struct kv_call *call, const struct kv_lease *lease)
{
    const struct grants *grants = call->host->grants(call);
    const struct grants_identity maker = maker_of(grants, lease);
    const struct grants_user *user = grants_user(grants, maker.name);

    return lease_is_own(call, lease) ||
           (!lease_is_session(lease) &&
            (lease->maker.n == 0 || (user != NULL && grants_is_admin(grants, user))));
}

/* Returns whether attaching `key` leaves the lease usable for its creator. If the creator's user
 * was deleted, authorize() returns GRANTS_VERDICT_UNKNOWN, and the key is allowed. */
bool lease_rule_allows_key(struct kv_call *call, const struct kv_lease *lease, struct kv_bytes key)
{
    const struct grants *grants = call->host->grants(call);
    const struct grants_identity maker = maker_of(grants, lease);

    return lease_is_own(call, lease) || lease->maker.n == 0 ||
           authorize(grants, &maker, LEASE_RIGHTS, grants_scope_key(key.at, key.n)) !=
               GRANTS_VERDICT_DENIED;
}
