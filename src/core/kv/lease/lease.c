/* Grants, revokes, renews, reads and lists leases and Consul sessions (interface in kv.h).
 *
 * Only the leader runs the lease timers, so renewals and queries for the remaining time go to the
 * leader. Everything else is read from the lease rows in this node's system key space.
 */
#include "core/kv/lease/lease.h"

#include "base/bytes.h"
#include "core/watch/ranges.h"
#include "state/catalog/item.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

#define PAGE_ROWS  4096
#define PAGE_BYTES (256u << 10)

bool kv_leasing_open(struct kv_call *call)
{
    if (call->leasing == NULL) {
        call->leasing = arena_take_zeros(&call->arena, 1, sizeof(*call->leasing));
    }
    return call->leasing != NULL;
}

static void begin(struct kv_call *call, uint64_t id, kv_resume *resume)
{
    call->lease = (struct kv_lease){.id = id};
    call->resume = kv_leasing_open(call) ? resume : kv_fail_memory;
}

bool lease_id_permit(struct kv_call *call, uint64_t id)
{
    return !catalog_is_timer(id) || kv_permit(call, GRANTS_RIGHT_ADMIN, (struct grants_scope){0});
}

/* ---- Reading lease rows from this node's state ---- */

/* Passes each row of a page to the callback leasing->take, and then requests the next page, unless
 * the callback has ended the read. */
static enum kv_step page_taken(struct kv_call *call)
{
    struct tiers_range *range = &call->range;
    struct kv_bytes next;

    if (call->status != 0) {
        return kv_fail_with(call, KV_TIERS, call->status);
    }
    if (range->from == call->leasing->from) {
        call->revision = range->position.revision;
    }
    for (size_t i = 0; i < range->n; i++) {
        const enum kv_step step = call->leasing->take(call, &range->rows[i]);
        if (step != KV_STEP_AGAIN || call->resume != page_taken) {
            return step;
        }
    }
    if (!range->more) {
        return kv_go(call, call->leasing->taken, KV_STEP_AGAIN);
    }
    const struct tiers_row *last = &range->rows[range->n - 1];
    if (!span_behind(&call->work, (struct kv_bytes){last->key, last->key_len}, &next)) {
        return kv_fail_memory(call);
    }
    range->from = next.at;
    range->from_len = next.n;
    range->keys_max = PAGE_ROWS;
    return KV_STEP_READ;
}

enum kv_step lease_rows_read(struct kv_call *call, char letter, uint64_t id, size_t first_page_rows,
                             enum kv_step (*take)(struct kv_call *, const struct tiers_row *),
                             kv_resume *taken)
{
    struct kv_leasing *leasing = call->leasing;
    const size_t n = id != 0 ? sizeof(leasing->from) : 1;

    replica_lease_key(id, leasing->from);
    leasing->from[0] = (unsigned char)letter;
    leasing->take = take;
    leasing->taken = taken;
    call->range = (struct tiers_range){.space = TIERS_SPACE_SYSTEM,
                                       .from = leasing->from,
                                       .from_len = n,
                                       .to = leasing->to,
                                       .to_len = range_prefix_end(leasing->from, n, leasing->to),
                                       .keys_max = first_page_rows,
                                       .bytes_max = PAGE_BYTES,
                                       .values = true};
    return kv_go(call, page_taken, KV_STEP_READ);
}

enum kv_step lease_rows_read_from(struct kv_call *call, char letter, uint64_t id,
                                  enum kv_step (*take)(struct kv_call *, const struct tiers_row *),
                                  kv_resume *taken)
{
    const enum kv_step step = lease_rows_read(call, letter, id, PAGE_ROWS, take, taken);

    call->range.to_len = range_prefix_end(&letter, 1, call->leasing->to);
    return step;
}

uint64_t lease_row_id(const struct tiers_row *row)
{
    return row->key_len >= REPLICA_LEASE_KEY_BYTES
               ? bytes_big_endian_get((const char *)row->key + 1, 8)
               : 0;
}

