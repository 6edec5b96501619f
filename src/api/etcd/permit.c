/* See permit.h. */
#include "api/etcd/permit.h"

bool permit(struct call *call, unsigned rights, struct scope scope)
{
    const enum verdict verdict = caller_check(call->loop, call->caller, rights, scope);

    if (verdict != VERDICT_ALLOWED) {
        etcd_call_fail(call, permit_error(call->loop, call->caller, verdict));
    }
    return verdict == VERDICT_ALLOWED;
}

bool permit_span(struct call *call, unsigned rights, const struct span *span)
{
    return permit(call, rights,
                  span->single ? scope_key(span->from.at, span->from.n)
                               : scope_keys(span->from.at, span->from.n, span->to.at, span->to.n));
}

bool permit_is_admin(const struct call *call)
{
    return caller_has(call->loop, call->caller, RIGHT_ADMIN, (struct scope){0});
}

/* After ETCD_NO_IDENTITY and ETCD_INVALID_TOKEN, clients with a password log in and try again. */
enum etcd_error permit_error(struct loop *loop, const struct caller *caller, enum verdict verdict)
{
    if (verdict != VERDICT_UNKNOWN) {
        return verdict == VERDICT_ALLOWED ? ETCD_OK : ETCD_DENIED;
    }
    if (caller->identity.kind != IDENTITY_NONE) {
        return ETCD_INVALID_TOKEN;
    }
    const struct grants *grants = loop_grants(loop);
    return grants->enabled || grants->users.n > 0 ? ETCD_NO_IDENTITY : ETCD_NO_ADMIN_YET;
}

bool permit_is_refusal(enum etcd_error error)
{
    return error == ETCD_DENIED || error == ETCD_INVALID_TOKEN || error == ETCD_NO_IDENTITY ||
           error == ETCD_NO_ADMIN_YET;
}
