/* Passes the catalog of services from the Raft loop to the threads that answer clients, and wakes
 * them after changes.
 *
 * A reader takes a copy of the catalog, and may use it for as long as it likes. The registry's lock
 * is held only while a copy is handed over. A *topic* stands for a set of queries (see query.h).
 * Its *stamp* is the last revision at which their results may have changed.
 */
#ifndef TIERKV_STATE_CATALOG_REGISTRY_H
#define TIERKV_STATE_CATALOG_REGISTRY_H

#include "state/catalog/query.h"

#include <stdatomic.h>

struct catalog_registry;

/* ---- For the one writing thread ---- */

/* Creates a registry. All stamps begin at `revision`, because earlier changes are unknown. Returns
 * NULL if memory runs out. */
struct catalog_registry *catalog_registry_new(uint64_t revision);
/* Frees the registry, which no other thread may still use. `registry` may be NULL. */
void catalog_registry_free(struct catalog_registry *registry);
/* Marks a topic as changed. The next catalog_registry_publish updates its stamp. */
void catalog_registry_touch(struct catalog_registry *registry, uint32_t topic);
/* Raises all stamps to at least `revision`. Call it if clients may have seen changes that are now
 * lost. */
void catalog_registry_forget(struct catalog_registry *registry, uint64_t revision);
/* Publishes the catalog as of `revision`, stamps the touched topics, and wakes the listeners. Takes
 * ownership of *catalog. Pass NULL if the catalog is unchanged. */
void catalog_registry_publish(struct catalog_registry *registry, const struct catalog *catalog,
                              uint64_t revision);

/* ---- Any thread ---- */

/* Copies the current catalog to *ret_catalog, which the caller frees. Returns a revision up to
 * which the copy has all changes. */
uint64_t catalog_registry_read(struct catalog_registry *registry, struct catalog *ret_catalog);
/* Returns the lowest possible stamp. Changes up to this revision were not tracked. */
uint64_t catalog_registry_first(const struct catalog_registry *registry);
/* Returns the stamp of a topic. A later catalog_registry_read includes the change that set this
 * stamp. */
uint64_t catalog_registry_stamp(const struct catalog_registry *registry, uint32_t topic);

#define CATALOG_GROUPS 64 /* Listeners are told of groups of topics: topic % CATALOG_GROUPS */

struct catalog_listener {
    int fd; /* The caller's eventfd; written when `groups` ceases to be 0 */
    /* A bit for each group with a new stamp. The listener clears the bits. */
    _Atomic uint64_t groups;
    struct catalog_listener *next;
};

void catalog_listener_add(struct catalog_registry *registry, struct catalog_listener *listener);
void catalog_listener_remove(struct catalog_registry *registry, struct catalog_listener *listener);

#endif
