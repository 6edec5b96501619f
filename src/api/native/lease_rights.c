/* See lease_rights.h. The leader is asked for the keys of one lease after the other. */
#include "api/native/lease_rights.h"

#include "api/native/permit.h"
#include "http/lease_maker.h"
#include "http/respond.h"

#include <stdlib.h>
#include <string.h>

#define LEASE_RIGHTS (RIGHT_WRITE | RIGHT_LOCK)

/* In the request's pool. It takes the place of request->own meanwhile. */
struct check {
    void *own;
    const struct lease_use *next, *end;
    void (*allowed)(struct request *request);
};

static struct scope scope_all(void)
{
    return scope_keys("", 0, "", 0);
}

static bool may_all_keys(struct loop *loop, const struct caller *caller)
{
    return caller_has(loop, caller, LEASE_RIGHTS, scope_all());
}

bool lease_is_of_lock(const struct replica_lease *lease)
{
    return h2o_memis(lease->text, lease_maker_read(lease->text, lease->text_len).kind_len,
                     H2O_STRLIT(LEASE_TEXT_LOCK));
}

/* False: the caller lacks no right. */
static bool lack_find(struct loop *loop, const struct caller *caller,
                      const struct replica_lease *lease, struct scope *ret_scope)
{
    const bool is_session =
        lease_maker_read(lease->text, lease->text_len).kind_len > 0 && !lease_is_of_lock(lease);
    if (lease->more_keys || is_session ||
        (lease->n_keys == 0 && lease_maker_excludes(loop, caller, lease->text, lease->text_len))) {
        *ret_scope = scope_all();
        return !may_all_keys(loop, caller);
    }
    for (size_t i = 0; i < lease->n_keys; i++) {
        *ret_scope = scope_key(lease->keys[i].bytes, lease->keys[i].len);
        if (!caller_has(loop, caller, LEASE_RIGHTS, *ret_scope)) {
            return true;
        }
    }
    return false;
}

bool lease_rights_hold(struct loop *loop, const struct caller *caller,
                       const struct replica_lease *lease)
{
    struct scope lack;
    return !lack_find(loop, caller, lease, &lack);
}

static bool is_bound(const struct replica_lease *lease, const struct lease_use *use)
{
    for (size_t i = 0; i < lease->n_keys; i++) {
        if (h2o_memis(lease->keys[i].bytes, lease->keys[i].len, use->key, use->key_len)) {
            return true;
        }
    }
    return false;
}

/* Whether a look-up still returns all keys after these uses. */
static bool has_room(const struct replica_lease *lease, const struct lease_use *uses, size_t n)
{
    size_t n_keys = lease->n_keys;
    if (n_keys + n <= REPLICA_LEASE_KEYS_MAX) {
        return true;
    }
    for (size_t i = 0; i < n && n_keys <= REPLICA_LEASE_KEYS_MAX; i++) {
        n_keys += uses[i].key != NULL && !is_bound(lease, &uses[i]);
    }
    return n_keys <= REPLICA_LEASE_KEYS_MAX;
}

static void check_continue(struct request *request);

static void lease_found(struct request *request, const struct replica_operation *operation)
{
    struct check *check = request->own;
    struct loop *loop = request->loop;
    const struct lease_use *uses = check->next;
    while (check->next < check->end && check->next->lease == uses->lease) {
        check->next++;
    }
    if (operation->status == REPLICA_NO_LEASE) {
        check_continue(request);
        return;
    }
    if (operation->status != 0) {
        respond_replica_error(request, operation->status, false);
        return;
    }
    struct scope lack;
    if (lack_find(loop, request->caller, operation->lease, &lack) &&
        !permit_request(request, LEASE_RIGHTS, lack)) {
        return;
    }
    if (has_room(operation->lease, uses, (size_t)(check->next - uses))) {
        check_continue(request);
        return;
    }
    _Static_assert(REPLICA_LEASE_KEYS_MAX == 1000, "the message names it");
    respond_error(request_take(request), loop, 403, "forbidden",
                  "a lease with more than 1000 keys needs the right write or lock on all keys: "
                  "use several leases",
                  OUTCOME_NOT_APPLIED);
}

static void check_continue(struct request *request)
{
    const struct check *check = request->own;
    if (check->next < check->end) {
        request_submit(request, replica_lease_new(REPLICA_LEASE_GET, check->next->lease),
                       lease_found);
        return;
    }
    request->own = check->own;
    check->allowed(request);
}

static int uses_compare(const void *left, const void *right)
{
    const struct lease_use *a = left, *b = right;
    return (a->lease > b->lease) - (a->lease < b->lease);
}

void lease_rights_check(struct request *request, struct lease_use *uses, size_t n,
                        void (*allowed)(struct request *request))
{
    if (n == 0 || may_all_keys(request->loop, request->caller)) {
        allowed(request);
        return;
    }
    qsort(uses, n, sizeof(*uses), uses_compare);
    struct check *check = h2o_mem_alloc_pool(&request->req->pool, sizeof(*check));
    *check = (struct check){.own = request->own, .next = uses, .end = uses + n, .allowed = allowed};
    request->own = check;
    check_continue(request);
}

void lease_rights_check_one(struct request *request, struct lease_use use,
                            void (*allowed)(struct request *request))
{
    struct lease_use *copy = h2o_mem_alloc_pool(&request->req->pool, sizeof(*copy));
    *copy = use;
    lease_rights_check(request, copy, 1, allowed);
}
