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

uint64_t naming_timer_ms(const struct naming_item *check)
{
    return check->status != NAMING_CRITICAL ? check->ttl_ms
           : *check->service != '\0'        ? check->deregister_ms
                                            : 0;
}

bool naming_note_applies(const struct naming_item *check, const struct naming_item *note)
{
    return check != NULL && check->ttl_ms != 0 && check->created == note->created &&
           check->status == note->status && strcmp(check->output, note->output) != 0;
}

bool naming_change_shows(const struct naming_change *change)
{
    const struct naming_item *before = change->before, *after = change->after;
    if (before != NULL && after != NULL) {
        return !naming_item_equal(before, after);
    }
    return (before != NULL && before->kind != NAMING_SESSION_CHECK) ||
           (after != NULL && after->kind != NAMING_SESSION_CHECK);
}

/* ---- Looking up and changing a single item ---- */

static void change_make(struct catalog_txn *txn, const struct naming_item *before,
                        const struct naming_item *after)
{
    const struct naming_item *copy = NULL;
    txn->is_too_large = txn->changes_max != 0 && txn->n_changes == txn->changes_max;
    if (txn->failed || txn->is_too_large ||
        !array_reserve(&txn->changes, &txn->capacity, txn->n_changes + 1) ||
        (after != NULL && (copy = naming_item_copy(after)) == NULL)) {
        txn->failed = true;
        return;
    }
    txn->changes[txn->n_changes++] = (struct naming_change){naming_item_retain(before), copy};
    txn->failed = !naming_catalog_replace(&txn->catalog, before, copy);
}

/* Looks up an item in the transaction's catalog. Returns NULL once the transaction has failed, so
 * that the removal loops end. */
static const struct naming_item *txn_find(const struct catalog_txn *txn, enum naming_index index,
                                          const char *node, const char *id)
{
    return txn->failed ? NULL : naming_find(&txn->catalog, index, node, id);
}

static void item_set(struct catalog_txn *txn, const struct naming_item *before,
                     struct naming_item item, uint64_t lease)
{
    const bool is_equal = before != NULL && naming_item_equal(before, &item);
    item.lease = lease;
    item.created = before != NULL ? before->created : txn->revision;
    item.modified = is_equal ? before->modified : txn->revision;
    if (!is_equal || lease != before->lease) {
        change_make(txn, before, &item);
    }
}

/* ---- Removals ---- */

static void item_remove(struct catalog_txn *txn, const struct naming_item *item);

static void all_remove(struct catalog_txn *txn, enum naming_index index, const char *node,
                       const char *id)
{
    const struct naming_item *item;
    while ((item = txn_find(txn, index, node, id)) != NULL) {
        item_remove(txn, item);
    }
}

static void session_unbind(struct catalog_txn *txn, uint64_t session)
{
    const struct naming_item *session_check;
    while (!txn->failed && (session_check = naming_find_lease(&txn->catalog, session)) != NULL) {
        change_make(txn, session_check, NULL);
    }
}

/* Removes an item, and recursively all items that depend on it. `item` may be NULL. */
static void item_remove(struct catalog_txn *txn, const struct naming_item *item)
{
    if (item == NULL) {
        return;
    }
    change_make(txn, item, NULL);
    switch ((enum naming_kind)item->kind) {
    case NAMING_NODE:
        all_remove(txn, NAMING_SERVICES, item->node, NULL);
        all_remove(txn, NAMING_CHECKS, item->node, NULL);
        all_remove(txn, NAMING_SESSION_CHECKS, item->node, NULL);
        break;
    case NAMING_SERVICE:
        all_remove(txn, NAMING_CHECKS_BY_SERVICE, item->node, item->id);
        break;
    case NAMING_CHECK:
        all_remove(txn, NAMING_SESSION_CHECKS, item->node, item->id);
        break;
    case NAMING_SESSION_CHECK:
        session_unbind(txn, item->lease);
    }
}

static void checks_trim(struct catalog_txn *txn, const struct naming_item *service)
{
    struct naming_catalog before = naming_catalog_copy(&txn->catalog);
    struct naming_cursor cursor;
    naming_seek(&before, NAMING_CHECKS_BY_SERVICE, service->node, service->id, &cursor);
    for (const struct naming_item *check; (check = naming_next(&cursor)) != NULL;) {
        if ((check->ttl_ms != 0 || (check->flags & NAMING_PROBED) != 0) &&
            !naming_has_tag(service, check->id)) {
            item_remove(txn, check);
        }
    }
    naming_catalog_free(&before);
}

/* ---- Registering health checks and setting their status ---- */

/* Stores a check with the timer that its status needs. A TTL timer restarts, but a check that stays
 * critical keeps its deregistration timer. A critical check ends the sessions that depend on it. */
