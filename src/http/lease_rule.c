/* See lease_rule.h. */
#include "http/lease_rule.h"

#include "http/lease_maker.h"

#include <stdio.h>

#define ALL_KEYS scope_keys("", 0, "", 0)

bool lease_rule_is_master(struct loop *loop, const struct caller *caller)
{
    return caller_has(loop, caller, LEASE_RIGHTS, ALL_KEYS);
}

bool lease_rule_lists(struct loop *loop, const struct caller *caller, const char *text, size_t n)
{
    return lease_maker_is(caller, text, n) ||
           (lease_maker_read(text, n).name_len == 0 && !lease_is_session(text, n)) ||
           lease_rule_is_master(loop, caller);
}

void lease_rule_begin(struct lease_rule *rule, struct loop *loop, const struct caller *caller,
                      const char *text, size_t n)
{
    const struct lease_maker maker = lease_maker_read(text, n);

    /* An identity by certificate has its user's rights, and needs no proof. */
    *rule = (struct lease_rule){.is_own = lease_maker_is(caller, text, n),
                                .loop = loop,
                                .caller = caller,
                                .maker.kind = IDENTITY_CERTIFICATE,
                                .is_session = lease_is_session(text, n)};
    snprintf(rule->maker.name, sizeof(rule->maker.name), "%.*s", (int)maker.name_len, maker.name);
    rule->is_settled = (rule->is_session && rule->is_own) || lease_rule_is_master(loop, caller);
}

static bool caller_needs(struct lease_rule *rule, struct scope keys)
{
    rule->lack = keys;
    return rule->is_settled || caller_has(rule->loop, rule->caller, LEASE_RIGHTS, keys);
}

bool lease_rule_has(struct lease_rule *rule, struct scope keys)
{
    rule->has_keys = true;
    return caller_needs(rule, keys);
}

/* Only a named user who is no administrator can be locked out of a lease. */
static bool is_handed_out(const struct lease_rule *rule)
{
    const struct grants *grants = loop_grants(rule->loop);
    const struct grants_user *user = grants_user(grants, rule->maker.name);

    return *rule->maker.name == '\0' || (user != NULL && grants_is_admin(grants, user));
}

bool lease_rule_end(struct lease_rule *rule)
{
    return rule->has_keys || rule->is_own || (!rule->is_session && is_handed_out(rule)) ||
           caller_needs(rule, ALL_KEYS);
}

/* A maker that is no longer a user gets VERDICT_UNKNOWN, and has nothing to lose. */
bool lease_rule_takes(struct lease_rule *rule, const void *key, size_t key_len)
{
    return rule->is_own || *rule->maker.name == '\0' ||
           authorize(loop_grants(rule->loop), &rule->maker, LEASE_RIGHTS,
                     scope_key(key, key_len)) != VERDICT_DENIED ||
           caller_needs(rule, ALL_KEYS);
}
