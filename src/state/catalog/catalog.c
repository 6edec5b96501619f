/* The catalog of nodes, services and checks. Each index is a copy-on-write tree; this file defines
 * the sort keys, and keeps the indexes consistent. */
#include "state/catalog/catalog.h"

#include "state/catalog/dns_charge.h"

/* The memory charged for an item's struct and its tree nodes. This figure decides when commands are
 * refused because the catalog is full, so it must never change. */
#define ITEM_OVERHEAD_BYTES 320

static struct catalog_key by_node(const void *value)
{
    const struct catalog_item *item = value;
    return (struct catalog_key){.texts = {item->node}};
}

static struct catalog_key by_id(const void *value)
{
    const struct catalog_item *item = value;
    return (struct catalog_key){.texts = {item->node, item->id}};
}

static struct catalog_key by_session(const void *value)
{
    const struct catalog_item *item = value;
    return (struct catalog_key){.texts = {item->node, item->id}, .session = item->lease};
}

static struct catalog_key by_id_first(const void *value)
{
    const struct catalog_item *item = value;
    return (struct catalog_key){.texts = {item->id, item->node}};
}

static struct catalog_key by_name(const void *value)
{
    const struct catalog_item *item = value;
    return (struct catalog_key){.texts = {item->name, item->node, item->id}};
}

static struct catalog_key by_service(const void *value)
{
    const struct catalog_item *item = value;
    return (struct catalog_key){.texts = {item->node, item->service, item->id}};
}

static struct catalog_key by_lease(const void *value)
{
    const struct catalog_item *item = value;
    return (struct catalog_key){.number = item->lease, .texts = {item->node, item->id}};
}

static const catalog_key_of keys[CATALOG_INDEXES] = {
    [CATALOG_NODES] = by_node,
    [CATALOG_SERVICES] = by_id,
    [CATALOG_CHECKS] = by_id,
    [CATALOG_SESSION_CHECKS] = by_session,
    [CATALOG_NODES_BY_UUID] = by_id_first,
    [CATALOG_SERVICES_BY_NAME] = by_name,
    [CATALOG_CHECKS_BY_SERVICE] = by_service,
    [CATALOG_CHECKS_BY_ID] = by_id_first,
    [CATALOG_BY_LEASE] = by_lease,
};

static bool index_has(enum catalog_index index, const struct catalog_item *item)
{
    return item != NULL &&
           (index == item->kind ||
            (index == CATALOG_NODES_BY_UUID && item->kind == CATALOG_NODE && *item->id != '\0') ||
            (index == CATALOG_SERVICES_BY_NAME && item->kind == CATALOG_SERVICE) ||
            ((index == CATALOG_CHECKS_BY_SERVICE || index == CATALOG_CHECKS_BY_ID) &&
             item->kind == CATALOG_CHECK) ||
            (index == CATALOG_BY_LEASE && item->lease != 0));
}

struct catalog catalog_copy(const struct catalog *catalog)
{
    for (size_t i = 0; i < CATALOG_INDEXES; i++) {
        catalog_tree_retain(catalog->trees[i]);
    }
    return *catalog;
}

void catalog_free(struct catalog *catalog)
{
    for (size_t i = 0; i < CATALOG_INDEXES; i++) {
        catalog_tree_release(catalog->trees[i]);
    }
    *catalog = (struct catalog){0};
}

static uint64_t bytes_of(const struct catalog_item *item)
{
    return item != NULL ? ITEM_OVERHEAD_BYTES + catalog_item_size(item) : 0;
}

bool catalog_replace(struct catalog *catalog, const struct catalog_item *before,
                     const struct catalog_item *after)
{
    catalog->bytes = catalog->bytes + bytes_of(after) - bytes_of(before);
    catalog->dns_bytes = catalog->dns_bytes + dns_charge_of(after) - dns_charge_of(before);
    for (enum catalog_index i = 0; i < CATALOG_INDEXES; i++) {
        if ((index_has(i, before) && !catalog_tree_remove(&catalog->trees[i], keys[i], before)) ||
            (index_has(i, after) && !catalog_tree_put(&catalog->trees[i], keys[i], after))) {
            return false;
        }
    }
    return true;
}

bool catalog_add(struct catalog *catalog, const struct catalog_item *item)
{
    const struct catalog_item *copy = catalog_item_copy(item);
    const bool done = copy != NULL && (catalog_find_same(catalog, copy) != NULL ||
                                       catalog_replace(catalog, NULL, copy));
    catalog_shared_release(copy);
    return done;
}

bool catalog_differences(const struct catalog *before, const struct catalog *after,
                         enum catalog_index index, catalog_tree_difference *visit, void *context)
{
    return catalog_tree_differences(before->trees[index], after->trees[index], keys[index], visit,
                                    context);
}

size_t catalog_items_max(const struct catalog *catalog)
{
    return catalog->bytes / ITEM_OVERHEAD_BYTES;
}

void catalog_seek(const struct catalog *catalog, enum catalog_index index, const char *first,
                  const char *second, struct catalog_cursor *ret_cursor)
{
    const struct catalog_key key = {.texts = {first, second}};
    catalog_tree_seek(catalog->trees[index], keys[index], key, ret_cursor);
}

static const struct catalog_item *first_find(const struct catalog *catalog, size_t index,
                                             struct catalog_key key)
{
    struct catalog_cursor cursor;
    catalog_tree_seek(catalog->trees[index], keys[index], key, &cursor);
    return catalog_next(&cursor);
}

const struct catalog_item *catalog_find(const struct catalog *catalog, enum catalog_index index,
                                        const char *first, const char *second)
{
    return first_find(catalog, index, (struct catalog_key){.texts = {first, second}});
}

const struct catalog_item *catalog_find_same(const struct catalog *catalog,
                                             const struct catalog_item *item)
{
    return first_find(catalog, item->kind, keys[item->kind](item));
}

const struct catalog_item *catalog_find_lease(const struct catalog *catalog, uint64_t lease)
{
    return first_find(catalog, CATALOG_BY_LEASE, (struct catalog_key){.number = lease});
}