static void check_set(struct catalog_txn *txn, const struct naming_item *before,
                      const struct naming_item *check)
{
    const bool is_critical = check->status == NAMING_CRITICAL;
    uint64_t timer = 0;
    if (is_critical && before != NULL && before->status == NAMING_CRITICAL &&
        naming_timer_ms(before) == naming_timer_ms(check)) {
        timer = before->lease;
    } else if (naming_timer_ms(check) != 0) {
        timer = txn->timer_new(txn->context);
        txn->failed = txn->failed || timer == 0;
    }
    item_set(txn, before, *check, timer);
    if (is_critical) {
        all_remove(txn, NAMING_SESSION_CHECKS, check->node, check->id);
    }
}

/* Returns the output to store, which is empty if the catalog is full. */
static const char *output_admit(const struct catalog_txn *txn, const char *output)
{
    return txn->catalog.bytes + strlen(output) <= NAMING_BYTES_MAX ? output : "";
}

/* Sets the status and output of a health check. Without `renews_outputs`, the output is replaced
 * only with the status, or if the leader runs the check (NAMING_PROBED) and it has none yet. */
static void status_set(struct catalog_txn *txn, const struct naming_item *before, uint64_t status,
                       const char *output)
{
    struct naming_item check = *before;
    if (txn->renews_outputs || status != before->status ||
        ((before->flags & NAMING_PROBED) != 0 && *before->output == '\0')) {
        check.status = status;
        check.output = output_admit(txn, output);
    }
    check_set(txn, before, &check);
}

