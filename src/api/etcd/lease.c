/* Leases: see call.h. The leader measures their time, so that it answers what is asked about them. */
#include "api/etcd/call.h"

#include "api/etcd/permit.h"
#include "http/lease_maker.h"
#include "naming/item.h"
#include "watch/ranges.h"

#include <endian.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

/* In seconds, as etcd has them. */
#define TTL_MIN 2
#define TTL_MAX INT64_C(9000000000)

/* Rows in TIERS_SPACE_SYSTEM begin with a letter and the lease's id, big-endian: see state/store.h. */
#define ROW_LEASE      'L'
#define ROW_LEASE_KEY  'K'
#define ROWS_AT_ONCE   10000
#define ROWS_BYTES_MAX (1u << 20)

static enum step fail_or(struct call *call, enum step next)
{
    return call->status == 0 ? next
                             : etcd_call_fail(call, etcd_call_error_of_replica(call->status));
}

static enum step submit(struct call *call, struct replica_operation *operation,
                        enum step (*replied)(struct call *call))
{
    call->operation = operation;
    call->resume = replied;
    return STEP_SUBMIT;
}

/* The timer of a service's check has no keys, and its id can be guessed. */
static bool id_permit(struct call *call, uint64_t id)
{
    return !naming_is_timer(id) || permit(call, RIGHT_ADMIN, (struct scope){0});
}

/* ---- Grant and revoke ---- */

static enum step written(struct call *call, enum step (*again)(struct call *call))
{
    if (call->status == REPLICA_TOO_EARLY) {
        return etcd_call_again(call, again);
    }
    call->revision = call->status == 0 ? call->reply->revision : 0;
    return fail_or(call, STEP_DONE);
}

static enum step grant(struct call *call);

static enum step granted(struct call *call)
{
    return written(call, grant);
}

static enum step grant(struct call *call)
{
    struct etcd_lease_answer *lease = &call->lease;
    const int64_t least =
        call->ttl_ms_min > TTL_MIN * 1000 ? (call->ttl_ms_min + 999) / 1000 : TTL_MIN;

    if (!id_permit(call, lease->id)) {
        return STEP_DONE;
    }
    if (lease->ttl > TTL_MAX) {
        return etcd_call_fail(call, ETCD_LEASE_TTL_TOO_LARGE);
    }
    if (lease->ttl < least) {
        lease->ttl = least;
    }
    while (lease->id == 0 && getrandom(&lease->id, sizeof(lease->id), 0) == sizeof(lease->id)) {
        lease->id >>= 1; /* Clients take it for a signed number */
    }
    char text[LEASE_MAKER_TEXT_BYTES];
    lease_maker_sign(call->caller, "", text);
    return submit(call, replica_lease_set_new(lease->id, (uint64_t)lease->ttl * 1000, text),
                  granted);
}

void etcd_call_lease_grant(struct call *call, int64_t ttl, int64_t id)
{
    call->lease = (struct etcd_lease_answer){.id = (uint64_t)id, .ttl = ttl};
    call->resume = grant;
}

static enum step revoke_send(struct call *call);

static enum step revoked(struct call *call)
{
    return written(call, revoke_send);
}

static enum step revoke_send(struct call *call)
{
    return submit(call, replica_lease_end_new(call->lease.id), revoked);
}

static enum step revoke_confirmed(struct call *call)
{
    return call->status == 0 ? etcd_call_lease_permit(call, call->lease.id, revoke_send)
                             : fail_or(call, STEP_DONE);
}

static enum step revoke_begin(struct call *call)
{
    if (call->lease.id == 0) {
        return etcd_call_fail(call, ETCD_LEASE_NOT_FOUND);
    }
    call->resume = revoke_confirmed;
    return permit_is_admin(call) ? revoke_send(call) : STEP_CONFIRM;
}

void etcd_call_lease_revoke(struct call *call, int64_t id)
{
    call->lease.id = (uint64_t)id;
    call->resume = revoke_begin;
}

/* ---- Rows of this node's state ---- */

