/* Publishes the catalog of services to other threads, and wakes the listeners after changes.
 *
 * A *topic* is a number that stands for a set of queries. A change *touches* the topics whose
 * results it may affect. A topic's *stamp* is the revision of the last such change. Listeners are
 * only told the *group* of a topic, which is topic % NAMING_GROUPS.
 */
#include "state/catalog/registry.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/eventfd.h>

struct naming_registry {
    pthread_mutex_t mutex; /* Protects `catalog`, `listeners`, and writes to `stamps` */
    struct naming_catalog catalog;
    struct naming_listener *listeners;
    _Atomic uint64_t first_revision;
    _Atomic uint64_t revision;
    _Atomic uint64_t stamps[NAMING_TOPICS];

    /* Bitmaps of the groups and topics that were touched since the last publication. Only the
     * writing thread uses them. */
    uint64_t touched_groups;
    uint64_t touched[NAMING_TOPICS / NAMING_GROUPS];
};

struct naming_registry *naming_registry_new(uint64_t revision)
{
    struct naming_registry *registry = calloc(1, sizeof(*registry));
    if (registry != NULL) {
        pthread_mutex_init(&registry->mutex, NULL);
        atomic_init(&registry->first_revision, revision);
        atomic_init(&registry->revision, revision);
    }
    return registry;
}

void naming_registry_free(struct naming_registry *registry)
{
    if (registry != NULL) {
        naming_catalog_free(&registry->catalog);
        pthread_mutex_destroy(&registry->mutex);
        free(registry);
    }
}

void naming_registry_touch(struct naming_registry *registry, uint32_t topic)
{
    const uint64_t group = UINT64_C(1) << topic % NAMING_GROUPS;
    registry->touched[topic / NAMING_GROUPS] |= group;
    registry->touched_groups |= group;
}

void naming_registry_forget(struct naming_registry *registry, uint64_t revision)
{
    atomic_store(&registry->first_revision, revision);
}

static void topics_stamp(struct naming_registry *registry, uint64_t revision)
{
    for (size_t i = 0; i < NAMING_TOPICS / NAMING_GROUPS; i++) {
        for (uint64_t *bits = &registry->touched[i]; *bits != 0; *bits &= *bits - 1) {
            atomic_store(&registry->stamps[i * NAMING_GROUPS + __builtin_ctzll(*bits)], revision);
        }
    }
    for (struct naming_listener *each = registry->listeners; each != NULL; each = each->next) {
        if (atomic_fetch_or(&each->groups, registry->touched_groups) == 0) {
            eventfd_write(each->fd, 1);
        }
    }
    registry->touched_groups = 0;
}

void naming_registry_publish(struct naming_registry *registry, const struct naming_catalog *catalog,
                             uint64_t revision)
{
    if (catalog == NULL && registry->touched_groups == 0) {
        atomic_store_explicit(&registry->revision, revision, memory_order_release);
        return;
    }
    struct naming_catalog before = {0};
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
    naming_catalog_free(&before);
}

uint64_t naming_registry_read(struct naming_registry *registry, struct naming_catalog *ret_catalog)
{
    pthread_mutex_lock(&registry->mutex);
    *ret_catalog = naming_catalog_copy(&registry->catalog);
    const uint64_t revision = atomic_load(&registry->revision);
    pthread_mutex_unlock(&registry->mutex);
    return revision;
}

uint64_t naming_registry_first(const struct naming_registry *registry)
{
    return atomic_load(&registry->first_revision);
}

uint64_t naming_registry_stamp(const struct naming_registry *registry, uint32_t topic)
{
    const uint64_t stamp = atomic_load(&registry->stamps[topic]);
    const uint64_t first = naming_registry_first(registry);
    return stamp > first ? stamp : first;
}

void naming_listener_add(struct naming_registry *registry, struct naming_listener *listener)
{
    pthread_mutex_lock(&registry->mutex);
    listener->next = registry->listeners;
    registry->listeners = listener;
    pthread_mutex_unlock(&registry->mutex);
}

void naming_listener_remove(struct naming_registry *registry, struct naming_listener *listener)
{
    pthread_mutex_lock(&registry->mutex);
    struct naming_listener **link = &registry->listeners;
    while (*link != listener) {
        link = &(*link)->next;
    }
    *link = listener->next;
    pthread_mutex_unlock(&registry->mutex);
}
