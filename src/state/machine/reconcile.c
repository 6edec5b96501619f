/* Makes the state consistent again after a salvage, which drops the unreadable keys and internal
 * records (*rows*) of a damaged index. reconcile.h lists the cases.
 *
 * 1. For each user key with a lease, a lock or an expiry time, recreate missing leases and rows.
 * 2. In the catalog of services, recreate the missing timers of health checks, which are leases.
 *    Remove the items whose parent (node, service or check) or session is lost.
 * 3. Record in the row RECONCILE_SALVAGED_KEY that the work is done.
 *
 * An error stops the work, which the next start repeats. A scan callback must not change the store,
 * so steps 1 and 2 first collect, and then change.
 */
#include "state/machine/reconcile.h"

#include "state/catalog/catalog_txn.h"
#include "state/machine/catalog_rows.h"
#include "state/machine/lease.h"
#include "state/machine/session.h"
#include "tiers/repair.h"

#include <string.h>

/* The TTL of a recreated lease. It is long enough that no client still relies on the lease when it
 * expires. */
#define LEASE_TTL_MS (24 * 3600 * 1000)
#define BATCH_KEYS   128

/* The description of a recreated session, in the format of core/kv/lease/lease_rule.h. Its holder can
 * renew the session, and an operator can find it by the name "salvaged". */
static const char session_text[] =
    ",\"Name\":\"salvaged\",\"Node\":\"\",\"LockDelay\":0,\"Behavior\":\"release\","
    "\"TTL\":\"86400s\",\"NodeChecks\":[],\"ServiceChecks\":null,\"Checks\":[]";

/* Creates the lease `id`, unless it exists or `id` is 0. */
static int ensure_lease(struct store *store, uint64_t id, uint64_t ttl_ms, bool is_session)
{
    unsigned char key[COMMAND_ID_BYTES];
    const struct command_op op = {.key = key,
                                  .key_len = sizeof(key),
                                  .value = session_text,
                                  .value_len = is_session ? strlen(session_text) : 0,
                                  .flags = ttl_ms,
                                  .expires_ms = is_session ? COMMAND_LEASE_SESSION : 0};
    struct state_lease lease;
    int status;
    if (id == 0) {
        return 0;
    }
    command_id_encode(id, key);
    return lease_set(store, &op, &lease, &status);
}

/* ---- Recreating the lost leases and rows of user keys ---- */

/* Creates the row that lists a user key under `number` (a lease or an expiry time), unless the row
 * exists or `number` is 0. */
static int ensure_row(struct store *store, enum store_row kind, uint64_t number, const void *key,
                      size_t key_len)
{
    unsigned char row[STORE_ROW_KEY_BYTES];
    struct tiers_meta meta;
    if (number == 0) {
        return 0;
    }
    store_row_key(kind, number, key, key_len, row);
    const int error = tiers_lookup_meta(store->tiers, TIERS_SPACE_SYSTEM, row, sizeof(row), &meta);
    if (error != TIERS_NOT_FOUND) {
        return error;
    }
    return store_row_put(store, row, sizeof(row), key, key_len);
}

/* Handles a locked key that is not listed among the keys of `holder`, the lease that locked it. If
 * that lease is still alive, the listing row was lost, and is recreated. Otherwise the key is
 * recorded as an orphan: a key that names an ended holder, and that the leader rewrites later. */
static int holder_reconcile(struct store *store, uint64_t holder, const void *key, size_t key_len)
{
    bool lasts = false, is_over = false;
    int error = store_lease_exists(store, holder, &lasts);
    if (error != 0) {
        return error;
    }
    error = session_has_orphans(store, holder, &is_over);
    if (error != 0) {
        return error;
    }
    return ensure_row(store, lasts && !is_over ? STORE_ROW_LEASE_KEY : STORE_ROW_ORPHAN, holder,
                      key, key_len);
}

/* Recreates the missing leases and rows of one user key.
 *
 * The lease that holds the key's lock is recreated as a Consul session, not as a plain lease,
 * because the key may outlive it. When a session ends, the leader rewrites the keys that it had
 * locked, so that all clients see the release. The end of a plain lease causes no such rewrite.
 */
static int key_reconcile(struct store *store, const void *key, size_t key_len)
{
    struct store_key found;
    int error = store_look(store, key, key_len, &found);
    if (error != 0) {
        return error;
    }
    error = ensure_lease(store, found.claims.lease, LEASE_TTL_MS, false);
    if (error != 0) {
        return error;
    }
    error = ensure_lease(store, found.claims.holder, LEASE_TTL_MS, true);
    if (error != 0) {
        return error;
    }
    error = ensure_row(store, STORE_ROW_LEASE_KEY, found.claims.lease, key, key_len);
    if (error != 0) {
        return error;
    }
    error = ensure_row(store, STORE_ROW_EXPIRES, found.meta.expires_ms, key, key_len);
    if (error != 0 || found.former_holder == 0) {
        return error;
    }
    return holder_reconcile(store, found.former_holder, key, key_len);
}

