/* Raises the cluster version, and tells which releases may take part in the cluster. A member's
 * "row" is its record in the replicated member table, and lists its release. See
 * cluster_version.h. */
#include "cluster/replica/members/cluster_version.h"

#include "cluster/replica/leadership.h"
#include "cluster/replica/members/change.h"
#include "cluster/replica/members/forming.h"
#include "cluster/replica/members/releases.h"
#include "cluster/replica/messages/confirm.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/transfer/transfer.h"
#include "cluster/replica/write/stage.h"

#include "base/cluster_version_table.h"
#include "base/number.h"
#include "runtime/log.h"
#include "tierkv/version.h"

#include <stdio.h>

/* A member counts as supporting a version by the release that it reports. If this program's release
 * were older than the newest row, its cluster would never reach that version. */
#define RELEASE_CHECK(number, major, minor)                                                        \
    static_assert(10000 * (major) + 100 * (minor) <= TIERKV_VERSION_NUMBER,                        \
                  "raise tierkv/version.h to the first release of cluster version " #number);
CLUSTER_VERSION_TABLE(RELEASE_CHECK, CLUSTER_VERSION_SKIP)

/* Returns the sum of the cluster versions that the rows of the member table list. It changes when
 * any member's release does so. */
static unsigned versions_sum(const struct replica *replica)
{
    const struct raft_configuration *configuration = &replica->driver.raft.configuration;
    unsigned sum = 0;
    for (unsigned i = 0; i < configuration->n; i++) {
        const struct command_member *row =
            state_member_find(replica->state, configuration->servers[i].id);
        if (row != NULL) {
            sum += cluster_version_of_release(row->version);
        }
    }
    return sum;
}

/* Returns the highest cluster version that all members support, according to the member table. A
 * server without a row is still joining. Its release is not known yet, so it counts as version 0.
 */
static unsigned version_of_all(const struct replica *replica)
{
    const struct raft_configuration *configuration = &replica->driver.raft.configuration;
    unsigned lowest = CLUSTER_VERSION_NOW;
    for (unsigned i = 0; i < configuration->n; i++) {
        if (forming_is_mark(configuration->servers[i].id)) {
            continue;
        }
        const struct command_member *row =
            state_member_find(replica->state, configuration->servers[i].id);
        const unsigned version = row != NULL ? cluster_version_of_release(row->version) : 0;
        lowest = version < lowest ? version : lowest;
    }
    return lowest;
}

static void version_propose(struct replica *replica, unsigned version)
{
    if (version <= leadership_cluster_version(replica)) {
        return;
    }
    size_t bytes = 0;
    void *command = command_cluster_version(version, clock_wall_ms(), &bytes);
    if (write_own(replica, command, bytes) != 0) {
        replica->cluster_version->proposed_term = replica->driver.raft.current_term;
        replica->cluster_version->proposed = version;
    }
}

/* Calls on_upgraded once for each new cluster version, but not while this node's state is being
 * replaced by a transfer. */
static void report_upgrade(struct replica *replica)
{
    const struct replica_options *options = &replica->options;
    const unsigned version = state_cluster_version(replica->state);
    if (version > replica->cluster_version->told && options->on_upgraded != NULL &&
        replica->fetching->fetch == NULL && !replica->fetching->done) {
        replica->cluster_version->told = version;
        options->on_upgraded(options->context, version);
    }
}

/* Requests a flush after a new cluster version is applied. An earlier release refuses the data only
 * if the state on disk has the new version. Otherwise it would start, vote, and then stop at the
 * entry that raises the version. */
static void flush_after_raise(struct replica *replica)
{
    const unsigned version = state_cluster_version(replica->state);
    if (version != replica->cluster_version->applied && replica->cluster_version->applied != 0) {
        confirm_flush_want(replica, replica->driver.applied);
    }
    replica->cluster_version->applied = version;
}

/* Proposes a corrected row for a member that runs an older release than its row says. Does so only
 * once in each round of asking the members (releases.h), because the row stays wrong until the
 * command is applied. */
static void row_correct(struct replica *replica, const struct command_member *row,
                        const char *release)
{
    if (replica->cluster_version->corrected_round == replica->releases->round) {
        return;
    }
    replica->cluster_version->corrected_round = replica->releases->round;
    log_warning("a member has gone back to an earlier version", LOG_TEXT("name", row->name),
                LOG_TEXT("listed", row->version));
    struct command_member member = *row;
    snprintf(member.version, sizeof(member.version), "%s", release);
    size_t bytes = 0;
    void *command = command_member_set(&member, clock_wall_ms(), &bytes);
    write_own(replica, command, bytes);
}

/* Whether the member's running process has confirmed a newer release in its row. Corrects the
 * row if the process is older. */
static bool row_is_confirmed(struct replica *replica, raft_id id)
{
    const struct command_member *row = state_member_find(replica->state, id);
    const unsigned listed = row != NULL ? cluster_version_of_release(row->version) : 0;
    if (listed <= leadership_cluster_version(replica)) {
        return false;
    }
    const char *release = releases_ask(replica, id);
    if (release != NULL && cluster_version_of_release(release) < listed) {
        row_correct(replica, row, release);
        return false;
    }
    return release != NULL;
}

/* Raises the version as far as the running processes of all members support it. */
static void raise_with_members(struct replica *replica)
{
    const unsigned listed = version_of_all(replica);
    /* After any member's upgrade, ask all members for their releases again. An earlier answer would
     * seem to show that the member has gone back. */
    const unsigned sum = versions_sum(replica);
    if (sum != replica->cluster_version->listed_sum) {
        replica->cluster_version->listed_sum = sum;
        releases_forget(replica->releases);
    }
    const struct raft_configuration *configuration = &replica->driver.raft.configuration;
    bool is_confirmed = true;
    for (unsigned i = 0; i < configuration->n; i++) {
        const raft_id id = configuration->servers[i].id;
        is_confirmed &=
            id == replica->identity.raft_id || forming_is_mark(id) || row_is_confirmed(replica, id);
    }
    if (is_confirmed) {
        version_propose(replica, listed);
    }
}

static bool has_other_members(const struct replica *replica)
{
    const unsigned n_marks = forming_is_under_way(replica) ? 1 : 0;
    return replica->driver.raft.configuration.n > 1 + n_marks;
}

void cluster_version_raise_alone(struct replica *replica)
{
    version_propose(replica, cluster_version_of_release(replica->options.version));
}

/* Raises a version below CLUSTER_VERSION_OLDEST, without asking the members. */
static void raise_at_once(struct replica *replica)
{
    if (has_other_members(replica) && !replica->options.excludes_previous_release) {
        /* An operator has added this node, with an empty directory, to a cluster of an old
         * release. The raise would stop the other members. */
        driver_fail(&replica->driver,
                    "this cluster is too old for this release: run %s on every member, until "
                    "cluster_version is %d",
                    cluster_version_first_release(CLUSTER_VERSION_OLDEST), CLUSTER_VERSION_OLDEST);
        return;
    }
    cluster_version_raise_alone(replica);
}

void cluster_version_turn(struct replica *replica)
{
    report_upgrade(replica);
    flush_after_raise(replica);
    const unsigned version = leadership_cluster_version(replica);
    if (version >= CLUSTER_VERSION_NOW || !leadership_is_established(replica)) {
        return;
    }
    if (version < CLUSTER_VERSION_OLDEST) {
        raise_at_once(replica);
    } else if (!change_is_under_way(replica)) {
        raise_with_members(replica);
    }
}

const char *cluster_version_release_needed(const struct replica *replica)
{
    return cluster_version_first_release(leadership_cluster_version(replica));
}

bool cluster_version_refuses(const struct replica *replica, const char *release)
{
    return release[0] != '\0' &&
           cluster_version_of_release(release) < leadership_cluster_version(replica);
}

unsigned cluster_version_needed_of_peers(const struct replica *replica)
{
    const unsigned version = state_cluster_version(replica->state);
    if (version >= CLUSTER_VERSION_OLDEST) {
        return version;
    }
    return replica->options.excludes_previous_release ? CLUSTER_VERSION_NOW
                                                      : CLUSTER_VERSION_OLDEST;
}
