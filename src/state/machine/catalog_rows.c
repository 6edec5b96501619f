/* Applies changes to the catalog of nodes, services and health checks, and stores them. Each of
 * these *items* is stored as one row in the engine.
 *
 * 1. Run the command's operations (*steps*) on a copy of the catalog (state/catalog/catalog_txn.h). If a
 *    step is refused, discard the copy.
 * 2. For each changed item, write its row, and start or end its lease. The *timer* of a check is a
 *    lease.
 * 3. *Touch* the topics of each changed item. A *topic* stands for a group of queries, and touching
 *    it notes that their results may have changed.
 * 4. At the end of the log entry, add the cluster's members, and publish the catalog to other
 *    threads.
 */
#include "state/machine/catalog_rows.h"

#include "state/catalog/catalog_txn.h"
#include "state/machine/lease.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static_assert(3 + CATALOG_NODE_BYTES_MAX + CATALOG_ID_BYTES_MAX + COMMAND_ID_BYTES <=
                  TIERS_KEY_BYTES_MAX,
              "the key of a row has room for every item");

/* ---- Storing and loading the rows of catalog items ---- */

static unsigned char *lower_put(unsigned char *at, const char *text)
{
    while (*text != '\0') {
        *at++ = (unsigned char)tolower((unsigned char)*text++);
    }
    return at;
}

size_t catalog_rows_key(const struct catalog_item *item, unsigned char key[TIERS_KEY_BYTES_MAX])
{
    key[0] = STORE_ROW_CATALOG;
    key[1] = (unsigned char)item->kind;
    unsigned char *end = lower_put(key + 2, item->node);
    *end++ = '\0';
    if (item->kind != CATALOG_NODE) {
        end = lower_put(end, item->id);
    }
    if (item->kind == CATALOG_SESSION_CHECK) {
        command_id_encode(item->lease, end);
        end += COMMAND_ID_BYTES;
    }
    return (size_t)(end - key);
}

static int row_set(struct store *store, const struct catalog_item *item, bool exists)
{
    unsigned char key[TIERS_KEY_BYTES_MAX];
    const size_t key_len = catalog_rows_key(item, key);
    size_t n;
    const void *bytes = catalog_item_bytes(item, &n);
    if (!exists) {
        return store_row_delete(store, key, key_len);
    }
    return store_row_put(store, key, key_len, bytes, n);
}

static int row_load(void *context, const struct tiers_row *row)
{
    struct catalog_item item;
    if (row->value == NULL || !catalog_item_decode(row->value, row->value_len, &item)) {
        return TIERS_CORRUPT;
    }
    return catalog_add(context, &item) ? 0 : TIERS_NO_MEMORY;
}

int catalog_rows_load(struct store *store, struct catalog *catalog)
{
    return store_rows_scan(store, STORE_ROW_CATALOG, row_load, catalog);
}

int catalog_rows_open(struct catalog_rows *rows, struct store *store,
                      const struct state_hooks *hooks, const struct member_table *members)
{
    *rows = (struct catalog_rows){
        .store = store, .hooks = hooks, .registry = catalog_registry_new(store->revision)};
    if (rows->registry == NULL) {
        return TIERS_NO_MEMORY;
    }
    int error = catalog_rows_load(store, &rows->stored);
    if (error != 0) {
        return error;
    }
    error = catalog_rows_members_changed(rows, members);
    if (error != 0) {
        return error;
    }
    return catalog_rows_publish(rows);
}

void catalog_rows_close(struct catalog_rows *rows)
{
    catalog_registry_free(rows->registry);
    catalog_free(&rows->stored);
    catalog_free(&rows->members);
}

/* ---- Starting and ending the leases of check timers and sessions ---- */

/* Derives the first timer id of an entry from a hash of its log index, so that different entries
 * use ids far apart. An id must not be reused soon, because a leader may propose the end of a timer
 * twice. */
uint64_t catalog_rows_first_timer(uint64_t index)
{
    return CATALOG_TIMER_FIRST + (index * UINT64_C(0x9e3779b97f4a7c15) >> 24);
}

