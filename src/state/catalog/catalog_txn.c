/* Runs the operations (*steps*) of a command on a private copy of the catalog, and records each
 * changed *item*: a node, a service, a health check, or a session's dependency on a check. Removing
 * an item also removes the items that depend on it. After a failure (txn->failed), no further
 * change is made.
 *
 * The list of changes keeps a reference to each removed or replaced item. So pointers to items stay
 * valid as long as the transaction.
 */
#include "state/catalog/catalog_txn.h"

#include "base/array.h"
#include "state/catalog/affected_services.h"

#include <stdlib.h>
#include <string.h>

uint64_t catalog_timer_ms(const struct catalog_item *check)
{
    return check->status != CATALOG_CRITICAL ? check->ttl_ms
           : *check->service != '\0'         ? check->deregister_ms
                                             : 0;
}

bool catalog_note_applies(const struct catalog_item *check, const struct catalog_item *note)
{
    return check != NULL && check->ttl_ms != 0 && check->created == note->created &&
           check->status == note->status && strcmp(check->output, note->output) != 0;
}

bool catalog_change_shows(const struct catalog_change *change)
{
    const struct catalog_item *before = change->before, *after = change->after;
    if (before != NULL && after != NULL) {
        return !catalog_item_equal(before, after);
    }
    return (before != NULL && before->kind != CATALOG_SESSION_CHECK) ||
           (after != NULL && after->kind != CATALOG_SESSION_CHECK);
}

/* ---- Looking up and changing a single item ---- */

static void change_make(struct catalog_txn *txn, const struct catalog_item *before,
                        const struct catalog_item *after)
{
    const struct catalog_item *copy = NULL;
    txn->is_too_large = txn->changes_max != 0 && txn->n_changes == txn->changes_max;
    if (txn->failed || txn->is_too_large ||
        !array_reserve(&txn->changes, &txn->capacity, txn->n_changes + 1) ||
        (after != NULL && (copy = catalog_item_copy(after)) == NULL)) {
        txn->failed = true;
        return;
    }
    txn->changes[txn->n_changes++] = (struct catalog_change){catalog_shared_retain(before), copy};
    txn->failed = !catalog_replace(&txn->catalog, before, copy);
}

/* Looks up an item in the transaction's catalog. Returns NULL once the transaction has failed, so
 * that the removal loops end. */
static const struct catalog_item *txn_find(const struct catalog_txn *txn, enum catalog_index index,
                                           const char *node, const char *id)
{
    return txn->failed ? NULL : catalog_find(&txn->catalog, index, node, id);
}

static void item_set(struct catalog_txn *txn, const struct catalog_item *before,
                     struct catalog_item item, uint64_t lease)
{
    const bool is_equal = before != NULL && catalog_item_equal(before, &item);
    item.lease = lease;
    item.created = before != NULL ? before->created : txn->revision;
    item.modified = is_equal ? before->modified : txn->revision;
    if (!is_equal || lease != before->lease) {
        change_make(txn, before, &item);
    }
}

/* ---- Removals ---- */

static void item_remove(struct catalog_txn *txn, const struct catalog_item *item);

static void all_remove(struct catalog_txn *txn, enum catalog_index index, const char *node,
                       const char *id)
{
    const struct catalog_item *item;
    while ((item = txn_find(txn, index, node, id)) != NULL) {
        item_remove(txn, item);
    }
}

static void session_unbind(struct catalog_txn *txn, uint64_t session)
{
    const struct catalog_item *session_check;
    while (!txn->failed && (session_check = catalog_find_lease(&txn->catalog, session)) != NULL) {
        change_make(txn, session_check, NULL);
    }
}

/* Removes an item, and recursively all items that depend on it. `item` may be NULL. */
static void item_remove(struct catalog_txn *txn, const struct catalog_item *item)
{
    if (item == NULL) {
        return;
    }
    change_make(txn, item, NULL);
    switch ((enum catalog_kind)item->kind) {
    case CATALOG_NODE:
        all_remove(txn, CATALOG_SERVICES, item->node, NULL);
        all_remove(txn, CATALOG_CHECKS, item->node, NULL);
        all_remove(txn, CATALOG_SESSION_CHECKS, item->node, NULL);
        break;
    case CATALOG_SERVICE:
        all_remove(txn, CATALOG_CHECKS_BY_SERVICE, item->node, item->id);
        break;
    case CATALOG_CHECK:
        all_remove(txn, CATALOG_SESSION_CHECKS, item->node, item->id);
        break;
    case CATALOG_SESSION_CHECK:
        session_unbind(txn, item->lease);
    }
}

