/* Derives this node's role, and the current leader, from the state of libraft. */
#include "cluster/replica/leadership.h"

#include "cluster/raft/driver/leader_trust.h"
#include "cluster/replica/health/agreement.h"
#include "cluster/replica/health/catch_up.h"
#include "cluster/replica/members/cluster_version.h"
#include "cluster/replica/replica_private.h"

#include "base/cluster_version_table.h"

/* Voters forget a silent leader after one to two election timeouts. */
#define SILENT_LEADER_TIMEOUTS 2

enum replica_role leadership_role(const struct replica *replica)
{
    const struct raft *raft = &replica->driver.raft;
    if (replica->has_wrong_data) {
        return REPLICA_JOINING;
    }
    switch (raft->state) {
    case RAFT_LEADER:
        return REPLICA_LEADER;
    case RAFT_CANDIDATE:
        return REPLICA_CANDIDATE;
    default:
        break;
    }
    for (unsigned i = 0; i < raft->configuration.n; i++) {
        if (raft->configuration.servers[i].id == raft->id &&
            raft->configuration.servers[i].role != RAFT_SPARE) {
            return raft->configuration.servers[i].role == RAFT_VOTER ? REPLICA_FOLLOWER
                                                                     : REPLICA_OBSERVER;
        }
    }
    return REPLICA_JOINING;
}

/* Whether this node has no vote, and has not heard from its leader for too long. Such a node never
 * stands for election, so libraft would report the silent leader for ever. */
static bool leader_is_silent(const struct replica *replica)
{
    enum replica_role role = leadership_role(replica);
    uint64_t heard_ms = replica->catch_up->last_contact_ms;
    return (role == REPLICA_OBSERVER || role == REPLICA_JOINING) && heard_ms != 0 &&
           replica_now_ms(replica) - heard_ms >
               (uint64_t)SILENT_LEADER_TIMEOUTS * replica->options.election_timeout_ms;
}

raft_id leadership_leader(const struct replica *replica)
{
    struct raft *raft = (struct raft *)(uintptr_t)&replica->driver.raft;
    const char *address = NULL;
    raft_id id = 0;
    raft_leader(raft, &id, &address);
    return replica->has_wrong_data || leader_is_silent(replica) ? 0 : id;
}

unsigned leadership_cluster_version(const struct replica *replica)
{
    const struct cluster_version *raise = replica->cluster_version;
    if (raise->proposed_term != 0 && raise->proposed_term == replica->driver.raft.current_term) {
        return raise->proposed;
    }
    return state_cluster_version(replica->state);
}

uint64_t leadership_trusted_until_ms(const struct replica *replica)
{
    if (!agreement_holds(replica->agreement) ||
        leadership_cluster_version(replica) < CLUSTER_VERSION_OLDEST) {
        return 0;
    }
    return leader_trust_until_ms(replica->leader_trust, &replica->driver);
}

bool leadership_is_trusted(const struct replica *replica)
{
    return leadership_trusted_until_ms(replica) > replica_now_ms(replica);
}

bool leadership_is_established(const struct replica *replica)
{
    return driver_is_leader(&replica->driver) &&
           replica->driver.applied >= replica->driver.election_index;
}

int replica_not_leader_status(struct replica *replica)
{
    if (atomic_load(&replica->loop.stopped) || replica->driver.failed) {
        return REPLICA_STOPPED;
    }
    raft_id leader = leadership_leader(replica);
    return leader != 0 && leader != replica->driver.raft.id ? REPLICA_NOT_LEADER
                                                            : REPLICA_NO_LEADER;
}
