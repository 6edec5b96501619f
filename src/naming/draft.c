/* See draft.h. The list of changes holds each item that has left the catalog, so pointers to items stay
 * valid as long as the draft. */
#include "naming/draft.h"

#include "naming/reach.h"

#include <stdlib.h>
#include <string.h>

uint64_t naming_timer_ms(const struct naming_item *check)
{
    return check->status != NAMING_CRITICAL ? check->ttl_ms
           : *check->service != '\0'        ? check->deregister_ms
                                            : 0;
}

bool naming_change_shows(const struct naming_change *change)
{
    const struct naming_item *before = change->before, *after = change->after;
    if (before != NULL && after != NULL) {
        return !naming_item_equal(before, after);
    }
    return (before != NULL && before->kind != NAMING_BOND) ||
           (after != NULL && after->kind != NAMING_BOND);
}

/* ---- Single items ---- */

static bool changes_reserve(struct naming_draft *draft)
{
    if (draft->n_changes < draft->capacity) {
        return true;
    }
    const size_t capacity = 2 * draft->capacity + 8;
    struct naming_change *grown = realloc(draft->changes, capacity * sizeof(*grown));
    if (grown != NULL) {
        draft->changes = grown;
        draft->capacity = capacity;
    }
    return grown != NULL;
}

static void change_make(struct naming_draft *draft, const struct naming_item *before,
                        const struct naming_item *after)
{
    const struct naming_item *copy = NULL;
    draft->is_too_large = draft->changes_max != 0 && draft->n_changes == draft->changes_max;
    if (draft->failed || draft->is_too_large || !changes_reserve(draft) ||
        (after != NULL && (copy = naming_item_copy(after)) == NULL)) {
        draft->failed = true;
        return;
    }
    draft->changes[draft->n_changes++] = (struct naming_change){naming_item_retain(before), copy};
    draft->failed = !naming_catalog_replace(&draft->catalog, before, copy);
}

/* Finds nothing after a failure, which ends all loops. */
static const struct naming_item *draft_find(const struct naming_draft *draft,
                                            enum naming_index index, const char *node,
                                            const char *id)
{
    return draft->failed ? NULL : naming_find(&draft->catalog, index, node, id);
}

static void item_set(struct naming_draft *draft, const struct naming_item *before,
                     struct naming_item item, uint64_t lease)
{
    const bool is_equal = before != NULL && naming_item_equal(before, &item);
    item.lease = lease;
    item.created = before != NULL ? before->created : draft->revision;
    item.modified = is_equal ? before->modified : draft->revision;
    if (!is_equal || lease != before->lease) {
        change_make(draft, before, &item);
    }
}

/* ---- Removals ---- */

static void item_remove(struct naming_draft *draft, const struct naming_item *item);

static void all_remove(struct naming_draft *draft, enum naming_index index, const char *node,
                       const char *id)
{
    const struct naming_item *item;
    while ((item = draft_find(draft, index, node, id)) != NULL) {
        item_remove(draft, item);
    }
}

static void session_unbind(struct naming_draft *draft, uint64_t session)
{
    const struct naming_item *bond;
    while (!draft->failed && (bond = naming_find_lease(&draft->catalog, session)) != NULL) {
        change_make(draft, bond, NULL);
    }
}

static void item_remove(struct naming_draft *draft, const struct naming_item *item)
{
    if (item == NULL) {
        return;
    }
    change_make(draft, item, NULL);
    switch ((enum naming_kind)item->kind) {
    case NAMING_NODE:
        all_remove(draft, NAMING_SERVICES, item->node, NULL);
        all_remove(draft, NAMING_CHECKS, item->node, NULL);
        all_remove(draft, NAMING_BONDS, item->node, NULL);
        break;
    case NAMING_SERVICE:
        all_remove(draft, NAMING_CHECKS_BY_SERVICE, item->node, item->id);
        break;
    case NAMING_CHECK:
        all_remove(draft, NAMING_BONDS, item->node, item->id);
        break;
    case NAMING_BOND:
        session_unbind(draft, item->lease);
    }
}

static void checks_trim(struct naming_draft *draft, const struct naming_item *service)
{
    struct naming_catalog before = naming_catalog_copy(&draft->catalog);
    struct naming_cursor cursor;
    naming_seek(&before, NAMING_CHECKS_BY_SERVICE, service->node, service->id, &cursor);
    for (const struct naming_item *check; (check = naming_next(&cursor)) != NULL;) {
        if (check->ttl_ms != 0 && !naming_has_tag(service, check->id)) {
            item_remove(draft, check);
        }
    }
    naming_catalog_free(&before);
}

