/* See lease_check.h. The leader is asked for one lease after the other. */
#include "http/lease_check.h"

#include "http/lease_rule.h"
#include "http/respond.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* In the request's pool. It takes the place of request->own meanwhile. */
struct check {
    void *own;
    const struct lease_use *next, *end;
    void (*allowed)(struct request *request);
};

static void refuse(struct request *request, struct scope lack)
{
    struct loop *loop = request->loop;
    char message[GRANTS_NAME_BYTES_MAX + 256];

    if (caller_check(loop, request->caller, LEASE_RIGHTS, lack) == VERDICT_UNKNOWN) {
        caller_refuse(request_take(request), loop, VERDICT_UNKNOWN, LEASE_RIGHTS);
        return;
    }
    snprintf(message, sizeof(message),
             "%s lacks the right write for this lease or session: it is another user's, it has "
             "keys that the caller may not write, or its maker may not write the new key",
             request->caller->identity.name);
    respond_error(request_take(request), loop, 403, "forbidden", message, OUTCOME_NOT_APPLIED);
}

static bool rule_holds(struct lease_rule *rule, struct loop *loop, const struct caller *caller,
                       const struct replica_lease *lease)
{
    lease_rule_begin(rule, loop, caller, lease->text, lease->text_len);
    for (size_t i = 0; i < lease->n_keys; i++) {
        if (!lease_rule_has(rule, scope_key(lease->keys[i].bytes, lease->keys[i].len))) {
            return false;
        }
    }
    return (!lease->more_keys || lease_rule_has(rule, scope_keys("", 0, "", 0))) &&
           lease_rule_end(rule);
}

bool lease_check_found(struct loop *loop, const struct caller *caller,
                       const struct replica_lease *lease)
{
    struct lease_rule rule;
    return rule_holds(&rule, loop, caller, lease);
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
        /* It was forwarded, so that no client needs to follow a redirect. */
        respond_replica_error(
            request,
            operation->status == REPLICA_NOT_LEADER ? REPLICA_NO_LEADER : operation->status, false);
        return;
    }
    struct lease_rule rule;
    bool holds = rule_holds(&rule, loop, request->caller, operation->lease);
    for (const struct lease_use *use = uses; holds && use < check->next; use++) {
        holds = use->key == NULL || lease_rule_takes(&rule, use->key, use->key_len);
    }
    if (!holds) {
        refuse(request, rule.lack);
        return;
    }
    if (rule.is_settled || has_room(operation->lease, uses, (size_t)(check->next - uses))) {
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
        struct replica_operation *get = replica_lease_new(REPLICA_LEASE_GET, check->next->lease);
        if (get != NULL) {
            get->forward = true;
        }
        request_submit(request, get, lease_found);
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

void lease_check(struct request *request, struct lease_use *uses, size_t n,
                 void (*allowed)(struct request *request))
{
    if (n == 0 || lease_rule_is_master(request->loop, request->caller)) {
        allowed(request);
        return;
    }
    qsort(uses, n, sizeof(*uses), uses_compare);
    struct check *check = h2o_mem_alloc_pool(&request->req->pool, sizeof(*check));
    *check = (struct check){.own = request->own, .next = uses, .end = uses + n, .allowed = allowed};
    request->own = check;
    check_continue(request);
}

void lease_check_one(struct request *request, struct lease_use use,
                     void (*allowed)(struct request *request))
{
    struct lease_use *copy = h2o_mem_alloc_pool(&request->req->pool, sizeof(*copy));
    *copy = use;
    lease_check(request, copy, 1, allowed);
}