/* Reads the rows with a prefix. `taken` gets each page, and calls rows_take(). */
static enum step rows_ask(struct call *call, const void *prefix, size_t n,
                          enum step (*taken)(struct call *call))
{
    const void *from = arena_copy(&call->work, prefix, n);
    unsigned char *to = arena_take(&call->work, n);

    if (from == NULL || to == NULL) {
        return etcd_call_fail(call, ETCD_BUSY);
    }
    call->range = (struct tiers_range){.space = TIERS_SPACE_SYSTEM,
                                       .from = from,
                                       .from_len = n,
                                       .to = to,
                                       .to_len = range_prefix_end(prefix, n, to),
                                       .keys_max = ROWS_AT_ONCE,
                                       .bytes_max = ROWS_BYTES_MAX,
                                       .values = true};
    call->resume = taken;
    return STEP_READ;
}

/* After the last page it goes on with `then`; NULL: the call is done. `take` returns false if there is no
 * room, or after a refusal of permit(). */
static enum step rows_take(struct call *call,
                           bool (*take)(struct call *call, const struct tiers_row *row),
                           enum step (*then)(struct call *call))
{
    struct tiers_range *range = &call->range;
    struct etcd_bytes next;

    if (call->status != 0) {
        return etcd_call_fail(call, etcd_call_error_of_tiers(call->status));
    }
    for (size_t i = 0; i < range->n; i++) {
        if (!take(call, &range->rows[i])) {
            return call->error != ETCD_OK ? STEP_DONE : etcd_call_fail(call, ETCD_ANSWER_TOO_LARGE);
        }
    }
    call->revision = range->position.revision;
    if (!range->more) {
        call->resume = then;
        return then != NULL ? STEP_AGAIN : STEP_DONE;
    }
    const struct tiers_row *last = &range->rows[range->n - 1];
    if (!span_behind(&call->work, (struct etcd_bytes){last->key, last->key_len}, &next)) {
        return etcd_call_fail(call, ETCD_ANSWER_TOO_LARGE);
    }
    range->from = next.at;
    range->from_len = next.n;
    return STEP_READ;
}

/* The value of each row is a key. */
static enum step keys_ask(struct call *call, uint64_t id, enum step (*taken)(struct call *call))
{
    unsigned char prefix[REPLICA_LEASE_KEY_BYTES];

    replica_lease_key(id, prefix);
    prefix[0] = ROW_LEASE_KEY;
    return rows_ask(call, prefix, sizeof(prefix), taken);
}

/* ---- Who may use a lease ---- */

/* `holds` is a result of the rule. False: the call has failed. */
static bool rule_permit(struct call *call, bool holds)
{
    return holds || permit(call, LEASE_RIGHTS, call->lease_permit.rule.lack);
}

static bool key_permit(struct call *call, const struct tiers_row *row)
{
    return rule_permit(
        call, lease_rule_has(&call->lease_permit.rule, scope_key(row->value, row->value_len)));
}

static enum step keys_permitted(struct call *call)
{
    return rule_permit(call, lease_rule_end(&call->lease_permit.rule))
               ? call->lease_permit.then(call)
               : STEP_DONE;
}

static enum step keys_permit(struct call *call)
{
    return rows_take(call, key_permit, keys_permitted);
}

static enum step lease_find(struct call *call);

static enum step lease_confirmed(struct call *call)
{
    call->lease_permit.is_confirmed = true;
    return call->status == 0 ? lease_find(call) : fail_or(call, STEP_DONE);
}

static bool rule_begin(struct call *call, const struct tiers_row *row)
{
    size_t n;
    const char *text = replica_lease_text(row->value, row->value_len, &n);

    call->lease_permit.is_found = true;
    lease_rule_begin(&call->lease_permit.rule, call->loop, call->caller, text, n);
    return true;
}

/* This node may lag behind the beginning of a lease, or behind the key that keeps others from it. A lease that
 * does not exist passes. */
static enum step lease_found(struct call *call)
{
    const struct lease_permit *state = &call->lease_permit;