static void checks_trim(struct catalog_txn *txn, const struct catalog_item *service)
{
    struct catalog before = catalog_copy(&txn->catalog);
    struct catalog_cursor cursor;
    catalog_seek(&before, CATALOG_CHECKS_BY_SERVICE, service->node, service->id, &cursor);
    for (const struct catalog_item *check; (check = catalog_next(&cursor)) != NULL;) {
        if ((check->ttl_ms != 0 || (check->flags & CATALOG_PROBED) != 0) &&
            !catalog_has_tag(service, check->id)) {
            item_remove(txn, check);
        }
    }
    catalog_free(&before);
}

/* ---- Registering health checks and setting their status ---- */

/* Stores a check with the timer that its status needs. A TTL timer restarts, but a check that stays
 * critical keeps its deregistration timer. A critical check ends the sessions that depend on it. */
static void check_set(struct catalog_txn *txn, const struct catalog_item *before,
                      const struct catalog_item *check)
{
    const bool is_critical = check->status == CATALOG_CRITICAL;
    uint64_t timer = 0;
    if (is_critical && before != NULL && before->status == CATALOG_CRITICAL &&
        catalog_timer_ms(before) == catalog_timer_ms(check)) {
        timer = before->lease;
    } else if (catalog_timer_ms(check) != 0) {
        timer = txn->timer_new(txn->context);
        txn->failed = txn->failed || timer == 0;
    }
    item_set(txn, before, *check, timer);
    if (is_critical) {
        all_remove(txn, CATALOG_SESSION_CHECKS, check->node, check->id);
    }
}

/* Returns the output to store, which is empty if the catalog is full. */
static const char *output_admit(const struct catalog_txn *txn, const char *output)
{
    return txn->catalog.bytes + strlen(output) <= CATALOG_BYTES_MAX ? output : "";
}

/* Sets the status and output of a health check. Without `renews_outputs`, the output is replaced
 * only with the status, or if the leader runs the check (CATALOG_PROBED) and it has none yet. */
static void status_set(struct catalog_txn *txn, const struct catalog_item *before, uint64_t status,
                       const char *output)
{
    struct catalog_item check = *before;
    if (txn->renews_outputs || status != before->status ||
        ((before->flags & CATALOG_PROBED) != 0 && *before->output == '\0')) {
        check.status = status;
        check.output = output_admit(txn, output);
    }
    check_set(txn, before, &check);
}

static enum catalog_refusal check_register(struct catalog_txn *txn,
                                           const struct catalog_item *before,
                                           const struct catalog_item *check)
{
    if (*check->service != '\0' &&
        txn_find(txn, CATALOG_SERVICES, check->node, check->service) == NULL) {
        return CATALOG_NO_SERVICE;
    }
    struct catalog_cursor cursor;
    size_t n_others = 0;
    catalog_seek(&txn->catalog, CATALOG_CHECKS_BY_SERVICE, check->node, check->service, &cursor);
    for (const struct catalog_item *other; (other = catalog_next(&cursor)) != NULL;) {
        n_others += other != before;
    }
    if (n_others >= CATALOG_CHECKS_MAX) {
        return CATALOG_TOO_MANY_CHECKS;
    }
    check_set(txn, before, check);
    return CATALOG_ACCEPTED;
}

/* ---- Sessions ---- */

static bool session_has_ended(const struct catalog_txn *txn, uint64_t session)
{
    for (size_t i = 0; i < txn->n_changes; i++) {
        if (txn->changes[i].after == NULL && txn->changes[i].before->lease == session) {
            return true;
        }
    }
    return false;
}

/* Makes a session depend on a check, or only on its node if no check is named. Refuses a check that
 * is missing or critical. */