/* Decodes a LEASE_ROW. The result's `kind` and `maker` point into the row. */
static struct kv_lease lease_of_row(const struct tiers_row *row)
{
    struct kv_lease lease = {
        .id = lease_row_id(row), .exists = true, .revision = row->meta.create_revision};
    size_t n;
    const char *text = replica_lease_text(row->value, row->value_len, &n);

    lease_text_read(text, n, &lease);
    return lease;
}

static bool text_keep(struct kv_call *call, struct kv_lease *lease)
{
    lease->kind.at = arena_copy(&call->work, lease->kind.at, lease->kind.n);
    lease->maker.at = arena_copy(&call->work, lease->maker.at, lease->maker.n);
    return lease->kind.at != NULL && lease->maker.at != NULL;
}

bool lease_row_keep(struct kv_call *call, const struct tiers_row *row, struct kv_lease *lease)
{
    *lease = lease_of_row(row);
    return text_keep(call, lease);
}

static enum kv_step lease_take(struct kv_call *call, const struct tiers_row *row)
{
    if (!lease_row_keep(call, row, &call->lease)) {
        return kv_fail_memory(call);
    }
    return KV_STEP_AGAIN;
}

enum kv_step lease_find(struct kv_call *call, uint64_t id, kv_resume *then)
{
    call->lease = (struct kv_lease){.id = id};
    if (id != 0) {
        return lease_rows_read(call, LEASE_ROW, id, 1, lease_take, then);
    }
    return kv_go(call, then, KV_STEP_AGAIN);
}

static enum kv_step find_read(struct kv_call *call)
{
    kv_attempt(call, find_read);
    return lease_find(call, call->lease.id, kv_done);
}

static enum kv_step find_begin(struct kv_call *call)
{
    return kv_fresh(call, find_read);
}

void kv_lease_find(struct kv_call *call, uint64_t id)
{
    begin(call, id, find_begin);
}

/* ---- Grant and revoke ---- */

static enum kv_step grant_send(struct kv_call *call)
{
    const struct kv_grant *grant = &call->leasing->grant;
    const char *name = call->identity->name;
    struct kv_lease *lease = &call->lease, read;
    char text[COMMAND_LEASE_TEXT_MAX + 1];
    const size_t n =
        (size_t)snprintf(text, sizeof(text), "%s%s%s", grant->kind != NULL ? grant->kind : "",
                         *name != '\0' ? "\n" : "", name);

    if (!lease_id_permit(call, lease->id)) {
        return KV_STEP_DONE;
    }
    if (n >= sizeof(text)) {
        return kv_fail(call, KV_TOO_LARGE);
    }
    if (lease->id == 0) {
        lease->id = lease_id_choose(call);
    }
    lease->ttl_ms = grant->ttl_ms;
    lease->exists = true;
    lease_text_read(text, n, &read);
    unsigned char id[8];
    bytes_big_endian_put(id, lease->id, sizeof(id));
    const struct command_op op = {
        .type = COMMAND_OP_PUT,
        .key = id,
        .key_len = sizeof(id),
        .value = text,
        .value_len = n,
        .flags = grant->ttl_ms,
        .expires_ms = !lease_is_session(&read)
                          ? 0
                          : COMMAND_LEASE_SESSION | (grant->deletes ? COMMAND_LEASE_DELETES : 0) |
                                grant->delay_ms << COMMAND_LEASE_DELAY_SHIFT};
    return kv_submit(call, replica_command_new(COMMAND_LEASE_SET, &op, 1), kv_operated);
}

uint64_t kv_lease_id_new(void)
{
    uint64_t id = 0;

    while (id == 0 && getrandom(&id, sizeof(id), 0) == sizeof(id)) {
        id >>= 1; /* Keep the top bit clear, because clients treat the id as signed */
    }
    return id;
}

uint64_t lease_id_choose(const struct kv_call *call)
{
    const struct kv_bytes id = call->request_id;

    if (id.n == 0) {
        return kv_lease_id_new();
    }
    return bytes_little_endian_get((const unsigned char *)id.at, 8) >> 1 | 1;
}

