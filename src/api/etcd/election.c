/* See election.h. A candidate waits only for the one before it, so that a release wakes one call. */
#include "api/etcd/election.h"

#include "api/etcd/call.h"
#include "api/etcd/kvs.h"
#include "api/etcd/permit.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Of the lease that a candidate gets if it names none. */
#define TTL_DEFAULT_S 60
#define SUFFIX_BYTES  sizeof("/-ffffffffffffffff")

/* The name with something behind it. False: out of memory. */
static bool name_join(struct call *call, const char *suffix, struct etcd_bytes *ret_key)
{
    const struct etcd_bytes name = call->election->name;
    size_t n = strlen(suffix);
    char *key = arena_take(&call->arena, name.n + n + 1);

    if (key == NULL) {
        return false;
    }
    if (name.n > 0) {
        memcpy(key, name.at, name.n);
    }
    memcpy(key + name.n, suffix, n + 1);
    *ret_key = (struct etcd_bytes){key, name.n + n};
    return true;
}

/* ---- Rights ---- */

/* The lease that a candidate's key names. 0: it is no such key. */
static int64_t key_lease(struct etcd_bytes key)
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

/* The right lock is for the keys of candidates. Any other key needs the right write. */
static bool key_permit(struct call *call)
{
    const struct election *election = call->election;
    const struct scope scope = scope_key(election->key.at, election->key.n);
    const int64_t lease = key_lease(election->key);
    const bool puts = election->verb != ELECTION_UNLOCK && election->verb != ELECTION_RESIGN;

    return permit(call, RIGHT_LOCK, scope) &&
           ((lease != 0 && (!puts || lease == election->lease)) ||
            permit(call, RIGHT_WRITE, scope));
}

static unsigned rights_to_wait(const struct election *election)
{
    return election->verb == ELECTION_OBSERVE ? RIGHT_WATCH : RIGHT_LOCK;
}

/* Only who asks for the leader gets a value. */
static bool candidates_permit(struct call *call)
{
    const struct election *election = call->election;
    const bool shows = election->verb == ELECTION_LEADER || election->verb == ELECTION_OBSERVE;

    return (!shows || permit_span(call, RIGHT_READ, &election->candidates)) &&
           (election->verb == ELECTION_LEADER ||
            permit_span(call, rights_to_wait(election), &election->candidates));
}

/* ---- The caller's key ---- */

/* Puts or deletes the key. Except for an unlock, it must have been created at election->revision. */
static enum step key_write(struct call *call, enum etcd_op_type type,
                           enum step (*then)(struct call *call))
{
    struct election *election = call->election;
    size_t n = 0;

    if (!key_permit(call)) {
        return STEP_DONE;
    }
    if (election->verb != ELECTION_UNLOCK) {
        election->compares[n++] = (struct etcd_compare){
            .target = ETCD_COMPARE_CREATE, .key = election->key, .number = election->revision};
    }
    if ((type != ETCD_PUT || election->revision != 0) && /* The right lock changes no other key */
        !caller_has(call->loop, call->caller, RIGHT_WRITE,
                    scope_key(election->key.at, election->key.n))) {
        election->compares[n++] = (struct etcd_compare){
            .target = ETCD_COMPARE_LEASE, .key = election->key, .number = key_lease(election->key)};
    }
    election->op.type = type;
    if (type == ETCD_PUT) {
        election->op.put = (struct etcd_put){
            .key = election->key, .value = election->value, .lease = election->lease};
    } else {
        election->op.delete_range = (struct etcd_delete_range){.key = election->key};
    }
    election->txn = (struct etcd_txn){
        .compares = election->compares, .n_compares = n, .success = {&election->op, 1}};
    etcd_call_txn(call, &election->txn);
    call->then = then;
    return STEP_AGAIN;
}

static enum step proclaimed(struct call *call)
{
    return call->succeeded ? STEP_DONE : etcd_call_fail(call, ETCD_NOT_ELECTED);
}

/* ---- The candidates ---- */

static enum step candidates_fetched(struct call *call);

static enum step candidates_fetch(struct call *call, uint64_t at)
{
    if (call->status != 0) {
        return etcd_call_fail(call, etcd_call_error_of_replica(call->status));
    }
    arena_clear(&call->work);
    call->fetch = (struct fetch){.span = call->election->candidates,
                                 .values = true,
                                 .keep = SIZE_MAX,
                                 .at = at,
                                 .then = candidates_fetched};
    return fetch_begin(call);
}

static enum step candidates_confirmed(struct call *call)
{
    return candidates_fetch(call, 0);
}

static enum step candidates_read(struct call *call)
{
    call->resume = candidates_confirmed;
    return STEP_CONFIRM;
}

/* An observer sees each revision, as far as the history has it. */
static enum step candidates_changed(struct call *call)
{
    return call->election->verb == ELECTION_OBSERVE || call->status != 0
               ? candidates_fetch(call, call->revision)
               : candidates_read(call);
}

/* Waits for a change of this candidate's key; NULL: of any. */
static enum step candidate_watch(struct call *call, const struct etcd_kv *candidate)
{
    struct span *span = arena_copy(&call->work, &call->election->candidates, sizeof(*span));