static enum catalog_refusal session_check_register(struct catalog_txn *txn,
                                                   const struct catalog_item *session_check)
{
    const struct catalog_item *node = txn_find(txn, CATALOG_NODES, session_check->node, NULL);
    const bool is_member =
        catalog_find(txn->members, CATALOG_NODES, session_check->node, NULL) != NULL;
    if (node == NULL && !is_member) {
        return CATALOG_NO_NODE;
    }
    const struct catalog_item *check =
        txn_find(txn, CATALOG_CHECKS, session_check->node, session_check->id);
    if (check == NULL && is_member) {
        check = txn_find(txn, CATALOG_CHECKS, session_check->address, session_check->id);
    }
    if (check == NULL && *session_check->id != '\0') {
        /* Accept CATALOG_MEMBER_CHECK although it is not stored: sessions name it by default, and in
         * Consul every agent has it. */
        const bool is_agent = is_member || (node->flags & CATALOG_OF_AGENT) != 0;
        return is_agent && strcmp(session_check->id, CATALOG_MEMBER_CHECK) == 0 ? CATALOG_ACCEPTED
                                                                                : CATALOG_NO_CHECK;
    }
    if (check != NULL && check->status == CATALOG_CRITICAL) {
        return CATALOG_IS_CRITICAL;
    }
    if (check != NULL || !is_member) {
        const struct catalog_item kept = {.kind = CATALOG_SESSION_CHECK,
                                          .node = check != NULL ? check->node : node->node,
                                          .id = check != NULL ? check->id : "",
                                          .lease = session_check->lease};
        item_set(txn, catalog_find_same(&txn->catalog, &kept), kept, session_check->lease);
    }
    return CATALOG_ACCEPTED;
}

/* ---- Running the operations of a command ---- */

/* Adds or replaces a node. If a node with another name has the same UUID, removes that node with
 * all its services and checks. */
static void node_register(struct catalog_txn *txn, const struct catalog_item *before,
                          const struct catalog_item *node)
{
    const struct catalog_item *former = txn_find(txn, CATALOG_NODES_BY_UUID, node->id, NULL);
    if (former != before) {
        item_remove(txn, former);
    }
    item_set(txn, before, *node, 0);
}

static enum catalog_refusal item_register(struct catalog_txn *txn,
                                          const struct catalog_item *before,
                                          const struct catalog_item *item)
{
    const uint64_t bytes_before = txn->catalog.bytes, dns_bytes_before = txn->catalog.dns_bytes;
    enum catalog_refusal refusal = CATALOG_ACCEPTED;
    if (item->kind == CATALOG_SESSION_CHECK) {
        if (session_has_ended(txn, item->lease)) {
            refusal = CATALOG_INVALID;
        } else {
            refusal = session_check_register(txn, item);
        }
    } else if (item->kind == CATALOG_NODE) {
        node_register(txn, before, item);
    } else if (txn_find(txn, CATALOG_NODES, item->node, NULL) == NULL) {
        refusal = CATALOG_NO_NODE;
    } else if (item->kind == CATALOG_CHECK) {
        refusal = check_register(txn, before, item);
    } else {
        item_set(txn, before, *item, 0);
    }
    const uint64_t bytes = txn->catalog.bytes, dns_bytes = txn->catalog.dns_bytes;
    if (txn->limits_dns && dns_bytes > CATALOG_DNS_BYTES_MAX && dns_bytes > dns_bytes_before) {
        return CATALOG_FULL;
    }
    return bytes > CATALOG_BYTES_MAX && bytes > bytes_before ? CATALOG_FULL : refusal;
}

static bool is_listed(void *context, const char *service)
{
    return *service == '\0' || catalog_has_tag(context, service);
}

static enum catalog_refusal refusal_for_missing(const struct catalog_item *item)
{
    switch (item->kind) {
    case CATALOG_NODE:
        return CATALOG_NO_NODE;
    case CATALOG_SERVICE:
        return CATALOG_NO_SERVICE;
    default:
        return CATALOG_NO_CHECK;
    }
}

