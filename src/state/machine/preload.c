/* Works out which keys and rows commands will need, and *announces* them to the engine, which then
 * reads their index pages in the background. There are up to three rounds:
 *
 * 1. Announce the keys, ranges and rows that the commands name.
 * 2. Scan some of these ranges, and announce the keys and rows that they refer to.
 * 3. Look up the announced user keys, and announce the rows for their leases, locks and expiry
 *    times.
 *
 * Errors are ignored. Applying the command then either meets the same error, or has to wait for the
 * disk.
 */
#include "state/machine/preload.h"
#include "state/rules/change.h"

#include "state/catalog/catalog_txn.h"
#include "state/machine/access.h"
#include "state/machine/erasure_rows.h"
#include "state/machine/finished_copies.h"
#include "state/machine/import.h"
#include "state/machine/ranges.h"

#include <string.h>

/* Once the announced log entries have this many operations, no further entry is added to the same
 * preload. */
#define OPS_ENOUGH 1024
/* The fixed cost of a scan, counted in keys. A scan may have to skip many deleted keys. */
#define SCAN_KEYS 128

int preload_open(struct preload *preload, struct store *store)
{
    *preload = (struct preload){.store = store};
    return tiers_preload_open(store->tiers, &preload->engine);
}

void preload_close(struct preload *preload)
{
    tiers_preload_close(preload->engine);
    store_keys_free(&preload->scans);
    store_keys_free(&preload->keys);
}

void preload_clear(struct preload *preload)
{
    tiers_preload_clear(preload->engine);
    preload->n_ops = 0;
    preload->has_ranges = false;
}

/* ---- Announcing single keys, internal records (rows) and ranges ---- */

static void key_add(struct preload *preload, const void *key, size_t key_len)
{
    if (tiers_preload_key(preload->engine, TIERS_SPACE_USER, key, key_len) &&
        preload->store->bound) {
        (void)store_keys_add(&preload->keys, key, key_len);
    }
}

static void row_add(struct preload *preload, enum store_row row, uint64_t number, const void *key,
                    size_t key_len)
{
    unsigned char row_key[STORE_ROW_KEY_BYTES];
    store_row_key(row, number, key, key_len, row_key);
    (void)tiers_preload_key(preload->engine, TIERS_SPACE_SYSTEM, row_key, sizeof(row_key));
}

/* Announces the system rows for a key's expiry time, lease and lock. */
static void key_rows_add(struct preload *preload, const void *key, size_t key_len,
                         uint64_t expires_ms, const struct tiers_claims *claims)
{
    if (expires_ms != 0) {
        row_add(preload, STORE_ROW_EXPIRES, expires_ms, key, key_len);
    }
    if (claims->lease != 0) {
        row_add(preload, STORE_ROW_LEASE_KEY, claims->lease, key, key_len);
    }
    if (claims->holder != 0) {
        row_add(preload, STORE_ROW_LEASE_KEY, claims->holder, key, key_len);
        row_add(preload, STORE_ROW_ORPHAN, claims->holder, key, key_len);
        row_add(preload, STORE_ROW_DELAY, 0, key, key_len);
    }
}

/* Announces a range. With `is_followed`, also queues the range for the scan in round 2. */
static void range_add(struct preload *preload, enum tiers_space space, const void *from,
                      size_t from_len, const void *to, size_t to_len, size_t keys_max,
                      bool is_followed)
{
    const unsigned char space_byte = (unsigned char)space;
    if (!tiers_preload_range(preload->engine, space, from, from_len, to, to_len,
                             (uint32_t)keys_max)) {
        return;
    }
    preload->has_ranges = true;
    if (is_followed && (store_keys_add(&preload->scans, &space_byte, 1) != 0 ||
                        store_keys_add(&preload->scans, from, from_len) != 0 ||
                        store_keys_add(&preload->scans, to, to_len) != 0)) {
        store_keys_free(&preload->scans);
    }
}