void catalog_rows_begin(struct catalog_rows *rows, uint64_t index)
{
    rows->timer = catalog_rows_first_timer(index) - CATALOG_TIMER_FIRST;
}

/* Returns an unused lease id for the timer of a check, or 0 if a look-up fails. */
static uint64_t timer_new(void *context)
{
    struct catalog_rows *rows = context;
    uint64_t id = 0;
    for (bool is_taken = true; is_taken;) {
        id = CATALOG_TIMER_FIRST + rows->timer++ % CATALOG_TIMERS;
        if (store_lease_exists(rows->store, id, &is_taken) != 0) {
            return 0;
        }
    }
    return id;
}

static void report_lease(const struct catalog_rows *rows, const struct state_lease *lease,
                         int status)
{
    if ((status == 0 || status == STATE_MORE) && rows->hooks->lease != NULL) {
        rows->hooks->lease(rows->hooks->context, lease);
    }
}

static void sessions_touch(struct catalog_rows *rows, uint64_t lease)
{
    if (rows->store->taken && !catalog_is_timer(lease)) {
        catalog_registry_touch(rows->registry, catalog_topic(CATALOG_OF_SESSIONS, ""));
    }
}

static int timer_start(struct catalog_rows *rows, const struct catalog_item *check)
{
    unsigned char id[COMMAND_ID_BYTES];
    command_id_encode(check->lease, id);
    const struct command_op op = {
        .key = id, .key_len = sizeof(id), .flags = catalog_timer_ms(check)};
    struct state_lease lease;
    int status;
    const int error = lease_set(rows->store, &op, &lease, &status);
    if (error == 0) {
        report_lease(rows, &lease, status);
    }
    return error;
}

/* Ends a timer or a session, unless it has already ended. */
static int lease_stop(struct catalog_rows *rows, uint64_t id)
{
    struct state_lease lease;
    int status;
    const int error = lease_end(rows->store, id, &lease, &status);
    if (error == 0) {
        report_lease(rows, &lease, status);
        sessions_touch(rows, id);
    }
    return error;
}

/* ---- Applying changes to the catalog ---- */

static void topic_touch(void *context, uint32_t topic)
{
    catalog_registry_touch(context, topic);
}

/* Notes that the results of queries about `item` may have changed. `item` may be NULL. A client's
 * item can hide the built-in item of a cluster member that has the same id but another name. The
 * queries about that built-in item are then marked, too. */
static void item_touch(struct catalog_rows *rows, const struct catalog_item *item)
{
    const struct catalog_item *both[] = {
        item, item != NULL ? catalog_find_same(&rows->members, item) : NULL};
    for (size_t i = 0; i < 2 && both[i] != NULL; i++) {
        catalog_topics_of(&rows->stored, both[i], topic_touch, rows->registry);
        catalog_topics_of(&rows->members, both[i], topic_touch, rows->registry);
    }
}

/* Stores one change of the catalog: writes or deletes the item's row, ends its previous lease, and
 * starts its new timer. Takes a revision only if clients can see the change. */
static int change_store(struct catalog_rows *rows, const struct catalog_change *change)
{
    const struct catalog_item *before = change->before, *after = change->after;
    const uint64_t lease_before = before != NULL ? before->lease : 0;
    const uint64_t lease_after = after != NULL ? after->lease : 0;
    assert(before != NULL || after != NULL);
    if (catalog_change_shows(change)) {
        const uint64_t revision = store_revision(rows->store);
        assert(after == NULL || after->modified == revision);
        item_touch(rows, before);
        item_touch(rows, after);
    }
    int error = row_set(rows->store, after != NULL ? after : before, after != NULL);
    if (error != 0 || lease_before == lease_after) {
        return error;
    }
    if (lease_before != 0) {
        error = lease_stop(rows, lease_before);
        if (error != 0) {
            return error;
        }
    }
    if (lease_after != 0 && after->kind == CATALOG_CHECK) {
        return timer_start(rows, after);
    }
    return 0;
}

