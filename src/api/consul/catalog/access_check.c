/* Checks a caller's rights for a change of the service catalog. Applies the change's steps to a
 * copy of the catalog, and requires GRANTS_RIGHT_WRITE on every service that they affect. A final
 * step lists these services. The catalog may change before the state machine applies the steps,
 * which it refuses if they then affect any other service.
 *
 * builder.h defines the terms.
 */
#include "api/consul/catalog/access_check.h"

#include "api/consul/catalog/agent.h"
#include "state/catalog/affected_services.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* The maximum total size of the service names that the final step lists. For a change whose names
 * do not fit, the caller needs GRANTS_RIGHT_WRITE on all services. */
#define NAMES_BYTES_MAX 32768
#define MEMBER_SERVICE  "consul"

struct trial {
    struct access_check *access;
    struct catalog_txn draft;
    /* The data of the final step, which restricts the change to certain services. limit.tags lists
     * the services for which the caller's right has been checked so far. */
    struct catalog_item limit;
    size_t names_bytes;
    char names[NAMES_BYTES_MAX];
};

static bool may_write(struct access_check *access, struct grants_scope scope)
{
    access->lacking = scope;
    return authorize(access->grants, access->identity, GRANTS_RIGHT_WRITE, scope) ==
           GRANTS_VERDICT_ALLOWED;
}

static bool service_permit(void *context, const char *service)
{
    struct trial *trial = context;
    const size_t size = strlen(service) + 1;
    if (*service == '\0' || catalog_has_tag(&trial->limit, service)) {
        return true; /* Already checked, or a step that has only the service's id and no name */
    }
    if (size > NAMES_BYTES_MAX - trial->names_bytes) {
        trial->access->lacking = SERVICES_ALL;
        return false;
    }
    memcpy(trial->names + trial->names_bytes, service, size);
    trial->names_bytes += size;
    trial->limit.tags.n++;
    return may_write(trial->access, services_scope(service, trial->access->name));
}

/* Whether the item sets an address or a node-wide check on a node that may belong to another
 * client. That client may later register any service on the node, and the service would inherit the
 * address and the check. */
static bool affects_other_client(const struct trial *trial, const struct catalog_item *item)
{
    const bool is_of_node = item->kind == CATALOG_NODE
                                ? strcasecmp(item->address, item->node) != 0
                                : item->kind == CATALOG_CHECK && *item->service == '\0';
    return is_of_node && strcmp(item->node, trial->access->agent) != 0 &&
           catalog_may_be_agent(trial->access->replica, item->node);
}

/* Whether the item is a node that would replace a cluster member in the catalog. Members are shown
 * in the catalog without being stored. So a stored node with the same name hides the member, even
 * if the step seems to change nothing. */
static bool hides_member(const struct trial *trial, const struct catalog_item *item)
{
    const struct catalog_item *service =
        catalog_find(&trial->draft.catalog, CATALOG_SERVICES, item->node, MEMBER_SERVICE);
    return item->kind == CATALOG_NODE && (item->flags & CATALOG_OF_AGENT) == 0 && service != NULL &&
           strcmp(service->name, MEMBER_SERVICE) == 0;
}

/* Checks the rights for one step. A service or check that the step names needs the right even if it
 * stays unchanged. An unchanged node needs no right on the services that it hosts. */
static bool step_permit(struct trial *trial, enum catalog_verb verb,
                        const struct catalog_item *item)
{
    const struct catalog *catalog = &trial->draft.catalog;
    const struct catalog_item *present = catalog_find_same(catalog, item);
    const bool registers = verb == CATALOG_SET || verb == CATALOG_DEFINE || verb == CATALOG_PROBE ||
                           (verb == CATALOG_ADD && present == NULL);
    if (registers && affects_other_client(trial, item) && !may_write(trial->access, SERVICES_ALL)) {
        return false;
    }
    if (item->kind == CATALOG_NODE) {
        return !hides_member(trial, item) || service_permit(trial, MEMBER_SERVICE);
    }
    return affected_services_of_item(catalog, present, service_permit, trial) &&
           (!registers || affected_services_of_item(catalog, item, service_permit, trial));
}

static uint64_t timer_new(void *)
{
    return CATALOG_TIMER_FIRST;
}

/* Applies the steps to the trial's copy of the catalog, and checks the rights for each step and for
 * all resulting changes. Returns false only if a right is missing. */
static bool steps_try(struct trial *trial, const struct builder *builder)
{
    for (size_t i = 0; i < builder->steps.size; i++) {
        const struct catalog_item item = builder_step_item(builder, i);
        const enum catalog_verb verb = builder_step_verb(builder, i);
        if (*item.node == '\0') {
            break; /* The step's item is invalid */
        }
        if (!step_permit(trial, verb, &item)) {
            return false;
        }
        const enum catalog_refusal refusal = catalog_txn_step(&trial->draft, verb, &item);
        if (trial->draft.failed) {
            return true;
        }
        if (refusal != CATALOG_ACCEPTED) {
            /* The step fails on this copy of the catalog. Report no error here: the state machine
             * decides when it applies the change, and its catalog may be newer. */
            break;
        }
    }
    return affected_services_of_txn(&trial->draft, service_permit, trial);
}

bool access_check_steps(struct access_check *access, const struct catalog *catalog,
                        struct builder *builder)
{
    struct trial *trial = malloc(sizeof(*trial));
    if (trial == NULL) {
        builder_fail(builder, 500, "out of memory");
        return true;
    }
    trial->access = access;
    trial->draft = (struct catalog_txn){.catalog = catalog_copy(catalog), .timer_new = timer_new};
    trial->limit = (struct catalog_item){
        .kind = CATALOG_NODE, .node = "*", .flags = CATALOG_LIMIT, .tags.first = trial->names};
    trial->names_bytes = 0;
    const bool may = steps_try(trial, builder);
    if (trial->draft.failed) {
        builder_fail(builder, 500, "out of memory");
    } else if (may) {
        builder_step(builder, CATALOG_EXPECT, &trial->limit);
    }
    catalog_txn_free(&trial->draft);
    free(trial);
    return may;
}

/* ---- Checking that the caller may read the health checks that a session depends on ---- */

static bool is_hidden(const struct catalog *catalog, const struct catalog_filter *filter,
                      const struct catalog_item *check)
{
    if (check == NULL || strcmp(check->id, CATALOG_MEMBER_CHECK) == 0) {
        /* Every caller may see serfHealth, Consul's built-in check that a node is alive, because
         * sessions depend on that check by default. */
        return false;
    }
    const struct catalog_item *service =
        catalog_find(catalog, CATALOG_SERVICES, check->node, check->service);
    return service != NULL ? !filter->shows(filter, service->name)
                           : catalog_node_shown(catalog, filter, check->node) == NULL;
}

size_t access_check_session(const struct access_check *access, const struct catalog *catalog,
                            const struct builder *builder)
{
    const struct catalog_query query = {.subject = CATALOG_OF_CHECKS};
    struct services_reader reader;
    const struct catalog_filter *filter =
        services_filter(access->grants, access->identity, &query, &reader);
    for (size_t i = 0; filter != NULL && i < builder->steps.size; i++) {
        const struct catalog_item session_check = builder_step_item(builder, i);
        const struct catalog_item *check =
            catalog_find(catalog, CATALOG_CHECKS, session_check.node, session_check.id);
        if (is_hidden(catalog, filter,
                      check != NULL ? check
                                    : catalog_find(catalog, CATALOG_CHECKS, session_check.address,
                                                   session_check.id))) {
            return i;
        }
    }
    return SIZE_MAX;
}
