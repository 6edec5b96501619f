/* See txn_rights.h. */
#include "api/native/txn_rights.h"

#include "api/native/permit.h"
#include "http/lease_check.h"

static unsigned rights_of(enum txn_kind kind)
{
    switch (kind) {
    case TXN_PUT:
    case TXN_DELETE:
    case TXN_DELETE_PREFIX:
        return RIGHT_WRITE;
    case TXN_TOKEN:
        return RIGHT_READ | RIGHT_LOCK;
    default:
        return RIGHT_READ;
    }
}

bool txn_rights_permit(struct request *request, const struct txn_body *body)
{
    if (!identity_is_checked(loop_grants(request->loop), &request->caller->identity)) {
        return true;
    }
    for (size_t part = 0; part < TXN_PARTS; part++) {
        for (size_t i = 0; i < body->parts[part].n; i++) {
            const struct txn_item *item = &body->parts[part].items[i];
            unsigned char end[TIERS_KEY_BYTES_MAX + 1];
            const struct scope scope = item->kind == TXN_DELETE_PREFIX
                                           ? permit_scope_prefix(item->key, item->key_len, end)
                                           : scope_key(item->key, item->key_len);
            if (!permit_request(request, rights_of(item->kind), scope)) {
                return false;
            }
        }
    }
    return true;
}

/* Returns their number. `ret_uses` may be NULL. */
static size_t uses_collect(const struct txn_body *body, struct lease_use *ret_uses)
{
    size_t n = 0;
    for (size_t part = TXN_THEN; part < TXN_PARTS; part++) {
        for (size_t i = 0; i < body->parts[part].n; i++) {
            const struct txn_item *item = &body->parts[part].items[i];
            if (item->lease != 0 && ret_uses != NULL) {
                ret_uses[n] = (struct lease_use){item->lease, item->key, item->key_len};
            }
            n += item->lease != 0;
        }
    }
    return n;
}

void txn_rights_check_leases(struct request *request, const struct txn_body *body,
                             void (*allowed)(struct request *request))
{
    const size_t n = uses_collect(body, NULL);
    if (n == 0) {
        allowed(request);
        return;
    }
    struct lease_use *uses = h2o_mem_alloc_pool(&request->req->pool, n * sizeof(*uses));
    lease_check(request, uses, uses_collect(body, uses), allowed);
}
