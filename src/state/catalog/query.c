/* Runs queries on the catalog of services. For blocking queries it also computes *fingerprints*,
 * which are hashes of results, and *topics*, which tell which queries a change may affect. */
#include "state/catalog/query.h"

#include <assert.h>
#include <ctype.h>
#include <string.h>
#include <xxhash.h>

/* ---- Filtering by tags, metadata, status and access rights ---- */

static const char *pair_next(const char *name)
{
    return catalog_text_next(catalog_text_next(name));
}

static bool has_pair(const struct catalog_item *node, const char *wanted)
{
    const char *name = node->meta.first;
    for (size_t i = 0; i < node->meta.n; i += 2, name = pair_next(name)) {
        if (strcmp(name, wanted) == 0) {
            return strcmp(catalog_text_next(name), catalog_text_next(wanted)) == 0;
        }
    }
    return false;
}

static bool is_wanted(const struct catalog_query *query, const struct catalog_match *match)
{
    const char *tag = query->tags.first, *pair = query->node_meta.first;
    for (size_t i = 0; i < query->tags.n; i++, tag = catalog_text_next(tag)) {
        if (match->service == NULL || !catalog_has_tag(match->service, tag)) {
            return false;
        }
    }
    for (size_t i = 0; i < query->node_meta.n; i += 2, pair = pair_next(pair)) {
        if (!has_pair(match->node, pair)) {
            return false;
        }
    }
    return (query->unwanted & 1u << match->status) == 0;
}

const struct catalog_item *catalog_node_shown(const struct catalog *catalog,
                                              const struct catalog_filter *filter, const char *name)
{
    const struct catalog_item *node = catalog_find(catalog, CATALOG_NODES, name, NULL);
    if (filter == NULL || node == NULL) {
        return node;
    }
    struct catalog_cursor cursor;
    catalog_seek(catalog, CATALOG_SERVICES, name, NULL, &cursor);
    bool has_services = false;
    for (const struct catalog_item *service; (service = catalog_next(&cursor)) != NULL;) {
        if (filter->shows(filter, service->name)) {
            return node;
        }
        has_services = true;
    }
    return !has_services && filter->shows(filter, NULL) ? node : NULL;
}

static bool is_shown(const struct catalog *catalog, const struct catalog_filter *filter,
                     const struct catalog_match *match)
{
    return filter == NULL || (match->service != NULL
                                  ? filter->shows(filter, match->service->name)
                                  : catalog_node_shown(catalog, filter, match->node->node) != NULL);
}

/* ---- Finding the items that match a query ---- */

/* Calls `visit` for each check of match.service, or for the node's own checks if match.service is
 * NULL. Returns false if `visit` stopped the walk. */
static bool checks_visit(const struct catalog *catalog, struct catalog_match match,
                         catalog_visit visit, void *context)
{
    struct catalog_cursor cursor;
    catalog_seek(catalog, CATALOG_CHECKS_BY_SERVICE, match.node->node,
                 match.service != NULL ? match.service->id : "", &cursor);
    while ((match.check = catalog_next(&cursor)) != NULL) {
        match.status = (enum catalog_status)match.check->status;
        if (!visit(context, &match)) {
            return false;
        }
    }
    return true;
}

void catalog_select_checks(const struct catalog *catalog, const struct catalog_match *instance,
                           catalog_visit visit, void *context)
{
    if (checks_visit(catalog, (struct catalog_match){.node = instance->node}, visit, context)) {
        (void)checks_visit(catalog, *instance, visit, context);
    }
}

static bool worst_note(void *context, const struct catalog_match *match)
{
    enum catalog_status *worst = context;
    *worst = match->status > *worst ? match->status : *worst;
    return *worst != CATALOG_CRITICAL;
}

enum catalog_status catalog_worst(const struct catalog *catalog,
                                  const struct catalog_match *instance)
{
    enum catalog_status worst = CATALOG_PASSING;
    catalog_select_checks(catalog, instance, worst_note, &worst);
    return worst;
}

static struct catalog_match match_of(const struct catalog *catalog, const struct catalog_item *item)
{
    struct catalog_match match = {.node = catalog_find(catalog, CATALOG_NODES, item->node, NULL)};
    assert(match.node != NULL);
    if (item->kind == CATALOG_SERVICE) {
        match.service = item;
    } else if (item->kind == CATALOG_CHECK) {
        match.service = catalog_find(catalog, CATALOG_SERVICES, item->node, item->service);
        match.check = item;
        match.status = (enum catalog_status)item->status;
    }
    return match;
}

struct selection {
    const struct catalog *catalog;
    struct catalog_condition *condition;
    catalog_visit visit;
    void *context;
};

static bool match_offer(void *context, const struct catalog_match *match)
{
    const struct selection *selection = context;
    struct catalog_condition *condition = selection->condition;
    return (condition != NULL && !condition->holds(condition, selection->catalog, match)) ||
           selection->visit(selection->context, match);
}