/* ---- Checks ---- */

/* A TTL begins again. The time for which a check has been critical goes on. */
static void check_set(struct naming_draft *draft, const struct naming_item *before,
                      const struct naming_item *check)
{
    const bool is_critical = check->status == NAMING_CRITICAL;
    uint64_t timer = 0;
    if (is_critical && before != NULL && before->status == NAMING_CRITICAL &&
        naming_timer_ms(before) == naming_timer_ms(check)) {
        timer = before->lease;
    } else if (naming_timer_ms(check) != 0) {
        timer = draft->timer_new(draft->context);
        draft->failed = draft->failed || timer == 0;
    }
    item_set(draft, before, *check, timer);
    if (is_critical) {
        all_remove(draft, NAMING_BONDS, check->node, check->id);
    }
}

/* A full catalog takes the status without the output. */
static void status_set(struct naming_draft *draft, const struct naming_item *before,
                       uint64_t status, const char *output)
{
    struct naming_item check = *before;
    if (status != before->status) {
        check.status = status;
        check.output = draft->catalog.bytes + strlen(output) <= NAMING_BYTES_MAX ? output : "";
    }
    check_set(draft, before, &check);
}

static enum naming_refusal check_register(struct naming_draft *draft,
                                          const struct naming_item *before,
                                          const struct naming_item *check)
{
    if (*check->service != '\0' &&
        draft_find(draft, NAMING_SERVICES, check->node, check->service) == NULL) {
        return NAMING_NO_SERVICE;
    }
    struct naming_cursor cursor;
    size_t n_others = 0;
    naming_seek(&draft->catalog, NAMING_CHECKS_BY_SERVICE, check->node, check->service, &cursor);
    for (const struct naming_item *other; (other = naming_next(&cursor)) != NULL;) {
        n_others += other != before;
    }
    if (n_others >= NAMING_CHECKS_MAX) {
        return NAMING_TOO_MANY_CHECKS;
    }
    check_set(draft, before, check);
    return NAMING_ACCEPTED;
}

/* ---- Sessions ---- */

static bool session_has_ended(const struct naming_draft *draft, uint64_t session)
{
    for (size_t i = 0; i < draft->n_changes; i++) {
        if (draft->changes[i].after == NULL && draft->changes[i].before->lease == session) {
            return true;
        }
    }
    return false;
}

static enum naming_refusal bond_register(struct naming_draft *draft, const struct naming_item *bond)
{
    const struct naming_item *node = draft_find(draft, NAMING_NODES, bond->node, NULL);
    const bool is_member = naming_find(draft->members, NAMING_NODES, bond->node, NULL) != NULL;
    if (node == NULL && !is_member) {
        return NAMING_NO_NODE;
    }
    const struct naming_item *check = draft_find(draft, NAMING_CHECKS, bond->node, bond->id);
    if (check == NULL && is_member) {
        check = draft_find(draft, NAMING_CHECKS, bond->address, bond->id);
    }
    if (check == NULL && *bond->id != '\0') {
        /* Sessions name this check by default. In Consul every agent has it. */
        const bool is_agent = is_member || (node->flags & NAMING_OF_AGENT) != 0;
        return is_agent && strcmp(bond->id, NAMING_MEMBER_CHECK) == 0 ? NAMING_ACCEPTED
                                                                      : NAMING_NO_CHECK;
    }
    if (check != NULL && check->status == NAMING_CRITICAL) {
        return NAMING_IS_CRITICAL;
    }
    if (check != NULL || !is_member) {
        const struct naming_item kept = {.kind = NAMING_BOND,
                                         .node = check != NULL ? check->node : node->node,
                                         .id = check != NULL ? check->id : "",
                                         .lease = bond->lease};
        item_set(draft, naming_find_same(&draft->catalog, &kept), kept, bond->lease);
    }
    return NAMING_ACCEPTED;
}

/* ---- Steps ---- */

/* A node that had the UUID under another name goes, with all that is on it. */
static void node_register(struct naming_draft *draft, const struct naming_item *before,
                          const struct naming_item *node)
{
    const struct naming_item *former = draft_find(draft, NAMING_NODES_BY_UUID, node->id, NULL);
    if (former != before) {
        item_remove(draft, former);
    }
    item_set(draft, before, *node, 0);
}

