/* Publishes the catalog of services to other threads, and wakes the listeners after changes.
 *
 * A *topic* is a number that stands for a set of queries. A change *touches* the topics whose
 * results it may affect. A topic's *stamp* is the revision of the last such change. Listeners are
 * only told the *group* of a topic, which is topic % CATALOG_GROUPS.
 */
#include "state/catalog/registry.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/eventfd.h>

struct catalog_registry {
    pthread_mutex_t mutex; /* Protects `catalog`, `listeners`, and writes to `stamps` */
    struct catalog catalog;
    struct catalog_listener *listeners;
    _Atomic uint64_t first_revision;
    _Atomic uint64_t revision;
    _Atomic uint64_t stamps[CATALOG_TOPICS];

    /* Bitmaps of the groups and topics that were touched since the last publication. Only the
     * writing thread uses them. */
    uint64_t touched_groups;
    uint64_t touched[CATALOG_TOPICS / CATALOG_GROUPS];
};

struct catalog_registry *catalog_registry_new(uint64_t revision)
{
    struct catalog_registry *registry = calloc(1, sizeof(*registry));
    if (registry != NULL) {
        pthread_mutex_init(&registry->mutex, NULL);
        atomic_init(&registry->first_revision, revision);
        atomic_init(&registry->revision, revision);
    }
    return registry;
}

void catalog_registry_free(struct catalog_registry *registry)
{
    if (registry != NULL) {
        catalog_free(&registry->catalog);
        pthread_mutex_destroy(&registry->mutex);
        free(registry);
    }
}

void catalog_registry_touch(struct catalog_registry *registry, uint32_t topic)
{
    const uint64_t group = UINT64_C(1) << topic % CATALOG_GROUPS;
    registry->touched[topic / CATALOG_GROUPS] |= group;
    registry->touched_groups |= group;
}

void catalog_registry_forget(struct catalog_registry *registry, uint64_t revision)
{
    atomic_store(&registry->first_revision, revision);
}

static void topics_stamp(struct catalog_registry *registry, uint64_t revision)
{
    for (size_t i = 0; i < CATALOG_TOPICS / CATALOG_GROUPS; i++) {
        for (uint64_t *bits = &registry->touched[i]; *bits != 0; *bits &= *bits - 1) {
            atomic_store(&registry->stamps[i * CATALOG_GROUPS + __builtin_ctzll(*bits)], revision);
        }
    }
    for (struct catalog_listener *each = registry->listeners; each != NULL; each = each->next) {
        if (atomic_fetch_or(&each->groups, registry->touched_groups) == 0) {
            eventfd_write(each->fd, 1);
        }
    }
    registry->touched_groups = 0;
}

void catalog_registry_publish(struct catalog_registry *registry, const struct catalog *catalog,
                              uint64_t revision)
{
    if (catalog == NULL && registry->touched_groups == 0) {
        atomic_store_explicit(&registry->revision, revision, memory_order_release);
        return;
    }
    struct catalog before = {0};
    pthread_mutex_lock(&registry->mutex);
    if (catalog != NULL) {
        before = registry->catalog;
        registry->catalog = *catalog;
    }
    atomic_store(&registry->revision, revision);
    if (registry->touched_groups != 0) {
        topics_stamp(registry, revision);
    }
    pthread_mutex_unlock(&registry->mutex);
    catalog_free(&before);
}

uint64_t catalog_registry_read(struct catalog_registry *registry, struct catalog *ret_catalog)
{
    pthread_mutex_lock(&registry->mutex);
    *ret_catalog = catalog_copy(&registry->catalog);
    const uint64_t revision = atomic_load(&registry->revision);
    pthread_mutex_unlock(&registry->mutex);
    return revision;
}

uint64_t catalog_registry_first(const struct catalog_registry *registry)
{
    return atomic_load(&registry->first_revision);
}

uint64_t catalog_registry_stamp(const struct catalog_registry *registry, uint32_t topic)
{
    const uint64_t stamp = atomic_load(&registry->stamps[topic]);
    const uint64_t first = catalog_registry_first(registry);
    return stamp > first ? stamp : first;
}

void catalog_listener_add(struct catalog_registry *registry, struct catalog_listener *listener)
{
    pthread_mutex_lock(&registry->mutex);
    listener->next = registry->listeners;
    registry->listeners = listener;
    pthread_mutex_unlock(&registry->mutex);
}

void catalog_listener_remove(struct catalog_registry *registry, struct catalog_listener *listener)
{
    pthread_mutex_lock(&registry->mutex);
    struct catalog_listener **link = &registry->listeners;
    while (*link != listener) {
        link = &(*link)->next;
    }
    *link = listener->next;
    pthread_mutex_unlock(&registry->mutex);
}
