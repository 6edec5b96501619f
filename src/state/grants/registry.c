/* See registry.h. */
#include "state/grants/registry.h"

#include <pthread.h>
#include <stdlib.h>

struct grants_registry {
    pthread_mutex_t mutex; /* For a change of `present`, and to take a reference to it */
    _Atomic(struct grants *) present;
};

struct grants_registry *grants_registry_new(void)
{
    struct grants_registry *registry = malloc(sizeof(*registry));
    if (registry != NULL) {
        pthread_mutex_init(&registry->mutex, NULL);
        atomic_init(&registry->present, grants_empty());
    }
    return registry;
}

void grants_registry_free(struct grants_registry *registry)
{
    if (registry != NULL) {
        grants_release(atomic_load(&registry->present));
        pthread_mutex_destroy(&registry->mutex);
        free(registry);
    }
}

void grants_registry_publish(struct grants_registry *registry, struct grants *grants)
{
    pthread_mutex_lock(&registry->mutex);
    struct grants *before = atomic_exchange(&registry->present, grants_retain(grants));
    pthread_mutex_unlock(&registry->mutex);
    grants_release(before);
}

/* The caller's reference keeps the address of *own from being used again. */
const struct grants *grants_registry_renew(struct grants_registry *registry, struct grants **own)
{
    if (registry == NULL) {
        return grants_empty();
    }
    if (atomic_load(&registry->present) != *own) {
        grants_release(*own);
        pthread_mutex_lock(&registry->mutex);
        *own = grants_retain(atomic_load(&registry->present));
        pthread_mutex_unlock(&registry->mutex);
    }
    return *own;
}
