/* See cluster_version.h. */
#include "replica/members/cluster_version.h"

#include "replica/replica_private.h"

#include "command/signature.h"
#include "grants/change.h"

#include <stdio.h>
#include <stdlib.h>

#define VERSION_OF_LONG_KEYS 2 /* Also of notes and `keep` */

unsigned cluster_version_of_release(const char *release)
{
    unsigned major, minor;
    bool read = sscanf(release, "%u.%u", &major, &minor) == 2;
    return !read ? 0 : major > 0 || minor >= 3 ? 2 : minor == 2 ? 1 : 0;
}

/* The highest cluster version that all members know. Servers without a row are joining: their release is
 * not known yet. */
static unsigned version_of_all(const struct replica *replica)
{
    const struct raft_configuration *configuration = &replica->driver.raft.configuration;
    unsigned lowest = COMMAND_CLUSTER_VERSION_NOW;
    for (unsigned i = 0; i < configuration->n; i++) {
        const struct command_member *row =
            state_member_find(replica->state, configuration->servers[i].id);
        const unsigned version = row != NULL ? cluster_version_of_release(row->version) : 0;
        lowest = version < lowest ? version : lowest;
    }
    return lowest;
}

static bool anybody_joins(const struct replica *replica)
{
    for (size_t i = 0; i < CHANGES_MAX; i++) {
        if (replica->changes.slots[i].operation != NULL) {
            return true;
        }
    }
    return false;
}

/* What the leader proposes from now on follows the command that raises the cluster version. */
static unsigned version_ahead(const struct replica *replica)
{
    const bool raised = replica->cluster_version.proposed_term != 0 &&
                        replica->cluster_version.proposed_term == replica->driver.raft.current_term;
    return raised ? replica->cluster_version.proposed : state_cluster_version(replica->state);
}

static void version_propose(struct replica *replica, unsigned version)
{
    if (version <= version_ahead(replica)) {
        return;
    }
    replica->cluster_version.proposed_term = replica->driver.raft.current_term;
    replica->cluster_version.proposed = version;
    size_t bytes = 0;
    void *command = command_cluster_version(version, change_wall_clock_ms(), &bytes);
    propose_internal(replica, command, bytes);
}

static void upgrade_tell(struct replica *replica)
{
    const struct replica_options *options = &replica->options;
    if (!replica->cluster_version.is_told && options->on_upgraded != NULL &&
        state_cluster_version(replica->state) >= cluster_version_of_release("0.3") &&
        replica->fetching.fetch == NULL && !replica->fetching.done) {
        replica->cluster_version.is_told = true;
        options->on_upgraded(options->context);
    }
}

void cluster_version_turn(struct replica *replica)
{
    upgrade_tell(replica);
    if (version_ahead(replica) < COMMAND_CLUSTER_VERSION_NOW && change_term_established(replica) &&
        !anybody_joins(replica)) {
        version_propose(replica, version_of_all(replica));
    }
}

void cluster_version_raise(struct replica *replica)
{
    version_propose(replica, cluster_version_of_release(replica->options.version));
}

const char *cluster_version_release_needed(const struct replica *replica)
{
    return version_ahead(replica) >= 2 ? "0.3.0" : "0.2.0";
}

bool cluster_version_refuses(const struct replica *replica, const char *release)
{
    return release[0] != '\0' && cluster_version_of_release(release) < version_ahead(replica);
}

void cluster_version_adapt(struct replica *replica, struct replica_operation *write)
{
    if (version_ahead(replica) == 0) {
        const size_t bytes = command_unsign(write->command, write->command_bytes);
        atomic_fetch_sub(&replica->queue.waiting_bytes, write->command_bytes - bytes);
        write->command_bytes = bytes;
    }
}

static bool grant_has_long_key(const struct command_op *op)
{
    struct grants_change *change = grants_change_decode(op->value, op->value_len);
    bool has = false;
    for (size_t i = 0; change != NULL && i < change->n_grants; i++) {
        has = has || change->grants[i].from_len > TIERS_KEY_BYTES_MAX ||
              change->grants[i].to_len > TIERS_KEY_BYTES_MAX + 1;
    }
    free(change);
    return has;
}

static bool has_long_key(const struct replica_operation *write)
{
    struct command_view command;
    if (write->command_bytes <= TIERS_KEY_BYTES_MAX ||
        command_decode(write->command, write->command_bytes, &command) != 0) {
        return false;
    }
    for (size_t i = 0; i < command.n_ops; i++) {
        struct command_op op;
        command_view_next(&command, &op);
        const bool is_range =
            op.type == COMMAND_OP_DELETE_RANGE || op.type == COMMAND_OP_GUARD_RANGE;
        if (op.key_len > TIERS_KEY_BYTES_MAX || (is_range && op.value_len > TIERS_KEY_BYTES_MAX) ||
            (command.type == COMMAND_GRANT && op.type == COMMAND_OP_PUT &&
             grant_has_long_key(&op))) {
            return true;
        }
    }
    return false;
}

/* A follower leaves the decision to its leader, unless that may be too old to read the command. At
 * cluster version 0 it passes nothing on. */
static int early_check(const struct replica *replica, int refusal)
{
    if (!driver_is_leader(&replica->driver)) {
        const bool may_be_old = version_of_all(replica) < VERSION_OF_LONG_KEYS;
        return may_be_old && state_cluster_version(replica->state) > 0 ? refusal : 0;
    }
    return change_term_established(replica) ? refusal : REPLICA_NO_LEADER;
}

int cluster_version_check(const struct replica *replica, const struct replica_operation *write)
{
    if (version_ahead(replica) < VERSION_OF_LONG_KEYS && has_long_key(write)) {
        return early_check(replica, REPLICA_KEY_TOO_EARLY);
    }
    if (version_ahead(replica) < VERSION_OF_LONG_KEYS &&
        command_notes_or_keeps(write->command, write->command_bytes)) {
        return early_check(replica, REPLICA_TOO_EARLY);
    }
    unsigned type = *(const unsigned char *)write->command;
    if (type <= COMMAND_CLUSTER_VERSION || version_ahead(replica) > 0 ||
        !driver_is_leader(&replica->driver)) {
        return 0;
    }
    /* The cluster version may stand in an entry of an earlier leader, which is not yet applied. */
    return change_term_established(replica) ? REPLICA_TOO_EARLY : REPLICA_NO_LEADER;
}
