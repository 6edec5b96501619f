/* Hands the grants from the Raft loop to the threads that answer clients. See base/published.h. */
#ifndef TIERKV_STATE_GRANTS_REGISTRY_H
#define TIERKV_STATE_GRANTS_REGISTRY_H

#include "state/grants/grants.h"

struct grants_registry;

/* It begins with grants_empty(). NULL: out of memory. */
struct grants_registry *grants_registry_new(void);
/* Once no other thread uses it. `registry` may be NULL. */
void grants_registry_free(struct grants_registry *registry);
/* Takes a reference of its own. */
void grants_registry_publish(struct grants_registry *registry, struct grants *grants);

/* Any thread. Makes *own, which is NULL or has a reference of the caller, the present grants, and returns
 * them. `registry` may be NULL: they are empty. */
const struct grants *grants_registry_renew(struct grants_registry *registry, struct grants **own);

#endif
