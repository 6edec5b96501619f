/* Hands leadership to another voter. change.c calls these steps on the Raft loop.
 *
 * 1. Choose a successor, unless the request names one. Voters whose port is closed are not chosen
 *    or waited for.
 * 2. The driver waits until the successor has the whole log. Meanwhile new writes wait in
 *    write/batch.c.
 * 3. libraft sends TimeoutNow to the successor (Ongaro's thesis, 3.10).
 * 4. The handover is done once another leader is known. The requesters of the waiting writes are
 *    sent there.
 *
 * Failure: if the successor does not take over in time, the writes continue on this node.
 */
#include "cluster/replica/replica_private.h"

#include "cluster/replica/health/health.h"
#include "cluster/replica/leadership.h"
#include "cluster/replica/members/change.h"
#include "cluster/replica/members/priority.h"

/* How well a voter suits as the successor. An earlier field outweighs the later ones. */
struct merit {
    bool is_healthy;
    unsigned priority; /* 0 if its log lags, since the transfer would wait for it */
    raft_index match;
};

static bool merit_exceeds(struct merit merit, struct merit other)
{
    if (merit.is_healthy != other.is_healthy) {
        return merit.is_healthy;
    }
    if (merit.priority != other.priority) {
        return merit.priority > other.priority;
    }
    return merit.match > other.match;
}

/* Chooses a successor among the voters that answer, other than `except`. Returns 0 if there is
 * none. */
static raft_id best_successor(const struct replica *replica, raft_id except)
{
    const struct driver *driver = &replica->driver;
    raft_id best = 0;
    struct merit best_merit = {0};
    for (unsigned i = 0; i < driver->raft.configuration.n; i++) {
        const struct raft_server *server = &driver->raft.configuration.servers[i];
        struct merit merit = {0};
        if (server->role != RAFT_VOTER || server->id == driver->raft.id || server->id == except ||
            !driver_peer_answers(driver, server->id) || driver_peer_is_closed(driver, server->id) ||
            raft_match_index(&driver->raft, server->id, &merit.match) != 0) {
            continue;
        }
        merit.is_healthy = driver_peer_health(driver, server->id) == DRIVER_HEALTHY;
        if (merit.match >= replica->health->commit_before) {
            merit.priority = priority_of(replica, server->id);
        }
        if (best == 0 || merit_exceeds(merit, best_merit)) {
            best = server->id;
            best_merit = merit;
        }
    }
    return best;
}

/* Whether there is another voter, and a majority of the voters may still run. */
static bool another_can_win(const struct driver *driver)
{
    unsigned n_voters = 0, n_open = 0;
    for (unsigned i = 0; i < driver->raft.configuration.n; i++) {
        const struct raft_server *server = &driver->raft.configuration.servers[i];
        n_voters += server->role == RAFT_VOTER;
        n_open += server->role == RAFT_VOTER && !driver_peer_is_closed(driver, server->id);
    }
    return n_voters > 1 && n_open > n_voters / 2;
}

static bool is_silent_voter(const struct driver *driver, raft_id id)
{
    const struct raft_server *server = driver_server_find(driver, id);
    return server != NULL && server->role == RAFT_VOTER && !driver_peer_answers(driver, id);
}

/* Checks the named successor, or chooses one if `name` is empty, and starts the transfer in the
 * driver. */
static int handover_begin(struct replica *replica, struct change *change, const char *name)
{
    struct driver *driver = &replica->driver;
    raft_id target = *name != '\0' ? identity_raft_id(name) : 0;
    if (target == driver->raft.id) {
        priority_choose(replica, target);
        return 0;
    }
    if (target != 0 && driver_peer_health(driver, target) > DRIVER_HEALTHY &&
        driver->health == DRIVER_HEALTHY) {
        change_explain(change, "%s cannot take writes: %s", name,
                       driver_peer_health(driver, target) == DRIVER_LACKS_STATE
                           ? "it rebuilds its state"
                           : "a disk is short of space, hangs or fails");
        return REPLICA_CONFLICT;
    }
    /* Writes would wait for the whole of a transfer that cannot succeed. */
    if (target != 0 && is_silent_voter(driver, target)) {
        if (driver_newly_elected(driver)) {
            return CHANGE_WAITS;
        }
        change_explain(change, "%s does not answer the leader", name);
        return change->handover_to != 0 ? REPLICA_UNKNOWN : REPLICA_CONFLICT;
    }
    /* A voter that has failed to take over is tried again only if there is no other. */
    if (target == 0) {
        target = best_successor(replica, change->handover_to);
    }
    if (target == 0) {
        target = best_successor(replica, 0);
    }
    if (target == 0 && driver_newly_elected(driver)) {
        return CHANGE_WAITS;
    }
    if (target == 0) {
        change_explain(change, "no other voter answers");
        return REPLICA_CONFLICT;
    }
    change->handover_to = target;
    int rv = driver_transfer(driver, target);
    if (rv == RAFT_BADID) {
        change_explain(change, "%s is not a voter", name);
        return REPLICA_NO_MEMBER;
    }
    if (change->operation->type == REPLICA_TRANSFER) {
        priority_choose(replica, target);
    }
    return rv == RAFT_NOMEM ? REPLICA_NO_MEMORY : CHANGE_WAITS;
}

raft_id change_handover_to_healthy(struct replica *replica)
{
    struct driver *driver = &replica->driver;
    raft_id target = best_successor(replica, 0);
    if (target == 0 || driver_peer_health(driver, target) != DRIVER_HEALTHY ||
        driver_transfer(driver, target) != 0) {
        return 0;
    }
    return target;
}

int change_handover_step(struct replica *replica, struct change *change, const char *name)
{
    const struct driver *driver = &replica->driver;
    /* The handover is done once another node is known to lead. If this node handed over in order to
     * be removed, change.c sends the requester to the new leader. */
    if (!driver_is_leader(driver) && replica_not_leader_status(replica) == REPLICA_NOT_LEADER) {
        return 0;
    }
    if (*name == '\0' && !another_can_win(driver)) {
        change_explain(change, "no other voter answers, or too few for an election");
        return change->handover_to != 0 ? REPLICA_UNKNOWN : REPLICA_CONFLICT;
    }
    if (driver_transferring(driver) || !leadership_is_established(replica)) {
        return CHANGE_WAITS;
    }
    return handover_begin(replica, change, name);
}
