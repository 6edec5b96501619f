/* etcd's Lock and Election services. Lock and Campaign take these steps:
 *
 * 1. Grant a lease, unless the request names one.
 * 2. Put the candidate's key NAME/LEASE with that lease, unless the key exists.
 * 3. Search below NAME/ for the "predecessor": the key that was created last before the candidate's.
 *    The core answers such a search without reading the other keys (core/kv/order_cache.h).
 * 4. Read the candidate's key again. If it is still there, and has no predecessor, it has won. No
 *    older key can appear later.
 * 5. Otherwise watch the predecessor, and repeat from step 3. So a release wakes only one waiter.
 *
 * The call fails if the candidate's key has disappeared, for example with its lease. If the client
 * disconnects while it waits, its key is deleted.
 *
 * Here "leader" means the winning candidate, not Raft's leader. The method Leader returns that
 * candidate, and Observe streams its changes.
 */
#include "api/etcd/election.h"

#include "api/etcd/call.h"
#include "core/kv/rows.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The TTL of the lease that is granted if the request names none. */
#define TTL_DEFAULT_S 60
#define SUFFIX_BYTES  sizeof("/-ffffffffffffffff")

/* Concatenates the election's name and `suffix` in the call's arena. Returns false if out of
 * memory. */
static bool name_join(struct kv_call *call, const char *suffix, struct kv_bytes *ret_key)
{
    const struct kv_bytes name = election_of(call)->name;
    size_t n = strlen(suffix);
    char *key = arena_take(&call->arena, name.n + n + 1);

    if (key == NULL) {
        return false;
    }
    if (name.n > 0) {
        memcpy(key, name.at, name.n);
    }
    memcpy(key + name.n, suffix, n + 1);
    *ret_key = (struct kv_bytes){key, name.n + n};
    return true;
}

/* ---- Rights ---- */

/* Returns the lease id in a candidate's key NAME/LEASE, or 0 if the key has another form. */
static int64_t key_lease(struct kv_bytes key)
{
    char suffix[SUFFIX_BYTES] = "", *end;
    size_t at = key.n;

    while (at > 0 && key.at[at - 1] != '/') {
        at--;
    }
    if (at == 0 || key.n - at >= sizeof(suffix)) {
        return 0;
    }
    memcpy(suffix, key.at + at, key.n - at);
    const uint64_t lease = strtoull(suffix, &end, 16);
    return end == suffix + (key.n - at) ? (int64_t)lease : 0;
}

/* Checks the rights to put or delete election->key. GRANTS_RIGHT_LOCK is enough for a candidate's
 * key NAME/LEASE. Any other key also needs GRANTS_RIGHT_WRITE. */
static bool key_permit(struct kv_call *call)
{
    const struct election *election = election_of(call);
    const struct grants_scope scope = grants_scope_key(election->key.at, election->key.n);
    const int64_t lease = key_lease(election->key);
    const bool puts = election->verb != ELECTION_UNLOCK && election->verb != ELECTION_RESIGN;

    return kv_permit(call, GRANTS_RIGHT_LOCK, scope) &&
           ((lease != 0 && (!puts || lease == election->lease)) ||
            kv_permit(call, GRANTS_RIGHT_WRITE, scope));
}

static unsigned rights_to_wait(const struct election *election)
{
    return election->verb == ELECTION_OBSERVE ? GRANTS_RIGHT_WATCH : GRANTS_RIGHT_LOCK;
}

/* Checks the rights on the keys of all candidates. Only Leader and Observe return a value, so only
 * they need GRANTS_RIGHT_READ. */
static bool candidates_permit(struct kv_call *call)
{
    const struct election *election = election_of(call);
    const bool shows = election->verb == ELECTION_LEADER || election->verb == ELECTION_OBSERVE;

    return (!shows || kv_permit_span(call, GRANTS_RIGHT_READ, &election->candidates)) &&
           (election->verb == ELECTION_LEADER ||
            kv_permit_span(call, rights_to_wait(election), &election->candidates));
}

/* ---- Writing and deleting the caller's candidate key ---- */

/* Puts or deletes election->key, and continues with `then`. The write happens only if the key's
 * create revision equals election->revision. ELECTION_UNLOCK omits this condition. */