/* Announces the system rows of one type whose numbers are from `first` to `last`, inclusive. */
static void rows_add(struct preload *preload, enum store_row row, uint64_t first, uint64_t last,
                     size_t keys_max, bool is_followed)
{
    const struct store_head from = store_head_of(row, first);
    unsigned char to[STORE_ROW_KEY_BYTES + 1];
    memset(to, 0xff, sizeof(to));
    memcpy(to, store_head_of(row, last).bytes, sizeof(from));
    range_add(preload, TIERS_SPACE_SYSTEM, from.bytes, sizeof(from), to, sizeof(to), keys_max,
              is_followed);
}

static void numbered_add(struct preload *preload, enum store_row row, uint64_t number)
{
    (void)tiers_preload_key(preload->engine, TIERS_SPACE_SYSTEM, store_head_of(row, number).bytes,
                            sizeof(struct store_head));
}

static void lease_add(struct preload *preload, uint64_t lease)
{
    numbered_add(preload, STORE_ROW_LEASE, lease);
}

/* Announces the rows and keys that are needed to end a lease. */
static void lease_keys_add(struct preload *preload, uint64_t lease)
{
    rows_add(preload, STORE_ROW_LEASE_KEY, lease, lease, COMMAND_RANGE_KEYS_MAX, true);
    rows_add(preload, STORE_ROW_ORPHAN, lease, lease, 1, false);
}

/* ---- The catalog of services ---- */

/* Announces the row of a catalog item, the row of its node, and its lease (a timer or a session).
 */
static void item_add(struct preload *preload, const struct catalog_item *item)
{
    const struct catalog_item node = {.kind = CATALOG_NODE, .node = item->node};
    unsigned char key[TIERS_KEY_BYTES_MAX];
    (void)tiers_preload_key(preload->engine, TIERS_SPACE_SYSTEM, key, catalog_rows_key(item, key));
    (void)tiers_preload_key(preload->engine, TIERS_SPACE_SYSTEM, key, catalog_rows_key(&node, key));
    if (item->lease != 0) {
        lease_add(preload, item->lease);
    }
}

/* Announces the sessions that end if `check` fails or is removed. If `check` is NULL, announces all
 * sessions of the node. */
static void sessions_add(struct preload *preload, const struct catalog_rows *names,
                         const char *node, const char *check)
{
    struct catalog_cursor cursor;
    catalog_seek(&names->stored, CATALOG_SESSION_CHECKS, node, check, &cursor);
    for (const struct catalog_item *session; (session = catalog_next(&cursor)) != NULL;) {
        item_add(preload, session);
        lease_keys_add(preload, session->lease);
    }
}

/* Announces the checks of `service`, with their timers and sessions. If `service` is NULL,
 * announces all checks of the node. */
static void checks_add(struct preload *preload, const struct catalog_rows *names, const char *node,
                       const char *service)
{
    struct catalog_cursor cursor;
    catalog_seek(&names->stored, CATALOG_CHECKS_BY_SERVICE, node, service, &cursor);
    for (const struct catalog_item *check; (check = catalog_next(&cursor)) != NULL;) {
        item_add(preload, check);
        if (service != NULL) {
            sessions_add(preload, names, node, check->id);
        }
    }
    if (service == NULL) {
        sessions_add(preload, names, node, NULL);
    }
}

/* Announces the rows that may be removed together with a catalog item. The kinds of items are
 * ordered: node, service, check, session check. This announces all rows of the item's node whose
 * kind comes after the item's. */
static void dependents_add(struct preload *preload, const struct catalog_item *item)
{
    const struct catalog_item node = {.kind = CATALOG_NODE, .node = item->node};
    unsigned char from[TIERS_KEY_BYTES_MAX], to[TIERS_KEY_BYTES_MAX];
    const size_t n = catalog_rows_key(&node, from);
    memcpy(to, from, n);
    to[n - 1]++;
    for (uint64_t kind = item->kind + 1; kind <= CATALOG_SESSION_CHECK; kind++) {
        from[1] = to[1] = (unsigned char)kind;
        range_add(preload, TIERS_SPACE_SYSTEM, from, n, to, n, COMMAND_RANGE_KEYS_MAX, false);
    }
}

