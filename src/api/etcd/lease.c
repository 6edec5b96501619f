/* Leases: see call.h. The leader measures their time, so that it answers what is asked about them. */
#include "api/etcd/call.h"
#include "watch/ranges.h"

#include "naming/item.h"

#include <endian.h>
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

    if (lease->ttl > TTL_MAX) {
        return etcd_call_fail(call, ETCD_LEASE_TTL_TOO_LARGE);
    }
    if (lease->ttl < least) {
        lease->ttl = least;
    }
    while (lease->id == 0 && getrandom(&lease->id, sizeof(lease->id), 0) == sizeof(lease->id)) {
        lease->id >>= 1; /* Clients take it for a signed number */
    }
    return submit(call, replica_lease_set_new(lease->id, (uint64_t)lease->ttl * 1000, ""), granted);
}

void etcd_call_lease_grant(struct call *call, int64_t ttl, int64_t id)
{
    call->lease = (struct etcd_lease_answer){.id = (uint64_t)id, .ttl = ttl};
    call->resume = grant;
}

static enum step revoke(struct call *call);

static enum step revoked(struct call *call)
{
    return written(call, revoke);
}

static enum step revoke(struct call *call)
{
    return call->lease.id == 0 ? etcd_call_fail(call, ETCD_LEASE_NOT_FOUND)
                               : submit(call, replica_lease_end_new(call->lease.id), revoked);
}

void etcd_call_lease_revoke(struct call *call, int64_t id)
{
    call->lease.id = (uint64_t)id;
    call->resume = revoke;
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

static enum step rows_take(struct call *call,
                           bool (*take)(struct call *call, const struct tiers_row *row))
{
    struct tiers_range *range = &call->range;
    struct etcd_bytes next;

    if (call->status != 0) {
        return etcd_call_fail(call, etcd_call_error_of_tiers(call->status));
    }
    for (size_t i = 0; i < range->n; i++) {
        if (!take(call, &range->rows[i])) {
            return etcd_call_fail(call, ETCD_ANSWER_TOO_LARGE);
        }
    }
    call->revision = range->position.revision;
    if (!range->more) {
        return STEP_DONE;
    }
    const struct tiers_row *last = &range->rows[range->n - 1];
    if (!span_behind(&call->work, (struct etcd_bytes){last->key, last->key_len}, &next)) {
        return etcd_call_fail(call, ETCD_ANSWER_TOO_LARGE);
    }
    range->from = next.at;
    range->from_len = next.n;
    return STEP_READ;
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

void etcd_call_lease_keep_alive(struct call *call, int64_t id)
{
    call->lease = (struct etcd_lease_answer){.id = (uint64_t)id};
    call->resume = renew;
}

/* The row's value is the key. */
static bool key_take(struct call *call, const struct tiers_row *row)
{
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
    return rows_take(call, key_take);
}

/* The leader names only the first keys. So this node reads them itself. */
static enum step keys_confirmed(struct call *call)
{
    unsigned char prefix[REPLICA_LEASE_KEY_BYTES];

    replica_lease_key(call->lease.id, prefix);
    prefix[0] = ROW_LEASE_KEY;
    return fail_or(call, rows_ask(call, prefix, sizeof(prefix), keys_taken));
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
    return submit(call, replica_lease_new(REPLICA_LEASE_GET, call->lease.id), told);
}

void etcd_call_lease_time_to_live(struct call *call, int64_t id, bool keys)
{
    call->lease = (struct etcd_lease_answer){.id = (uint64_t)id, .n_keys = keys};
    call->resume = ask;
}

/* ---- All leases ---- */

static bool lease_take(struct call *call, const struct tiers_row *row)
{
    struct etcd_lease_answer *lease = &call->lease;
    void *items = lease->leases;
    uint64_t id;

    if (row->key_len != REPLICA_LEASE_KEY_BYTES) {
        return true;
    }
    if (!arena_reserve(&call->work, &items, lease->n_leases, &lease->leases_capacity, sizeof(id))) {
        return false;
    }
    lease->leases = items;
    memcpy(&id, (const char *)row->key + 1, sizeof(id));
    if (!naming_is_timer(be64toh(id))) {
        lease->leases[lease->n_leases++] = be64toh(id);
    }
    return true;
}

static enum step leases_taken(struct call *call)
{
    return rows_take(call, lease_take);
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
