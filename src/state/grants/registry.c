/* Publishes the current snapshot of users and roles to other threads. This is a typed wrapper
 * around base/published.h. */
#include "state/grants/registry.h"

#include "base/published.h"

#include <stdlib.h>

struct grants_registry {
    struct published published;
};

static void retain(void *grants)
{
    (void)grants_retain(grants);
}

static void release(void *grants)
{
    grants_release(grants);
}

struct grants_registry *grants_registry_new(void)
{
    static const struct published_kind kind = {retain, release};
    struct grants_registry *registry = malloc(sizeof(*registry));
    if (registry != NULL) {
        published_open(&registry->published, &kind, grants_empty());
    }
    return registry;
}

void grants_registry_free(struct grants_registry *registry)
{
    if (registry != NULL) {
        published_close(&registry->published);
        free(registry);
    }
}

void grants_registry_publish(struct grants_registry *registry, struct grants *grants)
{
    published_set(&registry->published, grants);
}

const struct grants *grants_registry_renew(struct grants_registry *registry, struct grants **own)
{
    if (registry == NULL) {
        return grants_empty();
    }
    *own = published_renew(&registry->published, *own);
    return *own;
}
