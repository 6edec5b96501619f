/* Questions to a catalog, and which changes may alter their answers. Pure; any thread. */
#ifndef TIERKV_STATE_NAMING_QUERY_H
#define TIERKV_STATE_NAMING_QUERY_H

#include "state/naming/catalog.h"

enum naming_subject {
    NAMING_OF_NODES,          /* All nodes */
    NAMING_OF_SERVICES,       /* All instances, by name */
    NAMING_OF_CHECKS,         /* All checks */
    NAMING_OF_INSTANCES,      /* The instances of one service, by node and id */
    NAMING_OF_HEALTH,         /* The same; their checks are part of the answer */
    NAMING_OF_SERVICE_CHECKS, /* The checks of one service, without those of its nodes */
    NAMING_OF_NODE_SERVICES,  /* The instances on one node; the node is part of the answer */
    NAMING_OF_NODE_CHECKS,    /* The checks on one node */
    NAMING_OF_SESSIONS,       /* Only a topic: sessions are not in the catalog */
    NAMING_OF_ANYTHING,       /* Only a topic, which every item touches */
};

/* Hides services with their checks. A node and its own checks are hidden if all its services are. */
struct naming_filter {
    /* `service` is a name. NULL stands for a node without services */
    bool (*shows)(const struct naming_filter *filter, const char *service);
};

struct naming_match;

/* What a client asks of each match. It is never asked about a hidden one. */
struct naming_condition {
    bool (*holds)(struct naming_condition *condition, const struct naming_catalog *catalog,
                  const struct naming_match *match);
    const char *text; /* Equal texts are equal conditions */
};

struct naming_query {
    enum naming_subject subject;
    const char *name; /* Of the one service or node; else empty */
    /* Conditions; zeros ask for everything */
    const char *id;           /* Of an instance on the one node, or the node of the one service */
    struct naming_texts tags; /* An instance has all of them */
    struct naming_texts node_meta; /* Its node has all these pairs */
    unsigned unwanted;             /* A bit for each status that is left out */
    struct naming_condition *condition;
    const struct naming_filter *filter;
};

static inline bool naming_is_of_one_service(const struct naming_query *query)
{
    return query->subject >= NAMING_OF_INSTANCES && query->subject <= NAMING_OF_SERVICE_CHECKS;
}

/* What does not belong to the subject is NULL. A check comes with its service, if it has one. */
struct naming_match {
    const struct naming_item *node, *service, *check;
    enum naming_status status; /* Of the check. For NAMING_OF_HEALTH the worst of the instance */
};

/* Returns false to end the search. */
typedef bool (*naming_visit)(void *context, const struct naming_match *match);

void naming_select(const struct naming_catalog *catalog, const struct naming_query *query,
                   naming_visit visit, void *context);
/* The node with this name; NULL: there is none, or it is hidden. `filter` may be NULL. */
const struct naming_item *naming_node_shown(const struct naming_catalog *catalog,
                                            const struct naming_filter *filter, const char *name);
/* The checks that count for an instance: those of its node, then its own. */
void naming_select_checks(const struct naming_catalog *catalog, const struct naming_match *instance,
                          naming_visit visit, void *context);
/* The worst status of these checks. */
enum naming_status naming_worst(const struct naming_catalog *catalog,
                                const struct naming_match *instance);
/* A hash that changes when an item of the answer changes, comes or goes. */
uint64_t naming_fingerprint(const struct naming_catalog *catalog, const struct naming_query *query);

/* A topic is a hash of a subject and a name. No answer changes unless its topic is touched. */
#define NAMING_TOPICS 65536
uint32_t naming_topic(enum naming_subject subject, const char *name);
/* That of a query. With a filter it is the same for all, since it must not tell of a hidden name. */
uint32_t naming_topic_of_query(const struct naming_query *query);
/* Names the topics that an item has a part in, some of them more than once. Call it for both items of a
 * change, with the catalog after all changes. */
void naming_topics_of(const struct naming_catalog *catalog, const struct naming_item *item,
                      void (*touch)(void *context, uint32_t topic), void *context);

#endif