enum catalog_refusal catalog_txn_step(struct catalog_txn *txn, enum catalog_verb verb,
                                      const struct catalog_item *item)
{
    if (txn->failed || (item->kind == CATALOG_SESSION_CHECK &&
                        (item->lease == 0 || catalog_is_timer(item->lease)))) {
        return CATALOG_INVALID;
    }
    const struct catalog_item *before = catalog_find_same(&txn->catalog, item);
    struct catalog_item defined = *item;
    switch (verb) {
    case CATALOG_SET:
        return item_register(txn, before, item);
    case CATALOG_ADD:
        if (before != NULL) {
            return CATALOG_ACCEPTED;
        }
        return item_register(txn, NULL, item);
    case CATALOG_DEFINE:
    case CATALOG_PROBE:
        if (before != NULL) {
            defined.status = before->status;
            defined.output = verb == CATALOG_DEFINE || strcmp(before->details, item->details) == 0
                                 ? before->output
                                 : "";
        }
        return item_register(txn, before, &defined);
    case CATALOG_REPORT:
        if (before == NULL || before->kind != CATALOG_CHECK) {
            return CATALOG_NO_CHECK;
        }
        if (before->ttl_ms == 0) {
            return CATALOG_NO_TTL;
        }
        status_set(txn, before, item->status, item->output);
        return CATALOG_ACCEPTED;
    case CATALOG_RESULT:
        if (before != NULL && (before->flags & CATALOG_PROBED) != 0 &&
            before->modified == item->modified) {
            status_set(txn, before, item->status, item->output);
        } else if (txn->renews_outputs && catalog_note_applies(before, item)) {
            defined = *before;
            defined.output = output_admit(txn, item->output);
            item_set(txn, before, defined, before->lease); /* The timer runs on */
        }
        return CATALOG_ACCEPTED;
    case CATALOG_EXPECT:
        if ((item->flags & CATALOG_LIMIT) != 0) {
            return affected_services_of_txn(txn, is_listed, &defined) ? CATALOG_ACCEPTED
                                                                      : CATALOG_BEYOND_LIMIT;
        }
        return before != NULL ? CATALOG_ACCEPTED : refusal_for_missing(item);
    case CATALOG_REMOVE:
        item_remove(txn, before);
        return CATALOG_ACCEPTED;
    case CATALOG_TRIM:
        checks_trim(txn, item);
        return CATALOG_ACCEPTED;
    }
    return CATALOG_INVALID;
}

void catalog_txn_lease_ended(struct catalog_txn *txn, uint64_t lease)
{
    const struct catalog_item *item = catalog_find_lease(&txn->catalog, lease);
    if (item == NULL || item->kind == CATALOG_SESSION_CHECK) {
        session_unbind(txn, lease);
    } else if (item->status != CATALOG_CRITICAL) {
        status_set(txn, item, CATALOG_CRITICAL, "TTL expired");
    } else {
        item_remove(txn, txn_find(txn, CATALOG_SERVICES, item->node, item->service));
    }
}

/* Removes each catalog node with the flag CATALOG_OF_AGENT whose last item the transaction has
 * removed. Such nodes are created for clients that register through Consul's agent API, and for
 * cluster members that are down. Clients keep appearing with new addresses, so their empty nodes
 * would otherwise fill the catalog. */
void catalog_txn_end(struct catalog_txn *txn)
{
    for (size_t i = 0; i < txn->n_changes; i++) {
        if (txn->changes[i].after != NULL) {
            continue;
        }
        const char *name = txn->changes[i].before->node;
        const struct catalog_item *node = txn_find(txn, CATALOG_NODES, name, NULL);
        if (node != NULL && (node->flags & CATALOG_OF_AGENT) != 0 &&
            txn_find(txn, CATALOG_SERVICES, name, NULL) == NULL &&
            txn_find(txn, CATALOG_CHECKS, name, NULL) == NULL &&
            txn_find(txn, CATALOG_SESSION_CHECKS, name, NULL) == NULL) {
            item_remove(txn, node);
        }
    }
}

void catalog_txn_free(struct catalog_txn *txn)
{
    for (size_t i = 0; i < txn->n_changes; i++) {
        catalog_shared_release(txn->changes[i].before);
        catalog_shared_release(txn->changes[i].after);
    }
    free(txn->changes);
    catalog_free(&txn->catalog);
}