    if (!state->is_confirmed &&
        !(state->is_found && (state->rule.is_own || state->rule.is_settled))) {
        call->resume = lease_confirmed;
        return STEP_CONFIRM;
    }
    return !state->is_found || state->rule.is_settled ? state->then(call)
                                                      : keys_ask(call, state->id, keys_permit);
}

static enum step lease_taken(struct call *call)
{
    return rows_take(call, rule_begin, lease_found);
}

static enum step lease_find(struct call *call)
{
    unsigned char key[REPLICA_LEASE_KEY_BYTES];

    call->lease_permit.is_found = false;
    replica_lease_key(call->lease_permit.id, key);
    return rows_ask(call, key, sizeof(key), lease_taken);
}

enum step etcd_call_lease_permit(struct call *call, uint64_t id,
                                 enum step (*then)(struct call *call))
{
    call->lease_permit = (struct lease_permit){.id = id, .then = then};
    return id_permit(call, id) ? lease_find(call) : STEP_DONE;
}

bool etcd_call_lease_takes(struct call *call, struct etcd_bytes key)
{
    return !call->lease_permit.is_found ||
           rule_permit(call, lease_rule_takes(&call->lease_permit.rule, key.at, key.n));
}

/* ---- Questions ---- */

static enum step over_confirmed(struct call *call)
{
    call->revision = etcd_call_applied(call);
    return fail_or(call, STEP_DONE);
}

/* The leader knows no such lease. This node may lag behind the end of the lease. */
static enum step over(struct call *call)
{
    call->resume = over_confirmed;
    return STEP_CONFIRM;
}

/* Clients learn by the absent TTL that the lease is over. */
static enum step renewed(struct call *call)
{
    call->revision = etcd_call_applied(call);
    if (call->status == REPLICA_NO_LEASE) {
        return over(call);
    }
    if (call->status == 0) {
        call->lease.ttl = (int64_t)(call->reply->lease->ttl_ms / 1000);
    }
    return fail_or(call, STEP_DONE);
}

static enum step renew(struct call *call)
{
    return submit(call, replica_lease_new(REPLICA_LEASE_RENEW, call->lease.id), renewed);
}

/* A stream of renewals may outlast the right that it had at its beginning. */
static enum step renew_begin(struct call *call)
{
    if (permit_is_admin(call)) {
        return renew(call);
    }
    arena_clear(&call->work);
    return permit(call, LEASE_RIGHTS, (struct scope){.shape = SCOPE_SOME})
               ? etcd_call_lease_permit(call, call->lease.id, renew)
               : STEP_DONE;
}

void etcd_call_lease_keep_alive(struct call *call, int64_t id)
{
    call->lease = (struct etcd_lease_answer){.id = (uint64_t)id};
    call->resume = renew_begin;
}

static bool key_take(struct call *call, const struct tiers_row *row)
{
    if (!permit(call, RIGHT_READ, scope_key(row->value, row->value_len))) {
        return false;
    }
    struct etcd_lease_answer *lease = &call->lease;
    const struct etcd_bytes key = {arena_copy(&call->work, row->value, row->value_len),
                                   row->value_len};
    void *items = lease->keys;

    if (key.at == NULL ||
        !arena_reserve(&call->work, &items, lease->n_keys, &lease->keys_capacity, sizeof(key))) {
        return false;
    }
    lease->keys = items;
    lease->keys[lease->n_keys++] = key;
    return true;
}

static enum step keys_taken(struct call *call)
{
    return rows_take(call, key_take, NULL);
}

/* The leader names only the first keys. So this node reads them itself. */
static enum step keys_confirmed(struct call *call)
{
    return fail_or(call, keys_ask(call, call->lease.id, keys_taken));
}

static enum step told(struct call *call)
{
    const struct replica_lease *lease = call->status == 0 ? call->reply->lease : NULL;
    bool keys = call->lease.n_keys > 0;

    call->lease.n_keys = 0;
    call->revision = etcd_call_applied(call);
    if (call->status == REPLICA_NO_LEASE) {
        call->lease.ttl = -1;
        return over(call);
    }
    if (lease != NULL) {
        call->lease.ttl = (int64_t)(lease->left_ms / 1000);
        call->lease.granted_ttl = (int64_t)(lease->ttl_ms / 1000);
    }
    call->resume = keys_confirmed;
    return fail_or(call, keys ? STEP_CONFIRM : STEP_DONE);
}

