/* Hands leadership to another voter. Raft loop; see change.c.
 *
 * The driver lets the log come to rest. Then the core sends TimeoutNow to the successor (Ongaro's
 * thesis, 3.10). Meanwhile writes wait in write/batch.c. If the successor does not take over in time,
 * they go on here; otherwise their requesters are sent to the new leader. The step is done once
 * another leader is known. Unless the request names a successor, it waits for no voter whose port is closed. */
#include "cluster/replica/replica_private.h"

/* Chooses among the voters that answer: one that can take writes, if possible, and then the one
 * with the longest confirmed log. 0: there is none. */
static raft_id best_successor(const struct driver *driver, raft_id except)
{
    raft_id best = 0;
    raft_index best_match = 0;
    bool best_healthy = false;
    for (unsigned i = 0; i < driver->raft.configuration.n; i++) {
        const struct raft_server *server = &driver->raft.configuration.servers[i];
        raft_index match = 0;
        if (server->role != RAFT_VOTER || server->id == driver->raft.id || server->id == except ||
            !driver_peer_answers(driver, server->id) || driver_peer_is_closed(driver, server->id) ||
            raft_match_index(&driver->raft, server->id, &match) != 0) {
            continue;
        }
        bool healthy = driver_peer_health(driver, server->id) == DRIVER_HEALTHY;
        if (best == 0 || (healthy && !best_healthy) ||
            (healthy == best_healthy && match > best_match)) {
            best = server->id;
            best_match = match;
            best_healthy = healthy;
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

static int handover_begin(struct replica *replica, struct change *change, const char *name)
{
    struct driver *driver = &replica->driver;
    raft_id target = *name != '\0' ? identity_raft_id(name) : 0;
    if (target == driver->raft.id) {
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
    /* A voter that has failed to take over is tried again only if there is no other. */
    if (target == 0) {
        target = best_successor(driver, change->handover_to);
    }
    if (target == 0) {
        target = best_successor(driver, 0);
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
    return rv == RAFT_NOMEM ? REPLICA_NO_MEMORY : CHANGE_WAITS;
}

raft_id handover_to_healthy(struct replica *replica)
{
    struct driver *driver = &replica->driver;
    raft_id target = best_successor(driver, 0);
    if (target == 0 || driver_peer_health(driver, target) != DRIVER_HEALTHY ||
        driver_transfer(driver, target) != 0) {
        return 0;
    }
    return target;
}

int handover_step(struct replica *replica, struct change *change, const char *name)
{
    const struct driver *driver = &replica->driver;
    /* change.c ends the changes that only a leader can make. */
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
