/* Hands the catalog from the Raft loop to the threads that answer clients, and wakes them.
 *
 * A reader takes a copy of the catalog, and works on it for as long as it likes. The one lock is held
 * only to hand over a copy. Each topic has a stamp: the revision at which it was last touched. */
#ifndef TIERKV_STATE_NAMING_REGISTRY_H
#define TIERKV_STATE_NAMING_REGISTRY_H

#include "state/naming/query.h"

#include <stdatomic.h>

struct naming_registry;

/* ---- The writer ---- */

/* Nothing is known of the time before `revision`: all topics have it as their stamp. NULL: out of
 * memory. */
struct naming_registry *naming_registry_new(uint64_t revision);
/* Once no other thread uses it. `registry` may be NULL. */
void naming_registry_free(struct naming_registry *registry);
/* The next publication stamps this topic. */
void naming_registry_touch(struct naming_registry *registry, uint32_t topic);
/* From now on nothing is known of the time before `revision`: clients may have seen changes that are lost. */
void naming_registry_forget(struct naming_registry *registry, uint64_t revision);
/* The store has reached this revision. Takes over the catalog; NULL: it is unchanged. */
void naming_registry_publish(struct naming_registry *registry, const struct naming_catalog *catalog,
                             uint64_t revision);

/* ---- Any thread ---- */

/* The caller frees the catalog. It has all changes up to the revision that is returned. */
uint64_t naming_registry_read(struct naming_registry *registry, struct naming_catalog *ret_catalog);
/* Anything may have changed up to this revision. No stamp is lower. */
uint64_t naming_registry_first(const struct naming_registry *registry);
/* A read after this call has the change that set the stamp. */
uint64_t naming_registry_stamp(const struct naming_registry *registry, uint32_t topic);

#define NAMING_GROUPS 64 /* A topic belongs to the group of its remainder */

struct naming_listener {
    int fd;                  /* The caller's eventfd; written when `groups` ceases to be 0 */
    _Atomic uint64_t groups; /* A bit for each that has a new stamp. The caller clears them */
    struct naming_listener *next;
};

void naming_listener_add(struct naming_registry *registry, struct naming_listener *listener);
void naming_listener_remove(struct naming_registry *registry, struct naming_listener *listener);

#endif
