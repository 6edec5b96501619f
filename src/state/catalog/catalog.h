/* A snapshot of all nodes, services and checks (the *items*), with the indexes that find them. The
 * *identity* of an item is its kind plus its sort key in the index of that kind.
 *
 * Copying a catalog is cheap, and a change of one copy never shows in another. Each copy belongs to
 * one thread. The items that a look-up returns are valid until that copy changes.
 */
#ifndef TIERKV_STATE_CATALOG_CATALOG_H
#define TIERKV_STATE_CATALOG_CATALOG_H

#include "state/catalog/tree.h"

/* The indexes of a catalog. The first four have the same order as enum catalog_kind. */
enum catalog_index {
    CATALOG_NODES,             /* Sorted by node name */
    CATALOG_SERVICES,          /* Sorted by node, service id */
    CATALOG_CHECKS,            /* Sorted by node, check id */
    CATALOG_SESSION_CHECKS,    /* Sorted by node, check id, session */
    CATALOG_NODES_BY_UUID,     /* Sorted by UUID, node name */
    CATALOG_SERVICES_BY_NAME,  /* Sorted by service name, node, service id */
    CATALOG_CHECKS_BY_SERVICE, /* Sorted by node, service id, check id */
    CATALOG_CHECKS_BY_ID,      /* Sorted by check id, node */
    CATALOG_BY_LEASE,          /* All items with a lease, sorted by lease, node, id */
    CATALOG_INDEXES
};

/* A zeroed struct is an empty catalog. */
struct catalog {
    struct catalog_tree *trees[CATALOG_INDEXES];
    uint64_t bytes;     /* Estimated memory use; the same figure on every machine */
    uint64_t dns_bytes; /* Likewise, the most that its index for DNS takes (dns_charge.h) */
};

struct catalog catalog_copy(const struct catalog *catalog);
void catalog_free(struct catalog *catalog);
/* Replaces `before` with `after`, which has the same identity. Either may be NULL, to add or remove
 * an item. The caller must hold references to both. Returns false if memory runs out; the catalog
 * may then only be freed. */
bool catalog_replace(struct catalog *catalog, const struct catalog_item *before,
                     const struct catalog_item *after);
/* Adds a copy of the item, unless the catalog has an item with that identity. Returns false if
 * memory runs out; the catalog may then only be freed. */
bool catalog_add(struct catalog *catalog, const struct catalog_item *item);

/* Compares one index of two catalogs with catalog_tree_differences(). */
bool catalog_differences(const struct catalog *before, const struct catalog *after,
                         enum catalog_index index, catalog_tree_difference *visit, void *context);

/* Returns an upper bound of the number of items in the catalog. */
size_t catalog_items_max(const struct catalog *catalog);

/* Opens a cursor over the items whose sort key in `index` begins with the parts `first` and
 * `second`. `second`, or both, may be NULL to match anything. */
void catalog_seek(const struct catalog *catalog, enum catalog_index index, const char *first,
                  const char *second, struct catalog_cursor *ret_cursor);
/* Returns the first item that catalog_seek would find, or NULL. */
const struct catalog_item *catalog_find(const struct catalog *catalog, enum catalog_index index,
                                        const char *first, const char *second);
/* Returns the catalog's item with the same identity as `item`, or NULL. */
const struct catalog_item *catalog_find_same(const struct catalog *catalog,
                                             const struct catalog_item *item);
/* Returns an item that uses this lease: a check as its timer, or a session check as its session.
 * Returns NULL if there is none. */
const struct catalog_item *catalog_find_lease(const struct catalog *catalog, uint64_t lease);

#endif