    if (span == NULL || (candidate != NULL &&
                         !span_make(&call->work, candidate->key, (struct etcd_bytes){0}, span))) {
        return etcd_call_fail(call, ETCD_BUSY);
    }
    call->watched = span;
    call->watched_rights = rights_to_wait(call->election);
    call->resume = candidates_changed;
    return STEP_WATCH;
}

static enum step leader_watch(struct call *call)
{
    return candidate_watch(call, &call->election->leader);
}

static enum step leader_tell(struct call *call, const struct etcd_kvs *kvs)
{
    struct election *election = call->election;
    const struct etcd_kv *first = NULL;

    for (size_t i = 0; i < kvs->n; i++) {
        if (first == NULL || kvs->kvs[i].create_revision < first->create_revision) {
            first = &kvs->kvs[i];
        }
    }
    if (first == NULL || first->mod_revision == election->leader.mod_revision) {
        return election->verb == ELECTION_OBSERVE ? candidate_watch(call, first)
                                                  : etcd_call_fail(call, ETCD_NONE_ELECTED);
    }
    election->leader = *first;
    call->resume = leader_watch;
    return STEP_DONE;
}

static enum step turn_wait(struct call *call, const struct etcd_kvs *kvs)
{
    struct election *election = call->election;
    const struct etcd_kv *own = kvs_find(kvs->kvs, kvs->n, election->key), *before = NULL;
    bool entered = election->entered;

    election->entered = true;
    if (own == NULL) {
        call->abandoned = election->key;
        return entered ? etcd_call_fail(call, ETCD_SESSION_EXPIRED)
                       : key_write(call, ETCD_PUT, candidates_read);
    }
    if (own->lease != (uint64_t)election->lease && /* It is no candidate's */
        !permit(call, RIGHT_WRITE, scope_key(own->key.at, own->key.n))) {
        call->abandoned.n = 0;
        return STEP_DONE;
    }
    election->revision = (int64_t)own->create_revision;
    if (!entered && election->verb == ELECTION_CAMPAIGN &&
        bytes_compare(own->value, election->value) != 0) {
        return key_write(call, ETCD_PUT, candidates_read);
    }
    for (size_t i = 0; i < kvs->n; i++) {
        uint64_t created = kvs->kvs[i].create_revision;
        if (created < own->create_revision &&
            (before == NULL || created > before->create_revision)) {
            before = &kvs->kvs[i];
        }
    }
    call->abandoned = before != NULL ? election->key : (struct etcd_bytes){0};
    return before != NULL ? candidate_watch(call, before) : STEP_DONE;
}

static enum step candidates_fetched(struct call *call)
{
    enum election_verb verb = call->election->verb;

    if (!candidates_permit(call)) {
        return STEP_DONE;
    }
    if (call->fetch.lost) {
        return call->fetch.at != 0 ? candidates_read(call) : etcd_call_lost(call, candidates_read);
    }
    call->revision = call->fetch.revision;
    return verb == ELECTION_LEADER || verb == ELECTION_OBSERVE ? leader_tell(call, &call->fetch.kvs)
                                                               : turn_wait(call, &call->fetch.kvs);
}

/* ---- The beginning ---- */

static enum step keys_name(struct call *call)
{
    struct election *election = call->election;
    char suffix[SUFFIX_BYTES];

    election->lease = election->lease != 0 ? election->lease : (int64_t)call->lease.id;
    snprintf(suffix, sizeof(suffix), "/%s%" PRIx64, election->lease < 0 ? "-" : "",
             election->lease < 0 ? -(uint64_t)election->lease : (uint64_t)election->lease);
    if (!name_join(call, suffix, &election->key) || election->key.n > TIERS_KEY_BYTES_MAX) {
        return etcd_call_fail(call, ETCD_TOO_LARGE);
    }
    return candidates_read(call);
}

static enum step election_begin(struct call *call)
{
    struct election *election = call->election;
    enum election_verb verb = election->verb;
    struct etcd_bytes from, to;

    if ((verb == ELECTION_PROCLAIM || verb == ELECTION_RESIGN) && election->key.n == 0) {
        return etcd_call_fail(call, ETCD_NO_LEADER_KEY);
    }
    if (verb == ELECTION_UNLOCK && election->key.n == 0) {
        return etcd_call_fail(call, ETCD_EMPTY_KEY);
    }
    if (verb == ELECTION_PROCLAIM) {
        return key_write(call, ETCD_PUT, proclaimed);
    }
    if (verb == ELECTION_RESIGN || verb == ELECTION_UNLOCK) {
        return key_write(call, ETCD_DELETE_RANGE, NULL);
    }
    if (!name_join(call, "/", &from) || !name_join(call, "0", &to) || /* The byte after the slash */
        !span_make(&call->arena, from, to, &election->candidates)) {
        return etcd_call_fail(call, ETCD_TOO_LARGE);
    }
    if (!candidates_permit(call)) {
        return STEP_DONE;
    }
    if ((verb == ELECTION_LOCK || verb == ELECTION_CAMPAIGN) && election->lease == 0) {
        etcd_call_lease_grant(call, TTL_DEFAULT_S, 0);
        call->then = keys_name;
        return STEP_AGAIN;
    }
    return keys_name(call);
}

void etcd_call_election(struct call *call, enum election_verb verb, struct election *election)
{
    election->verb = verb;
    call->election = election;
    call->resume = election_begin;
}
