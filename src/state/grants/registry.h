/* Passes the current snapshot of users and roles (struct grants) from the Raft loop to the threads
 * that answer clients. See base/published.h. */
#ifndef TIERKV_STATE_GRANTS_REGISTRY_H
#define TIERKV_STATE_GRANTS_REGISTRY_H

#include "state/grants/grants.h"

struct grants_registry;

/* Creates a registry that holds the empty snapshot. Returns NULL if memory runs out. */
struct grants_registry *grants_registry_new(void);
/* Frees the registry, which no other thread may still use. `registry` may be NULL. */
void grants_registry_free(struct grants_registry *registry);
/* Makes `grants` the current snapshot. The registry takes its own reference. */
void grants_registry_publish(struct grants_registry *registry, struct grants *grants);

/* Returns the current snapshot, and updates the caller's cached reference *own to it. *own may be
 * NULL at first. If `registry` is NULL, returns the empty snapshot. Any thread may call this. */
const struct grants *grants_registry_renew(struct grants_registry *registry, struct grants **own);

#endif