void catalog_select(const struct catalog *catalog, const struct catalog_query *query,
                    catalog_visit visit, void *context)
{
    static const enum catalog_index indexes[CATALOG_OF_SESSIONS] = {
        [CATALOG_OF_NODES] = CATALOG_NODES,
        [CATALOG_OF_SERVICES] = CATALOG_SERVICES_BY_NAME,
        [CATALOG_OF_CHECKS] = CATALOG_CHECKS,
        [CATALOG_OF_INSTANCES] = CATALOG_SERVICES_BY_NAME,
        [CATALOG_OF_HEALTH] = CATALOG_SERVICES_BY_NAME,
        [CATALOG_OF_SERVICE_CHECKS] = CATALOG_SERVICES_BY_NAME,
        [CATALOG_OF_NODE_SERVICES] = CATALOG_SERVICES,
        [CATALOG_OF_NODE_CHECKS] = CATALOG_CHECKS,
    };
    assert(query->subject < CATALOG_OF_SESSIONS);
    if (query->filter != NULL && catalog_is_of_one_service(query) &&
        !query->filter->shows(query->filter, query->name)) {
        /* The filter hides this service from the client. Return at once, so that the response time
         * does not reveal whether the service exists. */
        return;
    }
    const char *name = query->subject >= CATALOG_OF_INSTANCES ? query->name : NULL;
    struct catalog_cursor cursor;
    catalog_seek(catalog, indexes[query->subject], name, query->id, &cursor);
    struct selection selection = {catalog, query->condition, visit, context};
    bool goes_on = true;
    for (const struct catalog_item *item; goes_on && (item = catalog_next(&cursor)) != NULL;) {
        struct catalog_match match = match_of(catalog, item);
        if (query->subject == CATALOG_OF_HEALTH) {
            match.status = catalog_worst(catalog, &match);
        }
        if (is_wanted(query, &match) && is_shown(catalog, query->filter, &match)) {
            if (query->subject == CATALOG_OF_SERVICE_CHECKS) {
                goes_on = checks_visit(catalog, match, match_offer, &selection);
            } else {
                goes_on = match_offer(&selection, &match);
            }
        }
    }
}

/* ---- Fingerprints ---- */

struct fingerprint {
    const struct catalog *catalog;
    enum catalog_subject subject;
    uint64_t hash;
};

static void item_mix(struct fingerprint *print, const struct catalog_item *item)
{
    if (item != NULL) {
        print->hash = XXH3_64bits_withSeed(item->node, strlen(item->node), print->hash);
        print->hash =
            XXH3_64bits_withSeed(item->id, strlen(item->id), print->hash ^ item->modified);
    }
}

static bool match_mix(void *context, const struct catalog_match *match)
{
    struct fingerprint *print = context;
    if (match->check == NULL && print->subject != CATALOG_OF_SERVICES) {
        item_mix(print, match->node);
    }
    item_mix(print, match->service);
    item_mix(print, match->check);
    if (match->check == NULL && print->subject == CATALOG_OF_HEALTH) {
        catalog_select_checks(print->catalog, match, match_mix, print);
    }
    return true;
}

uint64_t catalog_fingerprint(const struct catalog *catalog, const struct catalog_query *query)
{
    struct fingerprint print = {.catalog = catalog, .subject = query->subject};
    if (query->subject == CATALOG_OF_NODE_SERVICES) {
        item_mix(&print, catalog_node_shown(catalog, query->filter, query->name));
    }
    catalog_select(catalog, query, match_mix, &print);
    return print.hash;
}

/* ---- Topics ---- */

uint32_t catalog_topic(enum catalog_subject subject, const char *name)
{
    char lower[CATALOG_ID_BYTES_MAX] = "";
    const size_t n = strnlen(name, sizeof(lower));
    for (size_t i = 0; i < n; i++) {
        lower[i] = (char)tolower((unsigned char)name[i]);
    }
    return (uint32_t)(XXH3_64bits_withSeed(lower, n, subject) % CATALOG_TOPICS);
}

uint32_t catalog_topic_of_query(const struct catalog_query *query)
{
    return query->filter != NULL ? catalog_topic(CATALOG_OF_ANYTHING, "")
                                 : catalog_topic(query->subject, query->name);
}

static void service_touch(const char *name, bool only_checks,
                          void (*touch)(void *context, uint32_t topic), void *context)
{
    touch(context, catalog_topic(CATALOG_OF_HEALTH, name));
    touch(context, catalog_topic(CATALOG_OF_SERVICE_CHECKS, name));
    if (!only_checks) {
        touch(context, catalog_topic(CATALOG_OF_INSTANCES, name));
        touch(context, catalog_topic(CATALOG_OF_SERVICES, ""));
    }
}

void catalog_topics_of(const struct catalog *catalog, const struct catalog_item *item,
                       void (*touch)(void *context, uint32_t topic), void *context)
{
    const bool is_check = item->kind == CATALOG_CHECK, is_service = item->kind == CATALOG_SERVICE;
    touch(context, catalog_topic(CATALOG_OF_ANYTHING, ""));
    /* Queries for checks also depend on services and nodes: their results include the service's
     * name and tags, and they can filter by the node's metadata. */
    if (is_check || catalog_find(catalog, CATALOG_CHECKS_BY_SERVICE, item->node,
                                 is_service ? item->id : NULL) != NULL) {
        touch(context, catalog_topic(CATALOG_OF_CHECKS, ""));
        touch(context, catalog_topic(CATALOG_OF_NODE_CHECKS, item->node));
    }
    if (!is_check) {
        touch(context, catalog_topic(CATALOG_OF_NODE_SERVICES, item->node));
    }
    if (is_service) {
        service_touch(item->name, false, touch, context);
        return;
    }
    if (!is_check) {
        touch(context, catalog_topic(CATALOG_OF_NODES, ""));
    }
    struct catalog_cursor cursor;
    catalog_seek(catalog, CATALOG_SERVICES, item->node,
                 is_check && *item->service != '\0' ? item->service : NULL, &cursor);
    for (const struct catalog_item *service; (service = catalog_next(&cursor)) != NULL;) {
        service_touch(service->name, is_check, touch, context);
    }
}