static enum kv_step key_write(struct kv_call *call, enum kv_op_type type,
                              enum kv_step (*then)(struct kv_call *call))
{
    struct election *election = election_of(call);
    size_t n = 0;

    if (!key_permit(call)) {
        return KV_STEP_DONE;
    }
    if (election->verb != ELECTION_UNLOCK) {
        election->compares[n++] = (struct kv_compare){
            .target = KV_COMPARE_CREATE, .key = election->key, .number = election->revision};
    }
    /* A caller without GRANTS_RIGHT_WRITE may change an existing key NAME/LEASE only if the key is
     * attached to that very lease. Add this condition to the transaction. */
    if ((type != KV_PUT || election->revision != 0) &&
        !kv_has(call, GRANTS_RIGHT_WRITE, grants_scope_key(election->key.at, election->key.n))) {
        election->compares[n++] = (struct kv_compare){
            .target = KV_COMPARE_LEASE, .key = election->key, .number = key_lease(election->key)};
    }
    election->op.type = type;
    if (type == KV_PUT) {
        election->op.put = (struct kv_put){
            .key = election->key, .value = election->value, .lease = election->lease};
    } else {
        election->op.delete_range = (struct kv_delete){.key = election->key};
    }
    kv_branch(call,
              &(struct kv_branch){
                  .compares = election->compares, .n_compares = n, .success = {&election->op, 1}},
              &(struct kv_branch_options){.is_permitted = true});
    call->then = then;
    return KV_STEP_AGAIN;
}

static enum kv_step proclaimed(struct kv_call *call)
{
    if (!call->result.succeeded) {
        return etcd_call_fail(call, ETCD_NOT_ELECTED);
    }
    return KV_STEP_DONE;
}

/* ---- Reading single candidates, and waiting for them to change ---- */

static enum kv_step candidates_read(struct kv_call *call);

static enum kv_step leader_fetched(struct kv_call *call);

static enum kv_step own_fetched(struct kv_call *call);

static enum kv_step predecessor_fetched(struct kv_call *call);

/* Reads the one candidate that election->search selects, at the revision `at`. */
static enum kv_step candidate_search(struct kv_call *call, uint64_t at, bool values,
                                     kv_resume *then)
{
    struct election *election = election_of(call);

    election->search.limit = 1;
    election->search.sort_target = KV_SORT_CREATE;
    kv_attempt(call, candidates_read);
    call->fetch = (struct fetch){.span = election->candidates,
                                 .at = at,
                                 .values = values,
                                 .keep = SIZE_MAX,
                                 .search = &election->search,
                                 .bytes_max = SIZE_MAX,
                                 .then = then};
    return fetch_begin(call);
}

static enum kv_step leader_fetch(struct kv_call *call, uint64_t at)
{
    election_of(call)->search = (struct kv_range){.sort_order = KV_SORT_ASCEND};
    return candidate_search(call, at, true, leader_fetched);
}

static enum kv_step predecessor_fetch(struct kv_call *call)
{
    struct election *election = election_of(call);

    /* The bound 0 would mean that there is no bound. */
    election->search = (struct kv_range){.sort_order = KV_SORT_DESCEND,
                                         .max_create_revision =
                                             election->revision > 1 ? election->revision - 1 : -1};
    return candidate_search(call, 0, false, predecessor_fetched);
}

/* Reads the caller's key. The rows that this attempt has read before stay valid. */
static enum kv_step own_fetch(struct kv_call *call)
{
    const struct election *election = election_of(call);

    call->fetch = (struct fetch){.values = election->verb == ELECTION_CAMPAIGN,
                                 .peeks = true,
                                 .keep = SIZE_MAX,
                                 .bytes_max = SIZE_MAX,
                                 .then = own_fetched};
    if (!span_make(&call->work, election->key, (struct kv_bytes){0}, &call->fetch.span)) {
        return kv_fail_memory(call);
    }
    return fetch_begin(call);
}

static enum kv_step candidates_confirmed(struct kv_call *call)
{
    struct election *election = election_of(call);

    if (election->verb == ELECTION_LEADER || election->verb == ELECTION_OBSERVE) {
        return leader_fetch(call, 0);
    }
    if (election->searched_at != 0) {
        return predecessor_fetch(call);
    }
    kv_attempt(call, candidates_read);
    return own_fetch(call);
}