static struct catalog_txn catalog_begin(struct catalog_rows *rows)
{
    return (struct catalog_txn){.catalog = catalog_copy(&rows->stored),
                                .members = &rows->members,
                                .revision = rows->store->revision + !rows->store->taken,
                                .timer_new = timer_new,
                                .context = rows,
                                .limits_dns = rows->store->limits_dns,
                                .renews_outputs = rows->store->renews_outputs};
}

static int catalog_store(struct catalog_rows *rows, struct catalog_txn *txn)
{
    catalog_txn_end(txn);
    if (txn->failed) {
        return TIERS_NO_MEMORY;
    }
    catalog_free(&rows->stored);
    rows->stored = catalog_copy(&txn->catalog);
    rows->changed = rows->changed || txn->n_changes > 0;
    int error = 0;
    for (size_t i = 0; i < txn->n_changes && error == 0; i++) {
        error = change_store(rows, &txn->changes[i]);
    }
    return error;
}

/* Decodes one step of a COMMAND_CATALOG, and runs it in `txn`. A refusal is reported in `result`. */
static int step_apply(struct catalog_rows *rows, struct catalog_txn *txn,
                      const struct command_op *op, struct state_result *result)
{
    struct catalog_item item;
    enum catalog_refusal refusal = CATALOG_INVALID;
    const enum catalog_verb verb = *(const unsigned char *)op->key;
    /* CATALOG_PROBE and the later values of enum catalog_verb need cluster version 2, at which
     * has_limits is set. Refuse them before that: a stored log must be replayed as it was
     * applied. */
    const bool is_known = verb < CATALOG_PROBE || rows->store->has_limits;
    if (op->value_len <= CATALOG_ITEM_BYTES_MAX &&
        catalog_item_decode(op->value, op->value_len, &item)) {
        if (item.kind == CATALOG_SESSION_CHECK) {
            bool lasts = true;
            const int error = store_lease_exists(rows->store, item.lease, &lasts);
            if (error != 0 || !lasts) {
                result->status = STATE_NO_LEASE;
                return error;
            }
        }
        if (is_known) {
            refusal = catalog_txn_step(txn, verb, &item);
        }
    }
    if (txn->is_too_large) {
        result->status = STATE_TOO_MANY;
        return 0;
    }
    result->status = refusal == CATALOG_ACCEPTED ? 0 : STATE_REFUSED;
    result->present = refusal;
    return txn->failed ? TIERS_NO_MEMORY : 0;
}

int catalog_rows_apply(struct catalog_rows *rows, struct command_view command,
                       struct state_result *ret_result)
{
    struct catalog_txn txn = catalog_begin(rows);
    int error = 0;
    txn.changes_max = rows->store->has_limits ? COMMAND_RANGE_KEYS_MAX : 0;
    for (uint32_t i = 0; i < command.n_ops && error == 0 && ret_result->status == 0; i++) {
        struct command_op op;
        command_view_next(&command, &op);
        if (op.type != COMMAND_OP_REQUEST) {
            error = step_apply(rows, &txn, &op, ret_result);
        }
        ret_result->refused_at = ret_result->status != 0 ? i : 0;
    }
    if (error == 0 && ret_result->status == 0) {
        /* All steps were accepted, so turn off the limit on the number of changes for the final
         * clean-up. That clean-up, catalog_txn_end(), removes at most one catalog node for each
         * change so far. */
        txn.changes_max = 0;
        error = catalog_store(rows, &txn);
    }
    assert(ret_result->status == 0 || !rows->store->taken); /* A refusal changes nothing */
    rows->store->entry_work += txn.n_changes;
    catalog_txn_free(&txn);
    return error;
}

int catalog_rows_lease_changed(struct catalog_rows *rows, const struct state_lease *lease,
                               int status)
{
    report_lease(rows, lease, status);
    if (status != 0) {
        return 0;
    }
    sessions_touch(rows, lease->id);
    if (lease->left_ms != 0 || catalog_find_lease(&rows->stored, lease->id) == NULL) {
        return 0;
    }
    struct catalog_txn txn = catalog_begin(rows);
    catalog_txn_lease_ended(&txn, lease->id);
    const int error = catalog_store(rows, &txn);
    rows->store->entry_work += txn.n_changes;
    catalog_txn_free(&txn);
    return error;
}