static enum naming_refusal check_register(struct catalog_txn *txn, const struct naming_item *before,
                                          const struct naming_item *check)
{
    if (*check->service != '\0' &&
        txn_find(txn, NAMING_SERVICES, check->node, check->service) == NULL) {
        return NAMING_NO_SERVICE;
    }
    struct naming_cursor cursor;
    size_t n_others = 0;
    naming_seek(&txn->catalog, NAMING_CHECKS_BY_SERVICE, check->node, check->service, &cursor);
    for (const struct naming_item *other; (other = naming_next(&cursor)) != NULL;) {
        n_others += other != before;
    }
    if (n_others >= NAMING_CHECKS_MAX) {
        return NAMING_TOO_MANY_CHECKS;
    }
    check_set(txn, before, check);
    return NAMING_ACCEPTED;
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
static enum naming_refusal session_check_register(struct catalog_txn *txn,
                                                  const struct naming_item *session_check)
{
    const struct naming_item *node = txn_find(txn, NAMING_NODES, session_check->node, NULL);
    const bool is_member =
        naming_find(txn->members, NAMING_NODES, session_check->node, NULL) != NULL;
    if (node == NULL && !is_member) {
        return NAMING_NO_NODE;
    }
    const struct naming_item *check =
        txn_find(txn, NAMING_CHECKS, session_check->node, session_check->id);
    if (check == NULL && is_member) {
        check = txn_find(txn, NAMING_CHECKS, session_check->address, session_check->id);
    }
    if (check == NULL && *session_check->id != '\0') {
        /* Accept NAMING_MEMBER_CHECK although it is not stored: sessions name it by default, and in
         * Consul every agent has it. */
        const bool is_agent = is_member || (node->flags & NAMING_OF_AGENT) != 0;
        return is_agent && strcmp(session_check->id, NAMING_MEMBER_CHECK) == 0 ? NAMING_ACCEPTED
                                                                               : NAMING_NO_CHECK;
    }
    if (check != NULL && check->status == NAMING_CRITICAL) {
        return NAMING_IS_CRITICAL;
    }
    if (check != NULL || !is_member) {
        const struct naming_item kept = {.kind = NAMING_SESSION_CHECK,
                                         .node = check != NULL ? check->node : node->node,
                                         .id = check != NULL ? check->id : "",
                                         .lease = session_check->lease};
        item_set(txn, naming_find_same(&txn->catalog, &kept), kept, session_check->lease);
    }
    return NAMING_ACCEPTED;
}

/* ---- Running the operations of a command ---- */

/* Adds or replaces a node. If a node with another name has the same UUID, removes that node with
 * all its services and checks. */
static void node_register(struct catalog_txn *txn, const struct naming_item *before,
                          const struct naming_item *node)
{
    const struct naming_item *former = txn_find(txn, NAMING_NODES_BY_UUID, node->id, NULL);
    if (former != before) {
        item_remove(txn, former);
    }
    item_set(txn, before, *node, 0);
}

static enum naming_refusal item_register(struct catalog_txn *txn, const struct naming_item *before,
                                         const struct naming_item *item)
{
    const uint64_t bytes_before = txn->catalog.bytes, dns_bytes_before = txn->catalog.dns_bytes;
    enum naming_refusal refusal = NAMING_ACCEPTED;
    if (item->kind == NAMING_SESSION_CHECK) {
        if (session_has_ended(txn, item->lease)) {
            refusal = NAMING_INVALID;
        } else {
            refusal = session_check_register(txn, item);
        }
    } else if (item->kind == NAMING_NODE) {
        node_register(txn, before, item);
    } else if (txn_find(txn, NAMING_NODES, item->node, NULL) == NULL) {
        refusal = NAMING_NO_NODE;
    } else if (item->kind == NAMING_CHECK) {
        refusal = check_register(txn, before, item);
    } else {
        item_set(txn, before, *item, 0);
    }
    const uint64_t bytes = txn->catalog.bytes, dns_bytes = txn->catalog.dns_bytes;
    if (txn->limits_dns && dns_bytes > NAMING_DNS_BYTES_MAX && dns_bytes > dns_bytes_before) {
        return NAMING_FULL;
    }
    return bytes > NAMING_BYTES_MAX && bytes > bytes_before ? NAMING_FULL : refusal;
}

static bool is_listed(void *context, const char *service)
{
    return *service == '\0' || naming_has_tag(context, service);
}

static enum naming_refusal refusal_for_missing(const struct naming_item *item)
{
    switch (item->kind) {
    case NAMING_NODE:
        return NAMING_NO_NODE;
    case NAMING_SERVICE:
        return NAMING_NO_SERVICE;
    default:
        return NAMING_NO_CHECK;
    }
}

enum naming_refusal catalog_txn_step(struct catalog_txn *txn, enum naming_verb verb,
                                     const struct naming_item *item)
{
    if (txn->failed || (item->kind == NAMING_SESSION_CHECK &&
                        (item->lease == 0 || naming_is_timer(item->lease)))) {
        return NAMING_INVALID;
    }
    const struct naming_item *before = naming_find_same(&txn->catalog, item);
    struct naming_item defined = *item;
    switch (verb) {
    case NAMING_SET:
        return item_register(txn, before, item);
    case NAMING_ADD:
        if (before != NULL) {
            return NAMING_ACCEPTED;
        }
        return item_register(txn, NULL, item);
    case NAMING_DEFINE:
    case NAMING_PROBE:
        if (before != NULL) {
            defined.status = before->status;
            defined.output = verb == NAMING_DEFINE || strcmp(before->details, item->details) == 0
                                 ? before->output
                                 : "";
        }
        return item_register(txn, before, &defined);
    case NAMING_REPORT:
        if (before == NULL || before->kind != NAMING_CHECK) {
            return NAMING_NO_CHECK;
        }
        if (before->ttl_ms == 0) {
            return NAMING_NO_TTL;
        }
        status_set(txn, before, item->status, item->output);
        return NAMING_ACCEPTED;
    case NAMING_RESULT:
        if (before != NULL && (before->flags & NAMING_PROBED) != 0 &&
            before->modified == item->modified) {
            status_set(txn, before, item->status, item->output);
        } else if (txn->renews_outputs && naming_note_applies(before, item)) {
            defined = *before;
            defined.output = output_admit(txn, item->output);
            item_set(txn, before, defined, before->lease); /* The timer runs on */
        }
        return NAMING_ACCEPTED;
    case NAMING_EXPECT:
        if ((item->flags & NAMING_LIMIT) != 0) {
            return affected_services_of_txn(txn, is_listed, &defined) ? NAMING_ACCEPTED
                                                                      : NAMING_BEYOND_LIMIT;
        }
        return before != NULL ? NAMING_ACCEPTED : refusal_for_missing(item);
    case NAMING_REMOVE:
        item_remove(txn, before);
        return NAMING_ACCEPTED;
    case NAMING_TRIM:
        checks_trim(txn, item);
        return NAMING_ACCEPTED;
    }
    return NAMING_INVALID;
}

void catalog_txn_lease_ended(struct catalog_txn *txn, uint64_t lease)
{
    const struct naming_item *item = naming_find_lease(&txn->catalog, lease);
    if (item == NULL || item->kind == NAMING_SESSION_CHECK) {
        session_unbind(txn, lease);
    } else if (item->status != NAMING_CRITICAL) {
        status_set(txn, item, NAMING_CRITICAL, "TTL expired");
    } else {
        item_remove(txn, txn_find(txn, NAMING_SERVICES, item->node, item->service));
    }
}

/* Removes each catalog node with the flag NAMING_OF_AGENT whose last item the transaction has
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
        const struct naming_item *node = txn_find(txn, NAMING_NODES, name, NULL);
        if (node != NULL && (node->flags & NAMING_OF_AGENT) != 0 &&
            txn_find(txn, NAMING_SERVICES, name, NULL) == NULL &&
            txn_find(txn, NAMING_CHECKS, name, NULL) == NULL &&
            txn_find(txn, NAMING_SESSION_CHECKS, name, NULL) == NULL) {
            item_remove(txn, node);
        }
    }
}

void catalog_txn_free(struct catalog_txn *txn)
{
    for (size_t i = 0; i < txn->n_changes; i++) {
        naming_item_release(txn->changes[i].before);
        naming_item_release(txn->changes[i].after);
    }
    free(txn->changes);
    naming_catalog_free(&txn->catalog);
}