/* Announces the rows that one operation on the service catalog (COMMAND_CATALOG) may change. */
static void step_add(struct preload *preload, const struct catalog_rows *names,
                     const struct command_op *op)
{
    struct catalog_item item;
    if (op->value_len > CATALOG_ITEM_BYTES_MAX ||
        !catalog_item_decode(op->value, op->value_len, &item)) {
        return;
    }
    const struct catalog_item *stored = catalog_find_same(&names->stored, &item);
    const unsigned char verb = *(const unsigned char *)op->key;
    item_add(preload, stored != NULL ? stored : &item);
    if (stored != NULL && (verb == CATALOG_REMOVE || verb == CATALOG_TRIM)) {
        dependents_add(preload, stored);
        if (stored->kind <= CATALOG_SERVICE) {
            checks_add(preload, names, stored->node,
                       stored->kind == CATALOG_SERVICE ? stored->id : NULL);
        }
    }
    if (stored != NULL && stored->kind == CATALOG_CHECK &&
        (verb == CATALOG_REMOVE || item.status == CATALOG_CRITICAL)) {
        sessions_add(preload, names, stored->node, stored->id);
    }
}

/* ---- Round 1: announcing what the commands name ---- */

static void op_add(struct preload *preload, const struct command_op *op)
{
    if (ranges_has(op)) {
        range_add(preload, TIERS_SPACE_USER, op->key, op->key_len, op->value, op->value_len,
                  COMMAND_RANGE_KEYS_MAX,
                  op->type == COMMAND_OP_DELETE_RANGE && preload->store->bound);
        return;
    }
    key_add(preload, op->key, op->key_len);
    if ((op->lease != 0 || op->expires_ms != 0) && tiers_preload_is_needed(preload->engine)) {
        const struct tiers_claims claims = {.lease = op->lease,
                                            .holder = op->type == COMMAND_OP_LOCK ? op->lease : 0};
        key_rows_add(preload, op->key, op->key_len, op->expires_ms, &claims);
        if (op->lease != 0) {
            lease_add(preload, op->lease);
        }
    }
}

/* Announces the rows that LEASE_SET, LEASE_LEFT or LEASE_END needs for one lease. */
static void lease_op_add(struct preload *preload, const struct catalog_rows *names,
                         const struct command_view *command, uint64_t lease)
{
    if (command->type == COMMAND_LEASE_SET) {
        lease_add(preload, lease);
        return;
    }
    rows_add(preload, STORE_ROW_LEASE, lease, lease, 1, false);
    if (command->type == COMMAND_LEASE_END) {
        lease_keys_add(preload, lease);
        const struct catalog_item *item = catalog_find_lease(&names->stored, lease);
        if (item != NULL) {
            item_add(preload, item);
        }
        if (item != NULL && item->kind == CATALOG_CHECK) {
            /* The ending lease is the timer of a health check. Either the check will turn critical,
             * or its service will be removed. So announce the rows of the service and of its
             * checks. */
            const struct catalog_item service = {
                .kind = CATALOG_SERVICE, .node = item->node, .id = item->service};
            item_add(preload, &service);
            checks_add(preload, names, item->node, item->service);
        }
    }
}

static void import_op_add(struct preload *preload, struct command_op op)
{
    if (op.type != COMMAND_OP_GUARD) {
        op.expires_ms = 0; /* In an import this field holds a revision, not a time */
        op_add(preload, &op);
        return;
    }
    const char *row = op.expires_ms == COMMAND_IMPORT_NOTE ? FINISHED_COPIES_KEY : IMPORT_KEY;
    (void)tiers_preload_key(preload->engine, TIERS_SPACE_SYSTEM, row, strlen(row));
    if (op.expires_ms == COMMAND_IMPORT_BEGIN) {
        range_add(preload, TIERS_SPACE_USER, "", 1, "", 0, 1, false);
    }
}

/* Announces the row of the changed rule, and the row with the version of all rules. */
static void rule_op_add(struct preload *preload, const struct command_op *op)
{
    char key[1 + RULE_NAME_BYTES_MAX] = {STORE_ROW_RULE};
    struct rules_change change;
    if (!rules_change_decode(op->value, op->value_len, &change)) {
        return;
    }
    const size_t name_len = strlen(change.name);
    memcpy(key + 1, change.name, name_len);
    (void)tiers_preload_key(preload->engine, TIERS_SPACE_SYSTEM, key, 1);
    (void)tiers_preload_key(preload->engine, TIERS_SPACE_SYSTEM, key, 1 + name_len);
}

