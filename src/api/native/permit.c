/* See permit.h. */
#include "api/native/permit.h"

#include "base/clock.h"
#include "front/subscriber.h"
#include "http/gate.h"
#include "security/token.h"

#include <string.h>

bool permit_request(struct request *request, unsigned rights, struct scope scope)
{
    struct loop *loop = request->loop;
    const enum verdict verdict = caller_check(loop, request->caller, rights, scope);
    if (verdict != VERDICT_ALLOWED) {
        caller_refuse(request_take(request), loop, verdict, rights);
    }
    return verdict == VERDICT_ALLOWED;
}

bool permit_key(struct request *request, unsigned rights)
{
    return permit_request(request, rights, scope_key(request->key, request->key_len));
}

struct scope permit_scope_prefix(const void *prefix, size_t n,
                                 unsigned char ret_end[static TIERS_KEY_BYTES_MAX + 1])
{
    return subscriber_scope(&(struct range_keys){.from = prefix,
                                                 .from_len = n,
                                                 .to = ret_end,
                                                 .to_len = range_prefix_end(prefix, n, ret_end)});
}

/* A grant's bound may be one byte longer than a key. Writes the first key that is not before it, and
 * returns the length; 0 for such a bound: there is none. */
static size_t bound_copy(const void *bound, size_t n, unsigned char ret_key[TIERS_KEY_BYTES_MAX])
{
    if (n > TIERS_KEY_BYTES_MAX) {
        return range_prefix_end(bound, TIERS_KEY_BYTES_MAX, ret_key);
    }
    if (n > 0) {
        memcpy(ret_key, bound, n);
    }
    return n;
}

bool permit_part(struct loop *loop, const struct caller *caller, struct scope range,
                 struct permit_part *ret_part)
{
    const struct grants *grants = loop_grants(loop);
    for (struct scope part = range; authorize_part(grants, &caller->identity, RIGHT_READ, &part);) {
        ret_part->from_len = bound_copy(part.from, part.from_len, ret_part->from);
        ret_part->to_len = bound_copy(part.to, part.to_len, ret_part->to);
        if (ret_part->from_len == 0 && part.from_len > 0) {
            return false;
        }
        if (ret_part->to_len == 0 || grants_compare(ret_part->from, ret_part->from_len,
                                                    ret_part->to, ret_part->to_len) < 0) {
            return true;
        }
        part = scope_keys(part.to, part.to_len, range.to, range.to_len); /* No key fits into it */
    }
    return false;
}

uint64_t permit_login_end_ms(h2o_req_t *req, struct loop *loop)
{
    struct client_identity identity = caller_of(req)->identity;
    const struct grants *grants = loop_grants(loop);
    if (identity.kind != IDENTITY_PASSWORD || !identity_is_checked(grants, &identity)) {
        return 0;
    }
    const ssize_t at = h2o_find_header(&req->headers, H2O_TOKEN_AUTHORIZATION, -1);
    if (at == -1) {
        return 0;
    }
    const h2o_iovec_t token = gate_bearer_read(req->headers.entries[at].value);
    const uint64_t end_ms =
        token_identify(grants, token.base, token.len, clock_wall_ms(), &identity);
    return end_ms != UINT64_MAX ? end_ms : 0;
}
