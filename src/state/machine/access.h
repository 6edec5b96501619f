/* Stores users and roles in the replicated state. src/state/grants decides what a change does; this
 * module writes the changed rows (grants/draft.h) to TIERS_SPACE_SYSTEM. A row's key is "A", the
 * kind and the name. A change takes no revision.
 *
 * Functions return 0 or a TIERS_ code, which is fatal. They run on the Raft loop.
 */
#ifndef TIERKV_STATE_MACHINE_ACCESS_H
#define TIERKV_STATE_MACHINE_ACCESS_H

#include "state/command/codec.h"
#include "state/grants/registry.h"
#include "state/machine/state.h"
#include "state/machine/store.h"

struct access {
    struct store *store;
    /* The current users and roles. Other modules may read this field and `registry`. */
    struct grants *grants;
    struct grants_registry *registry;
};

/* Loads all users and roles. `store` is borrowed. Call access_close() even after a failure. */
int access_open(struct access *access, struct store *store);
void access_close(struct access *access);

/* Applies a COMMAND_GRANT. Other threads see the change before any later command is applied. If the
 * change is refused, ret_result->present holds an enum grants_refusal. */
int access_apply(struct access *access, struct command_view command, uint64_t cluster_version,
                 struct state_result *ret_result);
/* Announces the rows that the change in `op` names, so that the engine preloads them. Returns true
 * if the change may write other rows too, such as the users of a removed role. */
bool access_rows_announce(struct tiers_preload *preload, const struct command_op *op);
/* Ends all session tokens, when the cluster has got the new id `cluster_id`. */
int access_sessions_end(struct access *access, uint64_t cluster_id);

#endif