/* ---- Showing the cluster's members in the catalog ---- */

/* Adds a cluster member to rows->members in the form of a Consul server: a node with a check, and
 * an instance of the service "consul". */
static int member_add(struct catalog_rows *rows, const struct command_member *member)
{
    char key[MEMBER_KEY_BYTES + 1], host[sizeof(member->raft_address)], id[CATALOG_UUID_BYTES];
    struct tiers_meta meta;
    member_table_key(member->raft_id, key);
    int error =
        tiers_lookup_meta(rows->store->tiers, TIERS_SPACE_SYSTEM, key, MEMBER_KEY_BYTES, &meta);
    const char *address = member->raft_address, *colon = strrchr(address, ':');
    if (error != 0 || colon == NULL) {
        return error;
    }
    const int brackets = *address == '[';
    snprintf(host, sizeof(host), "%.*s", (int)(colon - address) - 2 * brackets, address + brackets);
    catalog_uuid(member->raft_id, id);
    struct catalog_item items[] = {
        {.kind = CATALOG_NODE, .id = id, .address = host},
        {.kind = CATALOG_SERVICE,
         .id = "consul",
         .name = "consul",
         .port = strtoul(colon + 1, NULL, 10),
         .weight_passing = 1,
         .weight_warning = 1},
        {.kind = CATALOG_CHECK,
         .id = CATALOG_MEMBER_CHECK,
         .name = "Serf Health Status",
         .output = "Member of the cluster"},
    };
    for (size_t i = 0; i < sizeof(items) / sizeof(items[0]) && error == 0; i++) {
        items[i].node = member->name;
        items[i].created = meta.create_revision;
        items[i].modified = meta.mod_revision;
        error = catalog_add(&rows->members, &items[i]) ? 0 : TIERS_NO_MEMORY;
    }
    return error;
}

static void members_touch(struct catalog_rows *rows)
{
    struct catalog_cursor cursor;
    catalog_seek(&rows->members, CATALOG_NODES, NULL, NULL, &cursor);
    for (const struct catalog_item *node; (node = catalog_next(&cursor)) != NULL;) {
        item_touch(rows, node);
    }
}

int catalog_rows_members_changed(struct catalog_rows *rows, const struct member_table *members)
{
    members_touch(rows);
    catalog_free(&rows->members);
    for (size_t i = 0; i < members->n; i++) {
        const int error = member_add(rows, &members->rows[i]);
        if (error != 0) {
            return error;
        }
    }
    members_touch(rows);
    rows->changed = true;
    return 0;
}

/* Adds the items of the cluster's members to `shown`, except where a client has registered the same
 * item. Returns false if memory runs out. */
static bool merge_members(const struct catalog_rows *rows, struct catalog *shown)
{
    for (enum catalog_index index = CATALOG_NODES; index <= CATALOG_CHECKS; index++) {
        struct catalog_cursor cursor;
        catalog_seek(&rows->members, index, NULL, NULL, &cursor);
        for (const struct catalog_item *item; (item = catalog_next(&cursor)) != NULL;) {
            if (catalog_find_same(shown, item) == NULL && !catalog_replace(shown, NULL, item)) {
                return false;
            }
        }
    }
    return true;
}

int catalog_rows_publish(struct catalog_rows *rows)
{
    if (!rows->changed) {
        catalog_registry_publish(rows->registry, NULL, rows->store->revision);
        return 0;
    }
    struct catalog shown = catalog_copy(&rows->stored);
    if (!merge_members(rows, &shown)) {
        catalog_free(&shown);
        return TIERS_NO_MEMORY;
    }
    catalog_registry_publish(rows->registry, &shown, rows->store->revision);
    rows->changed = false;
    return 0;
}
