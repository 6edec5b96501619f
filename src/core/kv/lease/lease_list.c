/* Lists leases, and locks that are held, one page at a time.
 *
 * For leases: read their rows, count the keys of each, and ask the leader for their remaining
 * times.
 *
 * For locks: find the locked keys, read their values, and ask the leader for the holders' remaining
 * times. Locks have no index, but every lock is a key of some lease, and such keys are usually few.
 * So the scan visits only the keys of leases, which it gets in its field `hints`. If there are more
 * than HINTS_MAX such keys, the scan walks the whole prefix instead.
 */
#include "core/kv/lease/lease_list.h"

#include "base/container.h"
#include "core/kv/lease/lease.h"
#include "state/catalog/item.h"

#define HINTS_MAX 4096
/* A page of locks ends once its values reach this total size. */
#define VALUE_BYTES_ENOUGH (256u << 10)

/* ---- Asking the leader for the remaining times ---- */

static enum kv_step time_told(struct kv_call *call);

static enum kv_step time_ask(struct kv_call *call)
{
    const struct kv_leasing *leasing = call->leasing;

    if (leasing->at == call->n_leases || call->freshness.level == KV_STALE) {
        return kv_go(call, leasing->timed, KV_STEP_AGAIN);
    }
    return kv_submit(call, replica_lease_new(REPLICA_LEASE_GET, call->leases[leasing->at].id),
                     time_told);
}

static enum kv_step time_told(struct kv_call *call)
{
    struct kv_lease *lease = &call->leases[call->leasing->at++];

    if (call->status == 0) {
        lease->ttl_ms = call->reply->lease->ttl_ms;
        lease->left_ms = call->reply->lease->left_ms;
    } else if (call->status == REPLICA_NO_LEASE) {
        lease->exists = false;
    } else {
        return kv_fail_with(call, KV_REPLICA, call->status);
    }
    return time_ask(call);
}

static enum kv_step times_ask(struct kv_call *call)
{
    call->leasing->at = 0;
    return time_ask(call);
}

/* Allocates call->leases for `n` leases. `timed` is where the call continues after times_ask().
 * Returns false if out of memory. */
static bool list_open(struct kv_call *call, size_t n, kv_resume *timed)
{
    call->n_leases = 0;
    call->leases = arena_take_zeros(&call->work, n, sizeof(*call->leases));
    if (call->leases == NULL || !kv_leasing_open(call)) {
        return false;
    }
    call->leasing->at = 0;
    call->leasing->timed = timed;
    return true;
}

/* ---- Listing leases ---- */

static enum kv_step leases_finish(struct kv_call *call)
{
    (void)kv_permit(call, GRANTS_RIGHT_ADMIN, (struct grants_scope){0});
    return KV_STEP_DONE;
}

static enum kv_step key_count(struct kv_call *call, const struct tiers_row *row)
{
    const uint64_t id = lease_row_id(row);
    size_t *at = &call->leasing->at;

    while (*at < call->n_leases && call->leases[*at].id < id) {
        ++*at;
    }
    if (*at == call->n_leases) {
        return kv_go(call, times_ask, KV_STEP_AGAIN);
    }
    call->leases[*at].n_keys += call->leases[*at].id == id;
    return KV_STEP_AGAIN;
}

static enum kv_step keys_count(struct kv_call *call)
{
    const struct kv_leases *leases = call->context;

    return lease_rows_read_from(call, LEASE_ROW_KEYS, leases->from, key_count, times_ask);
}

static enum kv_step lease_take(struct kv_call *call, const struct tiers_row *row)
{
    struct kv_leases *leases = call->context;

    if (row->key_len != REPLICA_LEASE_KEY_BYTES || catalog_is_timer(lease_row_id(row))) {
        return KV_STEP_AGAIN;
    }
    if (call->n_leases == leases->limit) {
        leases->next = lease_row_id(row);
        return kv_go(call, keys_count, KV_STEP_AGAIN);
    }
    if (!lease_row_keep(call, row, &call->leases[call->n_leases++])) {
        return kv_fail_memory(call);
    }
    return KV_STEP_AGAIN;
}

static enum kv_step leases_read(struct kv_call *call)
{
    struct kv_leases *leases = call->context;