void kv_lease_grant(struct kv_call *call, const struct kv_grant *grant)
{
    begin(call, grant->id, grant_send);
    if (call->leasing != NULL) {
        call->leasing->grant = *grant;
    }
}

/* Continues with `then` if the caller may use call->lease. */
static enum kv_step use_permit(struct kv_call *call, kv_resume *then)
{
    call->leasing->one = (struct kv_lease_use){.lease = call->lease.id};
    return lease_permit(call, &call->leasing->one, 1, then);
}

static enum kv_step revoke_send(struct kv_call *call)
{
    return kv_submit(call, replica_lease_end_new(call->lease.id), kv_operated);
}

static enum kv_step revoke_confirmed(struct kv_call *call)
{
    return use_permit(call, revoke_send);
}

/* Starts a revocation, which deletes all keys of the lease. This node may not know all of them yet,
 * so it catches up with the leader before it checks the caller's rights on them. */
static enum kv_step revoke_begin(struct kv_call *call)
{
    if (call->lease.id == 0) {
        return kv_fail_with(call, KV_REPLICA, REPLICA_NO_LEASE);
    }
    if (kv_has(call, LEASE_RIGHTS, LEASE_ALL_KEYS)) {
        return revoke_confirmed(call);
    }
    return kv_confirm(call, revoke_confirmed);
}

void kv_lease_revoke(struct kv_call *call, uint64_t id)
{
    begin(call, id, revoke_begin);
}

/* ---- Renewals and time queries, which go to the leader ---- */

static enum kv_step handle_leader_reply(struct kv_call *call, kv_resume *then)
{
    call->lease = (struct kv_lease){.id = call->lease.id, .exists = call->status == 0};
    if (call->status == REPLICA_NO_LEASE) {
        /* Wait until this node has caught up with the leader, so that the reported revision
         * includes the end of the lease. */
        return kv_confirm(call, kv_done_at_applied);
    }
    if (call->status != 0) {
        return kv_fail_with(call, KV_REPLICA, call->status);
    }
    call->revision = kv_applied(call);
    call->lease.ttl_ms = call->reply->lease->ttl_ms;
    call->lease.left_ms = call->reply->lease->left_ms;
    return then(call);
}

static enum kv_step renewed(struct kv_call *call)
{
    return handle_leader_reply(call, kv_done);
}

static enum kv_step renew_send(struct kv_call *call)
{
    return kv_submit(call, replica_lease_new(REPLICA_LEASE_RENEW, call->lease.id), renewed);
}

/* Starts a renewal. Rights are checked each time, because a caller may lose them during a long
 * stream of renewals. */
static enum kv_step renew_begin(struct kv_call *call)
{
    call->leasing->renews = true;
    if (!kv_permit(call, LEASE_RIGHTS, (struct grants_scope){.shape = GRANTS_SCOPE_SOME})) {
        return KV_STEP_DONE;
    }
    return use_permit(call, renew_send);
}

void kv_lease_renew(struct kv_call *call, uint64_t id)
{
    begin(call, id, renew_begin);
}

static enum kv_step key_take(struct kv_call *call, const struct tiers_row *row)
{
    struct kv_leasing *leasing = call->leasing;
    struct kv_lease *lease = &call->lease;
    const struct grants_scope scope = grants_scope_key(row->value, row->value_len);

    if (leasing->skips_hidden) {
        if (!kv_has(call, GRANTS_RIGHT_READ, scope)) {
            return KV_STEP_AGAIN;
        }
    } else if (!kv_permit(call, GRANTS_RIGHT_READ, scope)) {
        return KV_STEP_DONE;
    }
    if (lease->n_keys == leasing->keys_max) {
        lease->more_keys = true;
        return KV_STEP_DONE;
    }
    const struct kv_bytes key = {arena_copy(&call->work, row->value, row->value_len),
                                 row->value_len};
    if (key.at == NULL ||
        !arena_reserve(&call->work, &lease->keys, lease->n_keys, &leasing->capacity, sizeof(key))) {
        return kv_fail_memory(call);
    }
    lease->keys[lease->n_keys++] = key;
    return KV_STEP_AGAIN;
}