static enum kv_step candidates_read(struct kv_call *call)
{
    return kv_confirm(call, candidates_confirmed);
}

/* Continues when the watch has ended. Observe reads the candidates at the revision of the change,
 * so it misses no leader as long as the history has that revision. The other calls read the current
 * state. */
static enum kv_step candidates_changed(struct kv_call *call)
{
    switch (call->watch.end) {
    case KV_WATCH_FAILED:
        return KV_STEP_DONE;
    case KV_WATCH_STOPPING:
        return kv_fail_with(call, KV_REPLICA, REPLICA_SHUTDOWN);
    case KV_WATCH_RIGHTS:
        (void)kv_grants_changed(call);
        return candidates_permit(call) ? KV_STEP_WATCH : KV_STEP_DONE;
    case KV_WATCH_CHANGED:
        if (election_of(call)->verb == ELECTION_OBSERVE) {
            return leader_fetch(call, call->watch.after);
        }
        return candidates_read(call);
    default:
        return candidates_read(call);
    }
}

/* Makes election->bounds hold at least n bytes. It grows by doubling, so that many waits use a
 * bounded part of the arena. Returns false if out of memory. */
static bool bounds_reserve(struct kv_call *call, size_t n)
{
    struct election *election = election_of(call);

    if (n > election->bounds_bytes) {
        election->bounds = arena_take(&call->arena, 2 * n);
        election->bounds_bytes = election->bounds != NULL ? 2 * n : 0;
    }
    return election->bounds != NULL;
}

/* Waits for a change of this candidate's key, or of any candidate's if `candidate` is NULL. Frees
 * the rows that were read, so that a waiter holds little memory. */
static enum kv_step candidate_watch(struct kv_call *call, const struct kv_row *candidate)
{
    struct election *election = election_of(call);
    struct kv_span *span = &election->watched;

    *span = election->candidates;
    if (candidate != NULL) {
        if (!span_make(&call->work, candidate->key, (struct kv_bytes){0}, span) ||
            !bounds_reserve(call, span->from.n + span->to.n)) {
            return kv_fail_memory(call);
        }
        *span = span_copy(span, election->bounds);
    }
    kv_attempt(call, NULL);
    call->losses = 0;
    election->view = (struct kv_view){span, 1};
    call->watch = (struct kv_watch){&election->view, call->revision, UINT64_MAX, KV_WATCH_FAILED};
    return kv_go(call, candidates_changed, KV_STEP_WATCH);
}

static enum kv_step leader_watch(struct kv_call *call)
{
    return candidate_watch(call, &election_of(call)->leader);
}

/* Checks the rights again after a read, and repeats a read that was lost. Returns true if the read's
 * result can be used. Otherwise sets *ret_step. */
static bool read_accept(struct kv_call *call, enum kv_step *ret_step)
{
    (void)kv_grants_changed(call);
    if (!candidates_permit(call)) {
        *ret_step = KV_STEP_DONE;
        return false;
    }
    if (!call->fetch.is_lost) {
        call->revision = call->fetch.revision;
        return true;
    }
    if (call->fetch.at != 0) {
        *ret_step = candidates_read(call);
    } else {
        *ret_step = fetch_lost(call, candidates_read);
    }
    return false;
}

static const struct kv_row *row_fetched(const struct kv_call *call)
{
    return call->fetch.rows.n > 0 ? call->fetch.rows.rows : NULL;
}

/* Finishes Leader or Observe with the oldest candidate. If there is none, or the client already
 * knows it, Observe waits for a change. */
static enum kv_step leader_fetched(struct kv_call *call)
{
    struct election *election = election_of(call);
    const struct kv_row *first = row_fetched(call);
    enum kv_step step;

    if (!read_accept(call, &step)) {
        return step;
    }
    if (first == NULL || first->mod_revision == election->leader.mod_revision) {
        if (election->verb == ELECTION_OBSERVE) {
            return candidate_watch(call, first);
        }
        return etcd_call_fail(call, ETCD_NONE_ELECTED);
    }
    election->leader = *first;
    call->resume = leader_watch;
    return KV_STEP_DONE;
}

static enum kv_step predecessor_fetched(struct kv_call *call)
{
    struct election *election = election_of(call);
    enum kv_step step;

    if (!read_accept(call, &step)) {
        return step;
    }
    election->predecessor = row_fetched(call);
    election->searched_at = call->fetch.revision;
    return own_fetch(call);
}