/* Runs round 1 for all commands of the log entry at `index`. */
static void commands_add(struct preload *preload, const struct catalog_rows *names, uint64_t index,
                         struct command_entry_view entry)
{
    uint64_t ended_ms = 0; /* Time of the entry's last LEASE_END; 0 if it has none */
    bool has_requests = false, needs_all_access = false;
    for (struct command_view command; command_entry_view_take(&entry, &command);) {
        const enum command_type type = command.type;
        const bool has_keys =
            type == COMMAND_WRITE || type == COMMAND_TXN || type == COMMAND_EXPIRE;
        const bool has_leases =
            type == COMMAND_LEASE_SET || type == COMMAND_LEASE_END || type == COMMAND_LEASE_LEFT;
        preload->n_ops += command.n_ops;
        for (struct command_op op; command_view_take(&command, &op);) {
            if (op.type == COMMAND_OP_REQUEST || op.type == COMMAND_OP_AUTHOR ||
                op.type == COMMAND_OP_NOTE) {
                has_requests |= op.type == COMMAND_OP_REQUEST;
            } else if (has_keys) {
                op_add(preload, &op);
            } else if (has_leases) {
                lease_op_add(preload, names, &command, command_id_decode(op.key));
            } else if (type == COMMAND_CATALOG) {
                step_add(preload, names, &op);
            } else if (type == COMMAND_IMPORT) {
                import_op_add(preload, op);
            } else if (type == COMMAND_RULE) {
                rule_op_add(preload, &op);
            } else if (type == COMMAND_GRANT) {
                needs_all_access |= access_rows_announce(preload->engine, &op);
            }
        }
        if (type == COMMAND_CATALOG || type == COMMAND_LEASE_END) {
            lease_add(preload, catalog_rows_first_timer(index));
        } else if (type == COMMAND_ERASE) {
            /* Requests to erase earlier versions of keys are kept in a bounded table. A new request
             * appends a row, and may delete the oldest. So announce both ends of that table. */
            rows_add(preload, STORE_ROW_ERASURE, 1, UINT64_MAX, ERASURE_ROWS_EARLY_MAX, false);
            rows_add(preload, STORE_ROW_ERASURE, UINT64_MAX, UINT64_MAX, 1, false);
        }
        ended_ms =
            type == COMMAND_LEASE_END ? store_time(preload->store, command.time_ms) : ended_ms;
    }
    if (needs_all_access) {
        const char from = STORE_ROW_ACCESS, to = STORE_ROW_ACCESS + 1;
        range_add(preload, TIERS_SPACE_SYSTEM, &from, 1, &to, 1, COMMAND_RANGE_KEYS_MAX, false);
    }
    static const enum store_row of_ids[] = {STORE_ROW_REQUESTS, STORE_ROW_FORWARDED,
                                            STORE_ROW_FORGOTTEN};
    /* Request ids are remembered in these three tables. An entry with ids may append a row to each,
     * and remove the oldest rows. So announce both ends of each table. */
    for (size_t i = 0; has_requests && i < sizeof(of_ids) / sizeof(of_ids[0]); i++) {
        numbered_add(preload, of_ids[i], index);
        numbered_add(preload, of_ids[i], 0);
    }
    if (ended_ms != 0) {
        /* Ending a session also removes the rows of expired lock delays (the times during which an
         * ended session's locks cannot be acquired). */
        rows_add(preload, STORE_ROW_DELAY, 1, ended_ms, COMMAND_RANGE_KEYS_MAX, false);
    }
}

bool preload_entry(struct preload *preload, const struct catalog_rows *names, uint64_t index,
                   struct command_entry_view entry)
{
    if (!tiers_preload_is_needed(preload->engine)) {
        /* The engine currently assumes that the whole index is in memory. Announcing keys then
         * preloads nothing: the engine only checks for some of them that their pages are in memory.
         * If that check ends the assumption, the keys are announced again below. */
        commands_add(preload, names, index, entry);
        if (!tiers_preload_is_needed(preload->engine)) {
            return false;
        }
    }
    commands_add(preload, names, index, entry);
    preload->scan_keys_max = COMMAND_RANGE_KEYS_MAX + STORE_ENTRY_WORK;
    /* Accept no further entry after one with ranges, because the scan limits are sized for a single
     * entry. */
    return preload->n_ops < OPS_ENOUGH && !preload->has_ranges;
}

