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
    return naming_text_next(naming_text_next(name));
}

static bool has_pair(const struct naming_item *node, const char *wanted)
{
    const char *name = node->meta.first;
    for (size_t i = 0; i < node->meta.n; i += 2, name = pair_next(name)) {
        if (strcmp(name, wanted) == 0) {
            return strcmp(naming_text_next(name), naming_text_next(wanted)) == 0;
        }
    }
    return false;
}

static bool is_wanted(const struct naming_query *query, const struct naming_match *match)
{
    const char *tag = query->tags.first, *pair = query->node_meta.first;
    for (size_t i = 0; i < query->tags.n; i++, tag = naming_text_next(tag)) {
        if (match->service == NULL || !naming_has_tag(match->service, tag)) {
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

const struct naming_item *naming_node_shown(const struct naming_catalog *catalog,
                                            const struct naming_filter *filter, const char *name)
{
    const struct naming_item *node = naming_find(catalog, NAMING_NODES, name, NULL);
    if (filter == NULL || node == NULL) {
        return node;
    }
    struct naming_cursor cursor;
    naming_seek(catalog, NAMING_SERVICES, name, NULL, &cursor);
    bool has_services = false;
    for (const struct naming_item *service; (service = naming_next(&cursor)) != NULL;) {
        if (filter->shows(filter, service->name)) {
            return node;
        }
        has_services = true;
    }
    return !has_services && filter->shows(filter, NULL) ? node : NULL;
}

static bool is_shown(const struct naming_catalog *catalog, const struct naming_filter *filter,
                     const struct naming_match *match)
{
    return filter == NULL ||
           (match->service != NULL ? filter->shows(filter, match->service->name)
                                   : naming_node_shown(catalog, filter, match->node->node) != NULL);
}

/* ---- Finding the items that match a query ---- */

/* Calls `visit` for each check of match.service, or for the node's own checks if match.service is
 * NULL. Returns false if `visit` stopped the walk. */
static bool checks_visit(const struct naming_catalog *catalog, struct naming_match match,
                         naming_visit visit, void *context)
{
    struct naming_cursor cursor;
    naming_seek(catalog, NAMING_CHECKS_BY_SERVICE, match.node->node,
                match.service != NULL ? match.service->id : "", &cursor);
    while ((match.check = naming_next(&cursor)) != NULL) {
        match.status = (enum naming_status)match.check->status;
        if (!visit(context, &match)) {
            return false;
        }
    }
    return true;
}

void naming_select_checks(const struct naming_catalog *catalog, const struct naming_match *instance,
                          naming_visit visit, void *context)
{
    if (checks_visit(catalog, (struct naming_match){.node = instance->node}, visit, context)) {
        (void)checks_visit(catalog, *instance, visit, context);
    }
}

static bool worst_note(void *context, const struct naming_match *match)
{
    enum naming_status *worst = context;
    *worst = match->status > *worst ? match->status : *worst;
    return *worst != NAMING_CRITICAL;
}

enum naming_status naming_worst(const struct naming_catalog *catalog,
                                const struct naming_match *instance)
{
    enum naming_status worst = NAMING_PASSING;
    naming_select_checks(catalog, instance, worst_note, &worst);
    return worst;
}

static struct naming_match match_of(const struct naming_catalog *catalog,
                                    const struct naming_item *item)
{
    struct naming_match match = {.node = naming_find(catalog, NAMING_NODES, item->node, NULL)};
    assert(match.node != NULL);
    if (item->kind == NAMING_SERVICE) {
        match.service = item;
    } else if (item->kind == NAMING_CHECK) {
        match.service = naming_find(catalog, NAMING_SERVICES, item->node, item->service);
        match.check = item;
        match.status = (enum naming_status)item->status;
    }
    return match;
}

struct selection {
    const struct naming_catalog *catalog;
    struct naming_condition *condition;
    naming_visit visit;
    void *context;
};

static bool match_offer(void *context, const struct naming_match *match)
{
    const struct selection *selection = context;
    struct naming_condition *condition = selection->condition;
    return (condition != NULL && !condition->holds(condition, selection->catalog, match)) ||
           selection->visit(selection->context, match);
}

void naming_select(const struct naming_catalog *catalog, const struct naming_query *query,
                   naming_visit visit, void *context)
{
    static const enum naming_index indexes[NAMING_OF_SESSIONS] = {
        [NAMING_OF_NODES] = NAMING_NODES,
        [NAMING_OF_SERVICES] = NAMING_SERVICES_BY_NAME,
        [NAMING_OF_CHECKS] = NAMING_CHECKS,
        [NAMING_OF_INSTANCES] = NAMING_SERVICES_BY_NAME,
        [NAMING_OF_HEALTH] = NAMING_SERVICES_BY_NAME,
        [NAMING_OF_SERVICE_CHECKS] = NAMING_SERVICES_BY_NAME,
        [NAMING_OF_NODE_SERVICES] = NAMING_SERVICES,
        [NAMING_OF_NODE_CHECKS] = NAMING_CHECKS,
    };
    assert(query->subject < NAMING_OF_SESSIONS);
    if (query->filter != NULL && naming_is_of_one_service(query) &&
        !query->filter->shows(query->filter, query->name)) {
        /* The filter hides this service from the client. Return at once, so that the response time
         * does not reveal whether the service exists. */
        return;
    }
    const char *name = query->subject >= NAMING_OF_INSTANCES ? query->name : NULL;
    struct naming_cursor cursor;
    naming_seek(catalog, indexes[query->subject], name, query->id, &cursor);
    struct selection selection = {catalog, query->condition, visit, context};
    bool goes_on = true;
    for (const struct naming_item *item; goes_on && (item = naming_next(&cursor)) != NULL;) {
        struct naming_match match = match_of(catalog, item);
        if (query->subject == NAMING_OF_HEALTH) {
            match.status = naming_worst(catalog, &match);
        }
        if (is_wanted(query, &match) && is_shown(catalog, query->filter, &match)) {
            if (query->subject == NAMING_OF_SERVICE_CHECKS) {
                goes_on = checks_visit(catalog, match, match_offer, &selection);
            } else {
                goes_on = match_offer(&selection, &match);
            }
        }
    }
}

/* ---- Fingerprints ---- */

struct fingerprint {
    const struct naming_catalog *catalog;
    enum naming_subject subject;
    uint64_t hash;
};

static void item_mix(struct fingerprint *print, const struct naming_item *item)
{
    if (item != NULL) {
        print->hash = XXH3_64bits_withSeed(item->node, strlen(item->node), print->hash);
        print->hash =
            XXH3_64bits_withSeed(item->id, strlen(item->id), print->hash ^ item->modified);
    }
}

static bool match_mix(void *context, const struct naming_match *match)
{
    struct fingerprint *print = context;
    if (match->check == NULL && print->subject != NAMING_OF_SERVICES) {
        item_mix(print, match->node);
    }
    item_mix(print, match->service);
    item_mix(print, match->check);
    if (match->check == NULL && print->subject == NAMING_OF_HEALTH) {
        naming_select_checks(print->catalog, match, match_mix, print);
    }
    return true;
}

uint64_t naming_fingerprint(const struct naming_catalog *catalog, const struct naming_query *query)
{
    struct fingerprint print = {.catalog = catalog, .subject = query->subject};
    if (query->subject == NAMING_OF_NODE_SERVICES) {
        item_mix(&print, naming_node_shown(catalog, query->filter, query->name));
    }
    naming_select(catalog, query, match_mix, &print);
    return print.hash;
}

/* ---- Topics ---- */

uint32_t naming_topic(enum naming_subject subject, const char *name)
{
    char lower[NAMING_ID_BYTES_MAX] = "";
    const size_t n = strnlen(name, sizeof(lower));
    for (size_t i = 0; i < n; i++) {
        lower[i] = (char)tolower((unsigned char)name[i]);
    }
    return (uint32_t)(XXH3_64bits_withSeed(lower, n, subject) % NAMING_TOPICS);
}

uint32_t naming_topic_of_query(const struct naming_query *query)
{
    return query->filter != NULL ? naming_topic(NAMING_OF_ANYTHING, "")
                                 : naming_topic(query->subject, query->name);
}

static void service_touch(const char *name, bool only_checks,
                          void (*touch)(void *context, uint32_t topic), void *context)
{
    touch(context, naming_topic(NAMING_OF_HEALTH, name));
    touch(context, naming_topic(NAMING_OF_SERVICE_CHECKS, name));
    if (!only_checks) {
        touch(context, naming_topic(NAMING_OF_INSTANCES, name));
        touch(context, naming_topic(NAMING_OF_SERVICES, ""));
    }
}

void naming_topics_of(const struct naming_catalog *catalog, const struct naming_item *item,
                      void (*touch)(void *context, uint32_t topic), void *context)
{
    const bool is_check = item->kind == NAMING_CHECK, is_service = item->kind == NAMING_SERVICE;
    touch(context, naming_topic(NAMING_OF_ANYTHING, ""));
    /* Queries for checks also depend on services and nodes: their results include the service's
     * name and tags, and they can filter by the node's metadata. */
    if (is_check || naming_find(catalog, NAMING_CHECKS_BY_SERVICE, item->node,
                                is_service ? item->id : NULL) != NULL) {
        touch(context, naming_topic(NAMING_OF_CHECKS, ""));
        touch(context, naming_topic(NAMING_OF_NODE_CHECKS, item->node));
    }
    if (!is_check) {
        touch(context, naming_topic(NAMING_OF_NODE_SERVICES, item->node));
    }
    if (is_service) {
        service_touch(item->name, false, touch, context);
        return;
    }
    if (!is_check) {
        touch(context, naming_topic(NAMING_OF_NODES, ""));
    }
    struct naming_cursor cursor;
    naming_seek(catalog, NAMING_SERVICES, item->node,
                is_check && *item->service != '\0' ? item->service : NULL, &cursor);
    for (const struct naming_item *service; (service = naming_next(&cursor)) != NULL;) {
        service_touch(service->name, is_check, touch, context);
    }
}