static enum naming_refusal item_register(struct naming_draft *draft,
                                         const struct naming_item *before,
                                         const struct naming_item *item)
{
    const uint64_t bytes_before = draft->catalog.bytes;
    enum naming_refusal refusal = NAMING_ACCEPTED;
    if (item->kind == NAMING_BOND) {
        refusal =
            session_has_ended(draft, item->lease) ? NAMING_INVALID : bond_register(draft, item);
    } else if (item->kind == NAMING_NODE) {
        node_register(draft, before, item);
    } else if (draft_find(draft, NAMING_NODES, item->node, NULL) == NULL) {
        refusal = NAMING_NO_NODE;
    } else if (item->kind == NAMING_CHECK) {
        refusal = check_register(draft, before, item);
    } else {
        item_set(draft, before, *item, 0);
    }
    const uint64_t bytes = draft->catalog.bytes;
    return bytes > NAMING_BYTES_MAX && bytes > bytes_before ? NAMING_FULL : refusal;
}

static bool is_listed(void *context, const char *service)
{
    return *service == '\0' || naming_has_tag(context, service);
}

enum naming_refusal naming_draft_step(struct naming_draft *draft, enum naming_verb verb,
                                      const struct naming_item *item)
{
    if (draft->failed ||
        (item->kind == NAMING_BOND && (item->lease == 0 || naming_is_timer(item->lease)))) {
        return NAMING_INVALID;
    }
    const struct naming_item *before = naming_find_same(&draft->catalog, item);
    struct naming_item defined = *item;
    switch (verb) {
    case NAMING_SET:
        return item_register(draft, before, item);
    case NAMING_ADD:
        return before == NULL ? item_register(draft, NULL, item) : NAMING_ACCEPTED;
    case NAMING_DEFINE:
        if (before != NULL) {
            defined.status = before->status;
            defined.output = before->output;
        }
        return item_register(draft, before, &defined);
    case NAMING_REPORT:
        if (before == NULL || before->kind != NAMING_CHECK) {
            return NAMING_NO_CHECK;
        }
        if (before->ttl_ms == 0) {
            return NAMING_NO_TTL;
        }
        status_set(draft, before, item->status, item->output);
        return NAMING_ACCEPTED;
    case NAMING_EXPECT:
        if ((item->flags & NAMING_LIMIT) != 0) {
            return naming_reach_of_draft(draft, is_listed, &defined) ? NAMING_ACCEPTED
                                                                     : NAMING_BEYOND_LIMIT;
        }
        return before != NULL                 ? NAMING_ACCEPTED
               : item->kind == NAMING_NODE    ? NAMING_NO_NODE
               : item->kind == NAMING_SERVICE ? NAMING_NO_SERVICE
                                              : NAMING_NO_CHECK;
    case NAMING_REMOVE:
        item_remove(draft, before);
        return NAMING_ACCEPTED;
    case NAMING_TRIM:
        checks_trim(draft, item);
        return NAMING_ACCEPTED;
    }
    return NAMING_INVALID;
}

void naming_draft_lease_ended(struct naming_draft *draft, uint64_t lease)
{
    const struct naming_item *item = naming_find_lease(&draft->catalog, lease);
    if (item == NULL || item->kind == NAMING_BOND) {
        session_unbind(draft, lease);
    } else if (item->status != NAMING_CRITICAL) {
        status_set(draft, item, NAMING_CRITICAL, "TTL expired");
    } else {
        item_remove(draft, draft_find(draft, NAMING_SERVICES, item->node, item->service));
    }
}

/* Clients come and go with ever new addresses. Their empty nodes would fill the catalog. */
void naming_draft_end(struct naming_draft *draft)
{
    for (size_t i = 0; i < draft->n_changes; i++) {
        if (draft->changes[i].after != NULL) {
            continue;
        }
        const char *name = draft->changes[i].before->node;
        const struct naming_item *node = draft_find(draft, NAMING_NODES, name, NULL);
        if (node != NULL && (node->flags & NAMING_OF_AGENT) != 0 &&
            draft_find(draft, NAMING_SERVICES, name, NULL) == NULL &&
            draft_find(draft, NAMING_CHECKS, name, NULL) == NULL &&
            draft_find(draft, NAMING_BONDS, name, NULL) == NULL) {
            item_remove(draft, node);
        }
    }
}

void naming_draft_free(struct naming_draft *draft)
{
    for (size_t i = 0; i < draft->n_changes; i++) {
        naming_item_release(draft->changes[i].before);
        naming_item_release(draft->changes[i].after);
    }
    free(draft->changes);
    naming_catalog_free(&draft->catalog);
}