static enum kv_step keys_read(struct kv_call *call)
{
    kv_attempt(call, keys_read);
    call->lease.keys = NULL;
    call->lease.n_keys = call->leasing->capacity = 0;
    return lease_rows_read(call, LEASE_ROW_KEYS, call->lease.id, PAGE_ROWS, key_take, kv_done);
}

static enum kv_step keys_confirm(struct kv_call *call)
{
    return kv_confirm(call, keys_read);
}

static enum kv_step looked(struct kv_call *call)
{
    return handle_leader_reply(call, call->leasing->keys_max > 0 ? keys_confirm : kv_done);
}

static enum kv_step look_begin(struct kv_call *call)
{
    if (!lease_id_permit(call, call->lease.id)) {
        return KV_STEP_DONE;
    }
    return kv_submit(call, replica_lease_new(REPLICA_LEASE_GET, call->lease.id), looked);
}

void kv_lease_look(struct kv_call *call, uint64_t id, size_t keys_max, bool skips_hidden)
{
    begin(call, id, look_begin);
    if (call->leasing != NULL) {
        call->leasing->keys_max = keys_max;
        call->leasing->skips_hidden = skips_hidden;
    }
}

/* ---- Listing leases ---- */

static int ids_compare(const void *left, const void *right)
{
    const struct kv_lease *a = left, *b = right;

    return (a->id > b->id) - (a->id < b->id);
}

/* Clears `exists` in the lease that owns this key if the caller has no right on the key.
 * foreign_drop() then removes the lease from the list. */
static enum kv_step foreign_mark(struct kv_call *call, const struct tiers_row *row)
{
    struct kv_lease *found = bsearch(&(struct kv_lease){.id = lease_row_id(row)}, call->leases,
                                     call->n_leases, sizeof(*found), ids_compare);

    if (found != NULL &&
        !kv_has(call, LEASE_RIGHTS_TO_LOOK, grants_scope_key(row->value, row->value_len))) {
        found->exists = false;
    }
    return KV_STEP_AGAIN;
}

static enum kv_step foreign_drop(struct kv_call *call)
{
    size_t kept = 0;

    for (size_t i = 0; i < call->n_leases; i++) {
        if (call->leases[i].exists) {
            call->leases[kept++] = call->leases[i];
        }
    }
    call->n_leases = kept;
    return KV_STEP_DONE;
}

static enum kv_step foreign_find(struct kv_call *call)
{
    if (call->n_leases == 0 || !call->leasing->skips_hidden ||
        kv_has(call, LEASE_RIGHTS_TO_LOOK, LEASE_ALL_KEYS)) {
        return KV_STEP_DONE;
    }
    return lease_rows_read(call, LEASE_ROW_KEYS, 0, PAGE_ROWS, foreign_mark, foreign_drop);
}

static enum kv_step listed_take(struct kv_call *call, const struct tiers_row *row)
{
    if (row->key_len != REPLICA_LEASE_KEY_BYTES) {
        return KV_STEP_AGAIN;
    }
    struct kv_lease lease = lease_of_row(row);
    if (catalog_is_timer(lease.id) || !lease_rule_lists(call, &lease)) {
        return KV_STEP_AGAIN;
    }
    if (!text_keep(call, &lease) || !arena_reserve(&call->work, &call->leases, call->n_leases,
                                                   &call->leasing->capacity, sizeof(lease))) {
        return kv_fail_memory(call);
    }
    call->leases[call->n_leases++] = lease;
    return KV_STEP_AGAIN;
}

static enum kv_step list_read(struct kv_call *call)
{
    kv_attempt(call, list_read);
    call->leases = NULL;
    call->n_leases = call->leasing->capacity = 0;
    return lease_rows_read(call, LEASE_ROW, 0, PAGE_ROWS, listed_take, foreign_find);
}

static enum kv_step list_begin(struct kv_call *call)
{
    return kv_fresh(call, list_read);
}

void kv_lease_list(struct kv_call *call, bool by_keys)
{
    begin(call, 0, list_begin);
    if (call->leasing != NULL) {
        call->leasing->skips_hidden = by_keys;
    }
}
