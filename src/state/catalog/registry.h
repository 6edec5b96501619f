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

struct naming_registry;

/* ---- For the one writing thread ---- */

/* Creates a registry. All stamps begin at `revision`, because earlier changes are unknown. Returns
 * NULL if memory runs out. */
struct naming_registry *naming_registry_new(uint64_t revision);
/* Frees the registry, which no other thread may still use. `registry` may be NULL. */
void naming_registry_free(struct naming_registry *registry);
/* Marks a topic as changed. The next naming_registry_publish updates its stamp. */
void naming_registry_touch(struct naming_registry *registry, uint32_t topic);
/* Raises all stamps to at least `revision`. Call it if clients may have seen changes that are now
 * lost. */
void naming_registry_forget(struct naming_registry *registry, uint64_t revision);
/* Publishes the catalog as of `revision`, stamps the touched topics, and wakes the listeners. Takes
 * ownership of *catalog. Pass NULL if the catalog is unchanged. */
void naming_registry_publish(struct naming_registry *registry, const struct naming_catalog *catalog,
                             uint64_t revision);

/* ---- Any thread ---- */

/* Copies the current catalog to *ret_catalog, which the caller frees. Returns a revision up to
 * which the copy has all changes. */
uint64_t naming_registry_read(struct naming_registry *registry, struct naming_catalog *ret_catalog);
/* Returns the lowest possible stamp. Changes up to this revision were not tracked. */
uint64_t naming_registry_first(const struct naming_registry *registry);
/* Returns the stamp of a topic. A later naming_registry_read includes the change that set this
 * stamp. */
uint64_t naming_registry_stamp(const struct naming_registry *registry, uint32_t topic);

#define NAMING_GROUPS 64 /* Listeners are told of groups of topics: topic % NAMING_GROUPS */

struct naming_listener {
    int fd; /* The caller's eventfd; written when `groups` ceases to be 0 */
    /* A bit for each group with a new stamp. The listener clears the bits. */
    _Atomic uint64_t groups;
    struct naming_listener *next;
};

void naming_listener_add(struct naming_registry *registry, struct naming_listener *listener);
void naming_listener_remove(struct naming_registry *registry, struct naming_listener *listener);

#endif
