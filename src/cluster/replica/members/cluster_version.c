/* Raises the cluster version once all members run a release that supports it. Until then, refuses
 * the writes that an older member would not understand. A member's "row" is its record in the
 * replicated member table, and lists its release. See cluster_version.h. */
#include "cluster/replica/members/cluster_version.h"

#include "cluster/replica/replica_private.h"

#include "base/cluster_version_table.h"
#include "base/number.h"
#include "runtime/log.h"
#include "state/command/signature.h"
#include "state/grants/change.h"
#include "tierkv/version.h"

#include <stdio.h>
#include <stdlib.h>

/* For each cluster version, the first release that supports it. */
#define FIRST_RELEASE(number, major, minor) #major "." #minor ".0",
static const char *const first_releases[] = {
    CLUSTER_VERSION_TABLE(FIRST_RELEASE, CLUSTER_VERSION_SKIP)};

/* A member counts as supporting a version by the release that it reports. If this program's release
 * were older than the newest row, its cluster would never reach that version. */
#define RELEASE_ORDER(major, minor) ((uint64_t)(major) << 32 | (minor))
#define ROW_CHECK(number, major, minor)                                                            \
    _Static_assert(CLUSTER_VERSION_ROW_##number == (number),                                       \
                   "cluster versions are numbered without a gap");                                 \
    _Static_assert(RELEASE_ORDER(major, minor) <=                                                  \
                       RELEASE_ORDER(TIERKV_VERSION_MAJOR, TIERKV_VERSION_MINOR),                  \
                   "raise tierkv/version.h to the first release of cluster version " #number);
CLUSTER_VERSION_TABLE(ROW_CHECK, CLUSTER_VERSION_SKIP)

/* Expands to `0 < FIRST && FIRST < SECOND && ... && LAST < UINT64_MAX`. If two versions shared a
 * release, the programs of that release would count as supporting both. */
#define RELEASE_BETWEEN(number, major, minor)                                                      \
    RELEASE_ORDER(major, minor) && RELEASE_ORDER(major, minor) <
_Static_assert(0 < CLUSTER_VERSION_TABLE(RELEASE_BETWEEN, CLUSTER_VERSION_SKIP) UINT64_MAX,
               "each cluster version needs a later release than the one before it");

/* Returns a number that orders releases by major and minor version, or 0 if the text is no
 * release. */
static uint64_t release_order(const char *release)
{
    unsigned major, minor;
    if (sscanf(release, "%u.%u", &major, &minor) != 2) {
        return 0;
    }
    return RELEASE_ORDER(major, minor);
}

unsigned cluster_version_of_release(const char *release)
{
    const uint64_t order = release_order(release);
    unsigned version = CLUSTER_VERSION_NOW;
    while (version > 0 && order < release_order(first_releases[version])) {
        version--;
    }
    return version;
}

const char *cluster_version_first_release(unsigned version)
{
    return first_releases[number_least(version, CLUSTER_VERSION_NOW)];
}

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

/* Returns the cluster version that applies to new proposals. This includes a raise that this leader
 * has proposed but not yet applied, because new proposals follow it in the log. */
static unsigned effective_version(const struct replica *replica)
{
    const bool raised = replica->cluster_version.proposed_term != 0 &&
                        replica->cluster_version.proposed_term == replica->driver.raft.current_term;
    return raised ? replica->cluster_version.proposed : state_cluster_version(replica->state);
}

static void version_propose(struct replica *replica, unsigned version)
{
    if (version <= effective_version(replica)) {
        return;
    }
    replica->cluster_version.proposed_term = replica->driver.raft.current_term;
    replica->cluster_version.proposed = version;
    size_t bytes = 0;
    void *command = command_cluster_version(version, clock_wall_ms(), &bytes);
    write_own(replica, command, bytes);
}

/* Calls on_upgraded once for each new cluster version, but not while this node's state is being
 * replaced by a transfer. */
static void report_upgrade(struct replica *replica)
{
    const struct replica_options *options = &replica->options;
    const unsigned version = state_cluster_version(replica->state);
    if (version > replica->cluster_version.told && options->on_upgraded != NULL &&
        replica->fetching.fetch == NULL && !replica->fetching.done) {
        replica->cluster_version.told = version;
        options->on_upgraded(options->context, version);
    }
}

/* Requests a flush after a new cluster version is applied. An earlier release refuses the data only
 * if the state on disk has the new version. Otherwise it would start, vote, and then stop at the
 * entry that raises the version. */
static void flush_after_raise(struct replica *replica)
{
    const unsigned version = state_cluster_version(replica->state);
    if (version != replica->cluster_version.applied && replica->cluster_version.applied != 0) {
        confirm_flush_want(replica, replica->driver.applied);
    }
    replica->cluster_version.applied = version;
}

/* Proposes a corrected row for a member that runs an older release than its row says. Does so only
 * once in each round of asking the members (releases.h), because the row stays wrong until the
 * command is applied. */
static void row_correct(struct replica *replica, const struct command_member *row,
                        const char *release)
{
    if (replica->cluster_version.corrected_round == replica->releases.round) {
        return;
    }
    replica->cluster_version.corrected_round = replica->releases.round;
    log_warning("a member has gone back to an earlier version", LOG_TEXT("name", row->name),
                LOG_TEXT("listed", row->version));
    struct command_member member = *row;
    snprintf(member.version, sizeof(member.version), "%s", release);
    size_t bytes = 0;
    void *command = command_member_set(&member, clock_wall_ms(), &bytes);
    write_own(replica, command, bytes);
}

/* Whether the member's running process has confirmed the release that its row lists. Corrects the
 * row if the process is older. Releases before 0.4 cannot confirm, so they are not asked. */
static bool row_is_confirmed(struct replica *replica, raft_id id)
{
    const struct command_member *row = state_member_find(replica->state, id);
    const unsigned listed = row != NULL ? cluster_version_of_release(row->version) : 0;
    if (listed < CLUSTER_VERSION_OF_RELEASE_ASKING) {
        return false;
    }
    const char *release = releases_ask(replica, id);
    if (release != NULL && cluster_version_of_release(release) < listed) {
        row_correct(replica, row, release);
        return false;
    }
    return release != NULL;
}

void cluster_version_turn(struct replica *replica)
{
    report_upgrade(replica);
    flush_after_raise(replica);
    if (effective_version(replica) >= CLUSTER_VERSION_NOW || !leadership_is_established(replica) ||
        change_is_under_way(replica)) {
        return;
    }
    const unsigned listed = version_of_all(replica);
    /* After any member's upgrade, ask all members for their releases again. An earlier answer would
     * seem to show that the member has gone back. */
    const unsigned sum = versions_sum(replica);
    if (sum != replica->cluster_version.listed_sum) {
        replica->cluster_version.listed_sum = sum;
        releases_forget(&replica->releases);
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

void cluster_version_raise(struct replica *replica)
{
    version_propose(replica, cluster_version_of_release(replica->options.version));
}

const char *cluster_version_release_needed(const struct replica *replica)
{
    return cluster_version_first_release(effective_version(replica));
}

bool cluster_version_refuses(const struct replica *replica, const char *release)
{
    return release[0] != '\0' && cluster_version_of_release(release) < effective_version(replica);
}

void cluster_version_adapt(struct replica *replica, struct replica_operation *write)
{
    if (effective_version(replica) < CLUSTER_VERSION_OF_SIGNATURES) {
        limit_resize(&replica->queue.limit, write,
                     command_unsign(write->command, write->command_bytes));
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

/* Returns the cluster version that a COMMAND_GRANT needs, or 0 if every release applies it
 * alike. */
static unsigned grant_version(const struct replica_operation *write)
{
    struct command_view command;
    struct command_op op = {0};
    if (command_decode(write->command, write->command_bytes, &command) != 0) {
        return 0;
    }
    for (size_t i = 0; i < command.n_ops; i++) {
        /* Skip to the last operation, which holds the change. */
        command_view_next(&command, &op);
    }
    struct grants_change *change = grants_change_decode(op.value, op.value_len);
    if (change == NULL) {
        return 0;
    }
    const unsigned version = grants_change_cluster_version(change);
    free(change);
    return version;
}

/* Returns the status for a write that needs the cluster version `version`, which is not reached
 * yet. A leader returns `refusal`, once it has applied the entries of earlier leaders.
 *
 * A follower returns 0 and leaves the decision to its leader, unless the leader's release may be
 * too old to read the command. At cluster version 0 there is no such risk, because a follower
 * forwards nothing.
 */
static int too_early_status(const struct replica *replica, unsigned version, int refusal)
{
    if (!driver_is_leader(&replica->driver)) {
        const bool may_be_old = version_of_all(replica) < version;
        const bool forwards =
            state_cluster_version(replica->state) >= CLUSTER_VERSION_OF_FORWARDING;
        return may_be_old && forwards ? refusal : 0;
    }
    return leadership_is_established(replica) ? refusal : REPLICA_NO_LEADER;
}

int cluster_version_check(const struct replica *replica, const struct replica_operation *write)
{
    if (effective_version(replica) < CLUSTER_VERSION_OF_LONG_KEYS && has_long_key(write)) {
        return too_early_status(replica, CLUSTER_VERSION_OF_LONG_KEYS, REPLICA_KEY_TOO_EARLY);
    }
    if (effective_version(replica) < CLUSTER_VERSION_OF_KEEP_EXPIRY &&
        command_notes_or_keeps(write->command, write->command_bytes)) {
        return too_early_status(replica, CLUSTER_VERSION_OF_KEEP_EXPIRY, REPLICA_TOO_EARLY);
    }
    unsigned type = *(const unsigned char *)write->command;
    if (type == COMMAND_ERASE && effective_version(replica) < CLUSTER_VERSION_OF_ERASE) {
        return too_early_status(replica, CLUSTER_VERSION_OF_ERASE, REPLICA_TOO_EARLY);
    }
    if (type == COMMAND_IMPORT && effective_version(replica) < CLUSTER_VERSION_OF_IMPORT) {
        return too_early_status(replica, CLUSTER_VERSION_OF_IMPORT, REPLICA_TOO_EARLY);
    }
    if (type == COMMAND_RULE && effective_version(replica) < CLUSTER_VERSION_OF_RULES) {
        return too_early_status(replica, CLUSTER_VERSION_OF_RULES, REPLICA_TOO_EARLY);
    }
    if (type == COMMAND_GRANT && effective_version(replica) < CLUSTER_VERSION_NOW) {
        const unsigned version = grant_version(write);
        if (effective_version(replica) < version) {
            return too_early_status(replica, version, REPLICA_TOO_EARLY);
        }
    }
    if (type <= COMMAND_CLUSTER_VERSION || effective_version(replica) >= CLUSTER_VERSION_OF_TXN ||
        !driver_is_leader(&replica->driver)) {
        return 0;
    }
    /* A new leader cannot refuse yet: an earlier leader may have raised the cluster version in an
     * entry that is not applied. */
    return leadership_is_established(replica) ? REPLICA_TOO_EARLY : REPLICA_NO_LEADER;
}
