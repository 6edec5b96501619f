/* Implements the setting force_new_cluster: after the majority is lost permanently, this node
 * continues as a new cluster of one. Runs at the start, and on the Raft loop.
 *
 * The setting often stays where it was written, for example in a unit file. It must not separate
 * the node from its cluster again at each start. So the identity file DIR/node stores how far the
 * recovery has come:
 *
 *   state   start with the setting              start without the setting
 *   armed   -> begun, if no member answers      nothing happens
 *   begun   as for armed                        continue; -> armed, if the log is unchanged
 *   done    only log a warning                  -> armed
 *
 * In the state `begun`, the log gets a configuration of this node alone. Once the node leads, it
 * proposes the id of a new cluster. The recovery is done when that id is applied.
 */
#include "cluster/replica/members/recovery.h"

#include "cluster/replica/members/cluster_version.h"
#include "cluster/replica/members/forming.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/write/stage.h"

#include "cluster/replica/members/survivors.h"
#include "runtime/log.h"
#include "state/machine/restore.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

static int recovery_store(struct replica *replica, uint64_t cluster_id,
                          enum identity_recovery recovery, char *error_text, size_t error_text_size)
{
    const char *path = replica->options.identity_path;
    if (identity_change(path, &replica->identity, cluster_id, recovery) != 0) {
        snprintf(error_text, error_text_size, "%s: %s", path, strerror(errno));
        return -1;
    }
    return 0;
}

/* Whether a recovery has been completed. Identity files of earlier releases do not record this.
 * With such a file, the recovery counts as completed if the replicated state remembers a former
 * cluster id. */
static bool is_done(const struct replica *replica)
{
    return replica->identity.recovery == IDENTITY_RECOVERY_DONE ||
           (replica->identity.recovery == IDENTITY_RECOVERY_UNKNOWN &&
            state_cluster_id_before(replica->state) != 0);
}

int recovery_open(struct replica *replica, char *error_text, size_t error_text_size)
{
    const struct identity *own = &replica->identity;
    /* Store the new cluster id now, if the last run formed a new cluster but ended before storing
     * it. */
    if (own->cluster_id != 0 && own->cluster_id == state_cluster_id_before(replica->state) &&
        recovery_store(replica, state_cluster_id(replica->state), IDENTITY_RECOVERY_DONE,
                       error_text, error_text_size) != 0) {
        return -1;
    }
    if (!replica->options.force_new_cluster) {
        if (is_done(replica)) {
            return recovery_store(replica, own->cluster_id, IDENTITY_RECOVERY_ARMED, error_text,
                                  error_text_size);
        }
        return 0;
    }
    if (own->cluster_id == 0) {
        snprintf(error_text, error_text_size,
                 "force_new_cluster: this node has never belonged to a cluster");
        return -1;
    }
    if (is_done(replica)) {
        log_warning(
            "force_new_cluster is ignored: this node has formed its new cluster already",
            LOG_TEXT("remedy", "remove the setting; it works again after one start without it"));
        return 0;
    }
    if (restore_clock_check(clock_wall_ms(), error_text, error_text_size) != 0) {
        return -1;
    }
    char who[768];
    if (survivors_find(replica, who, sizeof(who))) {
        snprintf(error_text, error_text_size,
                 "force_new_cluster: %s, and two clusters would take writes. Start this node "
                 "without the setting; or, if the majority is lost for good, stop every other "
                 "member first",
                 who);
        return -1;
    }
    if (recovery_store(replica, own->cluster_id, IDENTITY_RECOVERY_BEGUN, error_text,
                       error_text_size) != 0) {
        return -1;
    }
    replica->recovery->due = true;
    return 0;
}

int recovery_resume(struct replica *replica, char *error_text, size_t error_text_size)
{
    const struct identity *own = &replica->identity;
    if (replica->recovery->due || own->recovery != IDENTITY_RECOVERY_BEGUN) {
        return 0;
    }
    const struct raft_configuration *configuration = &replica->driver.raft.configuration;
    const unsigned n_members = configuration->n - (forming_is_under_way(replica) ? 1 : 0);
    /* Continue an interrupted recovery: the log has the configuration of this node alone, but the
     * state still has the old cluster's id. */
    if (n_members == 1 && configuration->servers[0].id == own->raft_id) {
        replica->recovery->due = true;
        return 0;
    }
    return recovery_store(replica, own->cluster_id, IDENTITY_RECOVERY_ARMED, error_text,
                          error_text_size);
}

bool recovery_is_under_way(const struct replica *replica)
{
    const struct identity *own = &replica->identity;
    return own->recovery == IDENTITY_RECOVERY_BEGUN &&
           state_cluster_id(replica->state) ==
               (own->cluster_id != 0 ? own->cluster_id : replica->options.restored_cluster_id);
}

void recovery_propose(struct replica *replica, uint64_t cluster_id)
{
    struct tiers_position position;
    tiers_position_applied(replica->tiers, &position);
    const uint64_t skipped_last = restore_bump_revision_choose(position.revision, clock_wall_ms());
    /* The reset ends locks and sessions only from CLUSTER_VERSION_OF_NEW_BEGINNING on. */
    cluster_version_raise_alone(replica);
    size_t bytes = 0;
    void *command = command_cluster_reset(cluster_id, replica->identity.raft_id, skipped_last,
                                          clock_wall_ms(), &bytes);
    replica->recovery->due = false;
    write_own(replica, command, bytes);
    log_warning("this node forms a new cluster alone: never start a member of the old cluster "
                "with its old data directory");
}
