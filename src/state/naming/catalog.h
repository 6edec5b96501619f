/* All items of the naming service at one moment, with the indexes that find them.
 *
 * A catalog is a value: its copy is cheap, and no change of one copy shows in another. Each copy
 * belongs to one thread. Items that it returns are valid until it changes. */
#ifndef TIERKV_STATE_NAMING_CATALOG_H
#define TIERKV_STATE_NAMING_CATALOG_H

#include "state/naming/tree.h"

/* With what they are sorted by. The first ones are in the order of enum naming_kind. */
enum naming_index {
    NAMING_NODES,             /* Node */
    NAMING_SERVICES,          /* Node, id */
    NAMING_CHECKS,            /* Node, id */
    NAMING_SESSION_CHECKS,    /* Node, id of the check, session */
    NAMING_NODES_BY_UUID,     /* Id, node */
    NAMING_SERVICES_BY_NAME,  /* Name, node, id */
    NAMING_CHECKS_BY_SERVICE, /* Node, id of the service, id */
    NAMING_CHECKS_BY_ID,      /* Id, node */
    NAMING_BY_LEASE,          /* Lease, node, id */
    NAMING_INDEXES
};

/* Begins as zeros. */
struct naming_catalog {
    struct naming_tree *trees[NAMING_INDEXES];
    uint64_t bytes; /* About the memory that it takes; the same figure on every machine */
};

struct naming_catalog naming_catalog_copy(const struct naming_catalog *catalog);
void naming_catalog_free(struct naming_catalog *catalog);
/* Replaces one item by another one with the same identity. Either may be NULL; the caller holds
 * references to both. False: out of memory, and the catalog may only be freed. */
bool naming_catalog_replace(struct naming_catalog *catalog, const struct naming_item *before,
                            const struct naming_item *after);
/* Adds a copy, unless the catalog has an item with that identity. False as above. */
bool naming_catalog_add(struct naming_catalog *catalog, const struct naming_item *item);

/* The catalog has no more items than this. */
size_t naming_items_max(const struct naming_catalog *catalog);

/* The items whose key begins with these texts. `second`, or both, may be NULL. */
void naming_seek(const struct naming_catalog *catalog, enum naming_index index, const char *first,
                 const char *second, struct naming_cursor *ret_cursor);
/* The first of them, or NULL. */
const struct naming_item *naming_find(const struct naming_catalog *catalog, enum naming_index index,
                                      const char *first, const char *second);
/* The item with the same identity, or NULL. */
const struct naming_item *naming_find_same(const struct naming_catalog *catalog,
                                           const struct naming_item *item);
/* The check with this timer, or a session check of this session, or NULL. */
const struct naming_item *naming_find_lease(const struct naming_catalog *catalog, uint64_t lease);

#endif
