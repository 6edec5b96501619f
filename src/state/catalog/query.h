/* Queries on the catalog of services, and the means to tell which changes may affect their results.
 * An *instance* is one registration of a service on a node. An *item* is an entry of the catalog,
 * such as a node, an instance or a health check. The functions are pure, and any thread may call
 * them. */
#ifndef TIERKV_STATE_CATALOG_QUERY_H
#define TIERKV_STATE_CATALOG_QUERY_H

#include "state/catalog/catalog.h"

enum catalog_subject {
    CATALOG_OF_NODES,          /* All nodes */
    CATALOG_OF_SERVICES,       /* All instances, sorted by service name */
    CATALOG_OF_CHECKS,         /* All checks */
    CATALOG_OF_INSTANCES,      /* The instances of one service, by node and id */
    CATALOG_OF_HEALTH,         /* The instances of one service, with their checks */
    CATALOG_OF_SERVICE_CHECKS, /* The checks of one service, without those of its nodes */
    CATALOG_OF_NODE_SERVICES,  /* The instances on one node; the node is part of the answer */
    CATALOG_OF_NODE_CHECKS,    /* The checks on one node */
    /* Not a subject for catalog_select(). It is used to wait for any change of sessions: see
     * catalog_topic(). */
    CATALOG_OF_SESSIONS,
    /* Not a subject for catalog_select(). It is used to wait for a change of any item: see
     * catalog_topic(). */
    CATALOG_OF_ANYTHING,
};

/* A filter hides services, together with their checks. A node and its own checks are hidden if all
 * its services are. */
struct catalog_filter {
    /* Whether the service with this name is visible. NULL asks about a node without services. */
    bool (*shows)(const struct catalog_filter *filter, const char *service);
};

struct catalog_match;

/* A client's predicate, which each match must satisfy. It is never evaluated for a match that the
 * filter hides. */
struct catalog_condition {
    bool (*holds)(struct catalog_condition *condition, const struct catalog *catalog,
                  const struct catalog_match *match);
    const char *text; /* Identifies the predicate: equal strings mean equal conditions */
};

struct catalog_query {
    enum catalog_subject subject;
    const char *name; /* The service or node, if the subject is about a single one; else empty */
    /* The remaining fields narrow the result. A zeroed field matches everything. */
    /* If `name` is a node: the id of an instance on it. If `name` is a service: the name of a node.
     */
    const char *id;
    struct catalog_texts tags;      /* Tags that an instance must all have */
    struct catalog_texts node_meta; /* Name/value pairs that the node's metadata must contain */
    /* Bit (1 << status) excludes the matches with that status from the result. */
    unsigned unwanted;
    struct catalog_condition *condition;
    const struct catalog_filter *filter;
};

static inline bool catalog_is_of_one_service(const struct catalog_query *query)
{
    return query->subject >= CATALOG_OF_INSTANCES && query->subject <= CATALOG_OF_SERVICE_CHECKS;
}

/* One result of a query. Items that the subject does not include are NULL. A check comes with its
 * service, if it has one. */
struct catalog_match {
    const struct catalog_item *node, *service, *check;
    /* The check's status. For CATALOG_OF_HEALTH: the worst status among the instance's checks. */
    enum catalog_status status;
};

/* Callback for each match. Returns false to end the search. */
typedef bool (*catalog_visit)(void *context, const struct catalog_match *match);

void catalog_select(const struct catalog *catalog, const struct catalog_query *query,
                    catalog_visit visit, void *context);
/* Returns the node with this name, or NULL if it is absent or `filter` hides it. `filter` may be
 * NULL. */
const struct catalog_item *catalog_node_shown(const struct catalog *catalog,
                                              const struct catalog_filter *filter,
                                              const char *name);
/* Calls `visit` for the checks that apply to an instance: first the node's checks, then its own. */
void catalog_select_checks(const struct catalog *catalog, const struct catalog_match *instance,
                           catalog_visit visit, void *context);
/* Returns the worst status among the checks that apply to an instance. */
enum catalog_status catalog_worst(const struct catalog *catalog,
                                  const struct catalog_match *instance);
/* Returns a hash of the query's result. It changes when an item of the result is added, changed or
 * removed. */
uint64_t catalog_fingerprint(const struct catalog *catalog, const struct catalog_query *query);

/* A *topic* is a hash of a subject and a name. Each change of the catalog *touches* some topics.
 * The result of a query can change only if its topic is touched. */
#define CATALOG_TOPICS 65536
uint32_t catalog_topic(enum catalog_subject subject, const char *name);
/* Returns the topic of a query. All queries with a filter share one topic, so that a client cannot
 * learn from its topic when a particular hidden service changes. */
uint32_t catalog_topic_of_query(const struct catalog_query *query);
/* Calls `touch` for each topic that the item affects, possibly more than once. Call it for both the
 * old and the new item of a change, with the catalog after all changes. */
void catalog_topics_of(const struct catalog *catalog, const struct catalog_item *item,
                       void (*touch)(void *context, uint32_t topic), void *context);

#endif