static int key_collect(void *context, const struct tiers_row *row)
{
    struct store_keys *keys = context;
    if (row->meta.expires_ms == 0 && row->claims.lease == 0 && row->claims.holder == 0) {
        return 0;
    }
    if (keys->n == BATCH_KEYS) {
        return 1;
    }
    return store_keys_add(keys, row->key, row->key_len);
}

/* Reconciles all user keys that have a lease, a lock or an expiry time, in batches. Each batch
 * begins with the last key of the previous batch. */
static int keys_reconcile(struct store *store)
{
    unsigned char key[TIERS_LONG_KEY_BYTES_MAX] = {0};
    size_t key_len = 0;
    int error = 0;
    for (int more = store->bound; more > 0 && error == 0;) {
        struct store_keys keys = {0};
        more = tiers_scan_keys(store->tiers, TIERS_SPACE_USER, key, key_len, NULL, 0, key_collect,
                               &keys);
        error = more < 0 ? more : 0;
        for (struct tiers_key next = {0}; error == 0 && store_keys_next(&keys, &next);) {
            key_len = next.len;
            error = key_reconcile(store, memcpy(key, next.bytes, key_len), key_len);
        }
        store_keys_free(&keys);
    }
    return error;
}

/* ---- Making the service catalog consistent ---- */

static bool has_parent(const struct catalog *catalog, const struct catalog_item *item)
{
    if (item->kind == CATALOG_CHECK && *item->service != '\0') {
        return catalog_find(catalog, CATALOG_SERVICES, item->node, item->service) != NULL;
    }
    if (item->kind == CATALOG_SESSION_CHECK && *item->id != '\0') {
        return catalog_find(catalog, CATALOG_CHECKS, item->node, item->id) != NULL;
    }
    return catalog_find(catalog, CATALOG_NODES, item->node, NULL) != NULL;
}

/* Removes a catalog item from `kept` and from the store if its parent or session is lost. Recreates
 * the missing timer of a check that stays. */
static int item_reconcile(struct store *store, struct catalog *kept,
                          const struct catalog_item *item)
{
    unsigned char key[TIERS_KEY_BYTES_MAX];
    bool stays = has_parent(kept, item);
    int error = 0;
    if (stays && item->kind == CATALOG_CHECK) {
        error = ensure_lease(store, item->lease, catalog_timer_ms(item), false);
    } else if (stays && item->kind == CATALOG_SESSION_CHECK) {
        error = store_lease_exists(store, item->lease, &stays);
    }
    if (error || stays) {
        return error;
    }
    if (!catalog_replace(kept, item, NULL)) {
        return TIERS_NO_MEMORY;
    }
    return store_row_delete(store, key, catalog_rows_key(item, key));
}

/* Reconciles services, then checks, then session checks. One pass is enough, because each kind of
 * item depends only on earlier kinds. */
static int catalog_reconcile(struct store *store)
{
    struct catalog all = {0}, kept = {0};
    int error = catalog_rows_load(store, &all);
    if (error == 0) {
        kept = catalog_copy(&all);
    }
    for (enum catalog_index kind = CATALOG_SERVICES; kind <= CATALOG_SESSION_CHECKS && error == 0;
         kind++) {
        struct catalog_cursor cursor;
        catalog_seek(&all, kind, NULL, NULL, &cursor);
        for (const struct catalog_item *item;
             error == 0 && (item = catalog_next(&cursor)) != NULL;) {
            error = item_reconcile(store, &kept, item);
        }
    }
    catalog_free(&kept);
    catalog_free(&all);
    return error;
}

int reconcile_run(struct store *store, uint64_t index)
{
    unsigned char value[COMMAND_ID_BYTES];
    command_id_encode(index, value);
    store->taken = true; /* Keeps the changes below from taking a new revision */
    tiers_amend_begin(store->tiers);
    int error = keys_reconcile(store);
    if (error != 0) {
        goto done;
    }
    error = catalog_reconcile(store);
    if (error != 0) {
        goto done;
    }
    error = store_row_put(store, RECONCILE_SALVAGED_KEY, strlen(RECONCILE_SALVAGED_KEY), value,
                          sizeof(value));
done:
    tiers_apply_end(store->tiers);
    store->taken = false;
    return error;
}