/* Takes the next step of Lock or Campaign, given the caller's key: puts that key, searches or waits
 * for its predecessor, or finishes because the caller has won. */
static enum kv_step own_fetched(struct kv_call *call)
{
    struct election *election = election_of(call);
    const struct kv_row *own = row_fetched(call);
    const bool entered = election->entered;
    enum kv_step step;

    if (!read_accept(call, &step)) {
        return step;
    }
    election->entered = true;
    if (own == NULL) {
        call->abandoned = election->key;
        if (entered) {
            return etcd_call_fail(call, ETCD_SESSION_EXPIRED);
        }
        return key_write(call, KV_PUT, candidates_read);
    }
    /* A key that is not attached to the caller's lease is ordinary data, and needs
     * GRANTS_RIGHT_WRITE. */
    if (own->claims.lease != (uint64_t)election->lease &&
        !kv_permit(call, GRANTS_RIGHT_WRITE, grants_scope_key(own->key.at, own->key.n))) {
        call->abandoned.n = 0;
        return KV_STEP_DONE;
    }
    const bool knows_place =
        election->searched_at != 0 && election->revision == (int64_t)own->create_revision;
    election->revision = (int64_t)own->create_revision;
    if (!entered && election->verb == ELECTION_CAMPAIGN &&
        kv_bytes_compare(own->value, election->value) != 0) {
        return key_write(call, KV_PUT, candidates_read);
    }
    if (!knows_place) {
        return predecessor_fetch(call);
    }
    if (election->predecessor == NULL) {
        call->abandoned = (struct kv_bytes){0};
        return KV_STEP_DONE;
    }
    call->abandoned = election->key;
    call->revision = election->searched_at; /* The predecessor may have gone since */
    return candidate_watch(call, election->predecessor);
}

/* ---- Starting a call ---- */

static enum kv_step keys_name(struct kv_call *call)
{
    struct election *election = election_of(call);
    char suffix[SUFFIX_BYTES];

    election->lease = election->lease != 0 ? election->lease : (int64_t)call->lease.id;
    snprintf(suffix, sizeof(suffix), "/%s%" PRIx64, election->lease < 0 ? "-" : "",
             election->lease < 0 ? -(uint64_t)election->lease : (uint64_t)election->lease);
    if (!name_join(call, suffix, &election->key) || election->key.n > TIERS_LONG_KEY_BYTES_MAX) {
        return etcd_call_fail(call, ETCD_KEY_TOO_LONG);
    }
    return candidates_read(call);
}

static enum kv_step election_begin(struct kv_call *call)
{
    struct election *election = election_of(call);
    enum election_verb verb = election->verb;
    struct kv_bytes from, to;

    if ((verb == ELECTION_PROCLAIM || verb == ELECTION_RESIGN) && election->key.n == 0) {
        return etcd_call_fail(call, ETCD_NO_LEADER_KEY);
    }
    if (verb == ELECTION_UNLOCK && election->key.n == 0) {
        return etcd_call_fail(call, ETCD_EMPTY_KEY);
    }
    if (verb == ELECTION_PROCLAIM) {
        return key_write(call, KV_PUT, proclaimed);
    }
    if (verb == ELECTION_RESIGN || verb == ELECTION_UNLOCK) {
        return key_write(call, KV_DELETE, NULL);
    }
    /* '0' is the byte after '/', so the range has all keys below NAME/. */
    if (!name_join(call, "/", &from) || !name_join(call, "0", &to) ||
        !span_make(&call->arena, from, to, &election->candidates)) {
        return etcd_call_fail(call, ETCD_TOO_LARGE);
    }
    if (!candidates_permit(call)) {
        return KV_STEP_DONE;
    }
    if ((verb == ELECTION_LOCK || verb == ELECTION_CAMPAIGN) && election->lease == 0) {
        etcd_call_lease_grant(call, TTL_DEFAULT_S, 0);
        call->then = keys_name;
        return KV_STEP_AGAIN;
    }
    return keys_name(call);
}

void etcd_call_election(struct kv_call *call, enum election_verb verb, struct election *election)
{
    election->verb = verb;
    election->bounds_bytes = 0;
    election->searched_at = 0;
    call->context = election;
    call->resume = election_begin;
}
