/* The catalog of nodes, services and checks. Each index is a copy-on-write tree; this file defines
 * the sort keys, and keeps the indexes consistent. */
#include "state/catalog/catalog.h"

#include "state/catalog/dns_charge.h"

/* The memory charged for an item's struct and its tree nodes. This figure decides when commands are
 * refused because the catalog is full, so it must never change. */
#define ITEM_OVERHEAD_BYTES 320

static struct naming_key by_node(const struct naming_item *item)
{
    return (struct naming_key){.texts = {item->node}};
}

static struct naming_key by_id(const struct naming_item *item)
{
    return (struct naming_key){.texts = {item->node, item->id}};
}

static struct naming_key by_session(const struct naming_item *item)
{
    return (struct naming_key){.texts = {item->node, item->id}, .session = item->lease};
}

static struct naming_key by_id_first(const struct naming_item *item)
{
    return (struct naming_key){.texts = {item->id, item->node}};
}

static struct naming_key by_name(const struct naming_item *item)
{
    return (struct naming_key){.texts = {item->name, item->node, item->id}};
}

static struct naming_key by_service(const struct naming_item *item)
{
    return (struct naming_key){.texts = {item->node, item->service, item->id}};
}

static struct naming_key by_lease(const struct naming_item *item)
{
    return (struct naming_key){.lease = item->lease, .texts = {item->node, item->id}};
}

static const naming_key_of keys[NAMING_INDEXES] = {
    [NAMING_NODES] = by_node,
    [NAMING_SERVICES] = by_id,
    [NAMING_CHECKS] = by_id,
    [NAMING_SESSION_CHECKS] = by_session,
    [NAMING_NODES_BY_UUID] = by_id_first,
    [NAMING_SERVICES_BY_NAME] = by_name,
    [NAMING_CHECKS_BY_SERVICE] = by_service,
    [NAMING_CHECKS_BY_ID] = by_id_first,
    [NAMING_BY_LEASE] = by_lease,
};

static bool index_has(enum naming_index index, const struct naming_item *item)
{
    return item != NULL &&
           (index == item->kind ||
            (index == NAMING_NODES_BY_UUID && item->kind == NAMING_NODE && *item->id != '\0') ||
            (index == NAMING_SERVICES_BY_NAME && item->kind == NAMING_SERVICE) ||
            ((index == NAMING_CHECKS_BY_SERVICE || index == NAMING_CHECKS_BY_ID) &&
             item->kind == NAMING_CHECK) ||
            (index == NAMING_BY_LEASE && item->lease != 0));
}

struct naming_catalog naming_catalog_copy(const struct naming_catalog *catalog)
{
    for (size_t i = 0; i < NAMING_INDEXES; i++) {
        naming_tree_retain(catalog->trees[i]);
    }
    return *catalog;
}

void naming_catalog_free(struct naming_catalog *catalog)
{
    for (size_t i = 0; i < NAMING_INDEXES; i++) {
        naming_tree_release(catalog->trees[i]);
    }
    *catalog = (struct naming_catalog){0};
}

static uint64_t bytes_of(const struct naming_item *item)
{
    return item != NULL ? ITEM_OVERHEAD_BYTES + naming_item_size(item) : 0;
}

bool naming_catalog_replace(struct naming_catalog *catalog, const struct naming_item *before,
                            const struct naming_item *after)
{
    catalog->bytes = catalog->bytes + bytes_of(after) - bytes_of(before);
    catalog->dns_bytes = catalog->dns_bytes + dns_charge_of(after) - dns_charge_of(before);
    for (enum naming_index i = 0; i < NAMING_INDEXES; i++) {
        if ((index_has(i, before) && !naming_tree_remove(&catalog->trees[i], keys[i], before)) ||
            (index_has(i, after) && !naming_tree_put(&catalog->trees[i], keys[i], after))) {
            return false;
        }
    }
    return true;
}

bool naming_catalog_add(struct naming_catalog *catalog, const struct naming_item *item)
{
    const struct naming_item *copy = naming_item_copy(item);
    const bool done = copy != NULL && (naming_find_same(catalog, copy) != NULL ||
                                       naming_catalog_replace(catalog, NULL, copy));
    naming_item_release(copy);
    return done;
}

bool naming_catalog_differences(const struct naming_catalog *before,
                                const struct naming_catalog *after, enum naming_index index,
                                naming_tree_difference *visit, void *context)
{
    return naming_tree_differences(before->trees[index], after->trees[index], keys[index], visit,
                                   context);
}

size_t naming_items_max(const struct naming_catalog *catalog)
{
    return catalog->bytes / ITEM_OVERHEAD_BYTES;
}

void naming_seek(const struct naming_catalog *catalog, enum naming_index index, const char *first,
                 const char *second, struct naming_cursor *ret_cursor)
{
    const struct naming_key key = {.texts = {first, second}};
    naming_tree_seek(catalog->trees[index], keys[index], key, ret_cursor);
}

static const struct naming_item *first_find(const struct naming_catalog *catalog, size_t index,
                                            struct naming_key key)
{
    struct naming_cursor cursor;
    naming_tree_seek(catalog->trees[index], keys[index], key, &cursor);
    return naming_next(&cursor);
}

const struct naming_item *naming_find(const struct naming_catalog *catalog, enum naming_index index,
                                      const char *first, const char *second)
{
    return first_find(catalog, index, (struct naming_key){.texts = {first, second}});
}

const struct naming_item *naming_find_same(const struct naming_catalog *catalog,
                                           const struct naming_item *item)
{
    return first_find(catalog, item->kind, keys[item->kind](item));
}

const struct naming_item *naming_find_lease(const struct naming_catalog *catalog, uint64_t lease)
{
    return first_find(catalog, NAMING_BY_LEASE, (struct naming_key){.lease = lease});
}