void preload_leases(struct preload *preload, uint64_t lease, size_t keys_max)
{
    /* Announce up to twice. While the engine assumes that the index is in memory, the first
     * announcement only tests that assumption, and preloads nothing. */
    for (int i = 0; i < 2 && !preload->has_ranges; i++) {
        if (lease == 0) {
            rows_add(preload, STORE_ROW_LEASE, 0, UINT64_MAX, UINT32_MAX, false);
        } else {
            rows_add(preload, STORE_ROW_LEASE_KEY, lease, lease, keys_max, false);
            rows_add(preload, STORE_ROW_LEASE, lease, lease, 1, false);
        }
    }
}

void preload_expiring(struct preload *preload, uint64_t until_ms, size_t n_max)
{
    preload->scan_keys_max = SCAN_KEYS + n_max;
    rows_add(preload, STORE_ROW_EXPIRES, 0, until_ms, n_max, true);
    if (!preload->has_ranges) {
        /* The engine assumed that the index is in memory, and used the announcement only to test a
         * page. If that page was missing, a second announcement starts the preload. */
        rows_add(preload, STORE_ROW_EXPIRES, 0, until_ms, n_max, true);
    }
}

/* ---- Rounds 2 and 3: announcing what the loaded keys and rows refer to ---- */

static int user_row_follow(void *context, const struct tiers_row *row)
{
    struct preload *preload = context;
    key_rows_add(preload, row->key, row->key_len, row->meta.expires_ms, &row->claims);
    return --preload->scan_keys_max == 0;
}

static int system_row_follow(void *context, const struct tiers_row *row)
{
    struct preload *preload = context;
    key_add(preload, row->value, row->value_len);
    return --preload->scan_keys_max == 0;
}

/* Runs round 2: scans the queued ranges, up to scan_keys_max keys in total. */
static void scans_follow(struct preload *preload)
{
    const struct store_keys *scans = &preload->scans;
    for (struct tiers_key cursor = {0};
         preload->scan_keys_max > SCAN_KEYS && store_keys_next(scans, &cursor);) {
        const unsigned char *space = cursor.bytes;
        (void)store_keys_next(scans, &cursor);
        const struct tiers_key from = cursor;
        (void)store_keys_next(scans, &cursor);
        const struct tiers_key to = cursor;
        preload->scan_keys_max -= SCAN_KEYS;
        struct tiers *tiers = preload->store->tiers;
        if (*space == TIERS_SPACE_USER) {
            (void)tiers_scan_keys(tiers, TIERS_SPACE_USER, from.bytes, from.len, to.bytes, to.len,
                                  user_row_follow, preload);
        } else {
            (void)tiers_scan(tiers, TIERS_SPACE_SYSTEM, from.bytes, from.len, to.bytes, to.len,
                             system_row_follow, preload);
        }
    }
    store_keys_free(&preload->scans);
}

/* Runs round 3: announces the rows for the current version of each queued key. */
static void keys_follow(struct preload *preload)
{
    for (struct tiers_key key = {0}; store_keys_next(&preload->keys, &key);) {
        struct tiers_meta meta;
        struct tiers_claims claims;
        if (tiers_lookup(preload->store->tiers, TIERS_SPACE_USER, key.bytes, key.len, &meta,
                         &claims) == 0) {
            key_rows_add(preload, key.bytes, key.len, meta.expires_ms, &claims);
        }
    }
    store_keys_free(&preload->keys);
}

bool preload_run(struct preload *preload)
{
    while (tiers_preload_run(preload->engine)) {
        if (preload->scans.n > 0) {
            scans_follow(preload);
        } else if (preload->keys.n > 0) {
            keys_follow(preload);
        } else {
            return true;
        }
    }
    return false;
}
