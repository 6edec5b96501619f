/* Users and roles as a part of the replicated state. src/state/grants has their rules; this file stores what
 * those change. Each row of grants/draft.h is one in TIERS_SPACE_SYSTEM, whose key is "A", the kind and
 * the name. A change takes no revision.
 *
 * Functions return 0 or a TIERS_ code, which is fatal. Raft loop. */
#ifndef TIERKV_STATE_MACHINE_ACCESS_H
#define TIERKV_STATE_MACHINE_ACCESS_H

#include "state/command/codec.h"
#include "state/grants/registry.h"
#include "state/machine/state.h"
#include "state/machine/store.h"

struct access {
    struct store *store;
    struct grants *grants; /* Others may read these two */
    struct grants_registry *registry;
};

/* Reads the rows. `store` is borrowed. access_close() follows a failure, too. */
int access_open(struct access *access, struct store *store);
void access_close(struct access *access);

/* COMMAND_GRANT. Other threads see the change before any later command. If it is refused, `present` of the
 * result is an enum grants_refusal. */
int access_apply(struct access *access, struct command_view command,
                 struct state_result *ret_result);

#endif