    kv_attempt(call, leases_read);
    leases->next = 0;
    if (!list_open(call, leases->limit, leases_finish)) {
        return kv_fail_memory(call);
    }
    return lease_rows_read_from(call, LEASE_ROW, leases->from, lease_take, keys_count);
}

static enum kv_step leases_begin(struct kv_call *call)
{
    if (!kv_permit(call, GRANTS_RIGHT_ADMIN, (struct grants_scope){0})) {
        return KV_STEP_DONE;
    }
    return kv_fresh(call, leases_read);
}

void kv_leases(struct kv_call *call, struct kv_leases *leases)
{
    call->context = leases;
    call->resume = leases_begin;
}

/* ---- Listing the locks that are held ---- */

static enum kv_step value_taken(struct kv_call *call);

static struct kv_locks *locks_of(const struct kv_call *call)
{
    return container_of((struct kv_scan *)call->context, struct kv_locks, scan);
}

static enum kv_step value_ask(struct kv_call *call)
{
    struct kv_locks *locks = locks_of(call);
    struct kv_found *found = &locks->scan.found;

    if (call->n_leases == found->rows.n) {
        return times_ask(call);
    }
    call->key = found->rows.rows[call->n_leases].key;
    if (locks->value_bytes >= VALUE_BYTES_ENOUGH) {
        found->rows.n = call->n_leases;
        found->next = call->key;
        return times_ask(call);
    }
    return kv_go(call, value_taken, KV_STEP_GET);
}

/* Returns whether the caller may see this locked key. If the key outlives the lease that holds the
 * lock, it counts as ordinary data, and needs GRANTS_RIGHT_READ; GRANTS_RIGHT_LOCK is not
 * enough. */
static bool is_shown(struct kv_call *call, const struct kv_row *row)
{
    return row->claims.lease == row->claims.holder ||
           kv_has(call, GRANTS_RIGHT_READ, grants_scope_key(row->key.at, row->key.n));
}

/* Replaces a scanned row by the key's current record, notes its holder in call->leases, and
 * continues with the next key. */
static enum kv_step value_taken(struct kv_call *call)
{
    struct kv_locks *locks = locks_of(call);
    struct kv_row *row = &locks->scan.found.rows.rows[call->n_leases];
    struct kv_lease *holder = &call->leases[call->n_leases++];

    holder->id = row->claims.holder;
    if (call->status != 0) {
        if (call->status != TIERS_NOT_FOUND) {
            return kv_fail_with(call, KV_TIERS, call->status);
        }
        return value_ask(call);
    }
    *row = row_of_record(call->record);
    if (!row_keep(&call->work, row)) {
        return kv_fail_memory(call);
    }
    kv_record_drop(call);
    locks->value_bytes += row->value.n;
    if (row->claims.holder != 0 && is_shown(call, row)) {
        *holder = (struct kv_lease){.id = row->claims.holder, .exists = true};
    }
    return value_ask(call);
}

static enum kv_step hints_use(struct kv_call *call)
{
    struct kv_locks *locks = locks_of(call);

    kv_rows_sort(&locks->leased);
    locks->scan.hints = &locks->leased;
    return scan_walk(call);
}

static enum kv_step hint_take(struct kv_call *call, const struct tiers_row *row)
{
    struct kv_locks *locks = locks_of(call);
    struct kv_row hint = {.key = {row->value, row->value_len}};

    if (locks->leased.n == HINTS_MAX) {
        return kv_go(call, scan_walk, KV_STEP_AGAIN);
    }
    if (!row_keep(&call->work, &hint) || !kv_rows_add(&call->work, &locks->leased, hint)) {
        return kv_fail_memory(call);
    }
    return KV_STEP_AGAIN;
}

static enum kv_step hints_read(struct kv_call *call)
{
    struct kv_locks *locks = locks_of(call);

    locks->scan.hints = NULL;
    locks->leased = (struct kv_rows){0};
    locks->value_bytes = 0;
    if (!list_open(call, locks->scan.limit, scan_finish)) {
        return kv_fail_memory(call);
    }
    return lease_rows_read_from(call, LEASE_ROW_KEYS, 0, hint_take, hints_use);
}

void kv_locks(struct kv_call *call, struct kv_locks *locks)
{
    locks->scan.kind = KV_SCAN_LOCKS;
    locks->scan.prepare = hints_read;
    locks->scan.then = value_ask;
    kv_scan(call, &locks->scan);
}
