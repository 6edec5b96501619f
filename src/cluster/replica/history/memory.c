/* Answers requests for recent changes from memory, so that they need not wait for the history's
 * disk. A "former" is the previous value of a key, which a change has replaced. */
#include "cluster/replica/history/memory.h"

#include "cluster/replica/history/recent_changes.h"
#include "cluster/replica/history/sharing.h"
#include "cluster/replica/replica_private.h"
#include "tiers/replaced.h"

/* How long the engine keeps loading replaced values into memory after a read has needed them. */
#define FORMERS_MS 60000

/* Tells the engine whether to load the values that writes replace. This costs a read for each
 * overwrite of a warm key, so it is enabled only on demand. `asked` is the current request, or NULL
 * on a timer tick. */
static void update_former_loading(struct replica *replica, const struct history_changes *asked)
{
    struct history_memory *memory = replica->history_memory;
    if (asked != NULL && asked->is_of_present && asked->detail == HISTORY_VALUES) {
        memory->formers_until_ms = replica_now_ms(replica) + FORMERS_MS;
    }
    memory->watches_formers = replica_loop_is_watched(&replica->loop) &&
                              (memory->watches_formers || (asked != NULL && asked->with_previous));
    tiers_apply_want_formers(replica->tiers,
                             memory->watches_formers ||
                                 replica_now_ms(replica) < memory->formers_until_ms);
}

/* Answers a REPLICA_CHANGES operation from memory if possible, and otherwise from the history on
 * disk. Memory may be used in three cases:
 *
 * - The request is part of a read of the current data (is_of_present).
 * - The history also covers the requested revisions.
 * - This node has no history, and the request comes from a watcher.
 */
void history_memory_take(struct replica *replica, struct replica_operation *operation)
{
    struct history_changes *changes = operation->changes;
    const uint64_t oldest = replica->status.published.history_oldest;
    const bool may_tell = changes->is_of_present ||
                          (oldest != 0 ? changes->after + 1 >= oldest : changes->is_for_watcher);
    /* A running import reports no changes, so a caller that has another way must take that. */
    const bool is_blind = changes->spares_disk && state_import(replica->state)->is_running;
    struct tiers_position applied;
    tiers_position_applied(replica->tiers, &applied);
    update_former_loading(replica, changes);
    if (may_tell && !is_blind && changes->after < applied.revision &&
        changes->after >= state_import(replica->state)->floor &&
        recent_changes_find(replica->recent, changes, applied.revision)) {
        queue_return(replica, operation, 0);
    } else if (changes->spares_disk && changes->after < applied.revision) {
        changes->upto = changes->after;
        queue_return(replica, operation, 0);
    } else {
        history_operation_take(replica, operation);
    }
}

void history_memory_tick(struct replica *replica)
{
    update_former_loading(replica, NULL);
}
