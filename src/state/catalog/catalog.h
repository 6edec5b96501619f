/* A snapshot of all nodes, services and checks (the *items*), with the indexes that find them. The
 * *identity* of an item is its kind plus its sort key in the index of that kind.
 *
 * Copying a catalog is cheap, and a change of one copy never shows in another. Each copy belongs to
 * one thread. The items that a look-up returns are valid until that copy changes.
 */
#ifndef TIERKV_STATE_CATALOG_CATALOG_H
#define TIERKV_STATE_CATALOG_CATALOG_H

#include "state/catalog/tree.h"

/* The indexes of a catalog. The first four have the same order as enum naming_kind. */
enum naming_index {
    NAMING_NODES,             /* Sorted by node name */
    NAMING_SERVICES,          /* Sorted by node, service id */
    NAMING_CHECKS,            /* Sorted by node, check id */
    NAMING_SESSION_CHECKS,    /* Sorted by node, check id, session */
    NAMING_NODES_BY_UUID,     /* Sorted by UUID, node name */
    NAMING_SERVICES_BY_NAME,  /* Sorted by service name, node, service id */
    NAMING_CHECKS_BY_SERVICE, /* Sorted by node, service id, check id */
    NAMING_CHECKS_BY_ID,      /* Sorted by check id, node */
    NAMING_BY_LEASE,          /* All items with a lease, sorted by lease, node, id */
    NAMING_INDEXES
};

/* A zeroed struct is an empty catalog. */
struct naming_catalog {
    struct naming_tree *trees[NAMING_INDEXES];
    uint64_t bytes;     /* Estimated memory use; the same figure on every machine */
    uint64_t dns_bytes; /* Likewise, the most that its index for DNS takes (dns_charge.h) */
};

struct naming_catalog naming_catalog_copy(const struct naming_catalog *catalog);
void naming_catalog_free(struct naming_catalog *catalog);
/* Replaces `before` with `after`, which has the same identity. Either may be NULL, to add or remove
 * an item. The caller must hold references to both. Returns false if memory runs out; the catalog
 * may then only be freed. */
bool naming_catalog_replace(struct naming_catalog *catalog, const struct naming_item *before,
                            const struct naming_item *after);
/* Adds a copy of the item, unless the catalog has an item with that identity. Returns false if
 * memory runs out; the catalog may then only be freed. */
bool naming_catalog_add(struct naming_catalog *catalog, const struct naming_item *item);

/* Compares one index of two catalogs with naming_tree_differences(). */
bool naming_catalog_differences(const struct naming_catalog *before,
                                const struct naming_catalog *after, enum naming_index index,
                                naming_tree_difference *visit, void *context);

/* Returns an upper bound of the number of items in the catalog. */
size_t naming_items_max(const struct naming_catalog *catalog);

/* Opens a cursor over the items whose sort key in `index` begins with the parts `first` and
 * `second`. `second`, or both, may be NULL to match anything. */
void naming_seek(const struct naming_catalog *catalog, enum naming_index index, const char *first,
                 const char *second, struct naming_cursor *ret_cursor);
/* Returns the first item that naming_seek would find, or NULL. */
const struct naming_item *naming_find(const struct naming_catalog *catalog, enum naming_index index,
                                      const char *first, const char *second);
/* Returns the catalog's item with the same identity as `item`, or NULL. */
const struct naming_item *naming_find_same(const struct naming_catalog *catalog,
                                           const struct naming_item *item);
/* Returns an item that uses this lease: a check as its timer, or a session check as its session.
 * Returns NULL if there is none. */
const struct naming_item *naming_find_lease(const struct naming_catalog *catalog, uint64_t lease);

#endif