static enum step ask(struct call *call)
{
    return id_permit(call, call->lease.id)
               ? submit(call, replica_lease_new(REPLICA_LEASE_GET, call->lease.id), told)
               : STEP_DONE;
}

void etcd_call_lease_time_to_live(struct call *call, int64_t id, bool keys)
{
    call->lease = (struct etcd_lease_answer){.id = (uint64_t)id, .n_keys = keys};
    call->resume = ask;
}

/* ---- All leases ---- */

/* Of a row of either kind. */
static uint64_t row_id(const struct tiers_row *row)
{
    uint64_t id;

    memcpy(&id, (const char *)row->key + 1, sizeof(id));
    return be64toh(id);
}

static int ids_compare(const void *left, const void *right)
{
    const uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;

    return (a > b) - (a < b);
}

/* Marks a lease that has a key on which the caller has no right. */
static bool foreign_mark(struct call *call, const struct tiers_row *row)
{
    const struct etcd_lease_answer *lease = &call->lease;
    const uint64_t id = row->key_len > REPLICA_LEASE_KEY_BYTES ? row_id(row) : 0;
    const uint64_t *found = bsearch(&id, lease->leases, lease->n_leases, sizeof(id), ids_compare);

    if (found != NULL && !caller_has(call->loop, call->caller, LEASE_RIGHTS_TO_LOOK,
                                     scope_key(row->value, row->value_len))) {
        call->foreign[found - lease->leases] = true;
    }
    return true;
}

static enum step foreign_drop(struct call *call)
{
    struct etcd_lease_answer *lease = &call->lease;
    size_t kept = 0;

    for (size_t i = 0; i < lease->n_leases; i++) {
        if (!call->foreign[i]) {
            lease->leases[kept++] = lease->leases[i];
        }
    }
    lease->n_leases = kept;
    return STEP_DONE;
}

static enum step foreign_taken(struct call *call)
{
    return rows_take(call, foreign_mark, foreign_drop);
}

static enum step foreign_find(struct call *call)
{
    static const char prefix[] = {ROW_LEASE_KEY};

    if (call->lease.n_leases == 0 || permit_is_admin(call)) {
        return STEP_DONE;
    }
    call->foreign = arena_take_zeros(&call->work, call->lease.n_leases, sizeof(*call->foreign));
    return call->foreign != NULL ? rows_ask(call, prefix, sizeof(prefix), foreign_taken)
                                 : etcd_call_fail(call, ETCD_ANSWER_TOO_LARGE);
}

/* `row` is a lease's own. */
static bool is_listed(const struct call *call, const struct tiers_row *row)
{
    size_t n;
    const char *text = replica_lease_text(row->value, row->value_len, &n);

    return !naming_is_timer(row_id(row)) && lease_rule_lists(call->loop, call->caller, text, n);
}

static bool lease_take(struct call *call, const struct tiers_row *row)
{
    struct etcd_lease_answer *lease = &call->lease;
    void *items = lease->leases;

    if (row->key_len != REPLICA_LEASE_KEY_BYTES) {
        return true;
    }
    if (!arena_reserve(&call->work, &items, lease->n_leases, &lease->leases_capacity,
                       sizeof(uint64_t))) {
        return false;
    }
    lease->leases = items;
    if (is_listed(call, row)) {
        lease->leases[lease->n_leases++] = row_id(row);
    }
    return true;
}

static enum step leases_taken(struct call *call)
{
    return rows_take(call, lease_take, foreign_find);
}

static enum step leases_confirmed(struct call *call)
{
    static const char prefix[] = {ROW_LEASE};

    return fail_or(call, rows_ask(call, prefix, sizeof(prefix), leases_taken));
}

static enum step leases_begin(struct call *call)
{
    call->resume = leases_confirmed;
    return STEP_CONFIRM;
}

void etcd_call_lease_leases(struct call *call)
{
    call->resume = leases_begin;
}
