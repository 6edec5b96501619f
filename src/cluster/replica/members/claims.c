/* See claims.h. */
#include "cluster/replica/members/claims.h"

#include "cluster/replica/replica_private.h"

#include "runtime/log.h"

#include <stdio.h>
#include <string.h>

/* A node that is refused asks again well within this time. */
#define MOVER_MS 30000

/* The addresses that a join gives its node anew. NULL: the node has that one already. */
struct claim {
    raft_id id;
    const char *http_address, *raft_address;
};

static bool is_same(const char *claimed, const char *address)
{
    return claimed != NULL && strcmp(claimed, address) == 0;
}

/* ---- Members that have left their client address ---- */

/* Members that swap client addresses all answer, and no message of Raft tells that they have moved. But the
 * claim of each shows it to the next, even if that claim is refused. */
static void mover_note(struct replica *replica, raft_id id, bool moves)
{
    struct claims_mover *movers = replica->claims.movers, *place = movers;
    for (size_t i = 1; i < STATE_MEMBERS_MAX && place->id != id; i++) {
        if (movers[i].id == id || movers[i].until_ms < place->until_ms) {
            place = &movers[i];
        }
    }
    if (moves || place->id == id) {
        *place = (struct claims_mover){id, moves ? replica_now_ms(replica) + MOVER_MS : 0};
    }
}

static bool is_mover(const struct replica *replica, raft_id id)
{
    for (size_t i = 0; i < STATE_MEMBERS_MAX; i++) {
        if (replica->claims.movers[i].id == id) {
            return replica_now_ms(replica) < replica->claims.movers[i].until_ms;
        }
    }
    return false;
}

/* ---- Who uses an address ---- */

/* Only an answer shows that messages reach the member at the address that it names. */
static bool may_follow(const struct replica *replica, const struct driver_peer *peer)
{
    return driver_newly_elected(&replica->driver) ||
           (peer->followed_ms != 0 &&
            replica_now_ms(replica) - peer->followed_ms < replica->options.election_timeout_ms);
}

static bool member_uses(struct replica *replica, const struct command_member *row,
                        const struct claim *claim)
{
    if (row->raft_id == replica->identity.raft_id) {
        return is_same(claim->http_address, replica->options.http_address) ||
               is_same(claim->raft_address, replica->options.raft_address);
    }
    const struct raft_server *server = driver_server_find(&replica->driver, row->raft_id);
    const struct driver_peer *peer =
        server != NULL ? driver_peer(&replica->driver, row->raft_id) : NULL;
    if (peer == NULL || !may_follow(replica, peer)) {
        return false;
    }
    return (is_same(claim->http_address, row->http_address) && !is_mover(replica, row->raft_id)) ||
           is_same(claim->raft_address,
                   peer->moved_to[0] != '\0' ? peer->moved_to : server->address);
}

/* Two joins with one address would take it from each other for ever. So the earlier one keeps it. */
static bool earlier_join_uses(const struct change *other, const struct change *change,
                              const struct claim *claim)
{
    const struct replica_operation *operation = other->operation;
    if (operation == NULL || other->turn >= change->turn ||
        (operation->type != REPLICA_JOIN && operation->type != REPLICA_REPLACE)) {
        return false;
    }
    const struct replica_join *join = &operation->change->join;
    return identity_raft_id(join->name) != claim->id &&
           (is_same(claim->http_address, join->http_address) ||
            is_same(claim->raft_address, join->raft_address));
}

/* The name of another node that uses one of the addresses; NULL: none. */
static const char *user_find(struct replica *replica, const struct change *change,
                             const struct claim *claim, raft_id replaced)
{
    size_t n;
    const struct command_member *rows = state_members(replica->state, &n);
    for (size_t i = 0; i < n; i++) {
        if (rows[i].raft_id != claim->id && rows[i].raft_id != replaced &&
            member_uses(replica, &rows[i], claim)) {
            return rows[i].name;
        }
    }
    for (size_t i = 0; i < CHANGES_MAX; i++) {
        const struct change *other = &replica->changes.slots[i];
        if (earlier_join_uses(other, change, claim) &&
            identity_raft_id(other->operation->change->join.name) != replaced) {
            return other->operation->change->join.name;
        }
    }
    return NULL;
}

/* The member's slot, or else the oldest. */
static size_t returner_find(const struct claims *claims, raft_id id)
{
    size_t oldest = 0;
    for (size_t i = 0; i < STATE_MEMBERS_MAX && claims->returners[oldest].id != 0; i++) {
        if (claims->returners[i].id == id) {
            return i;
        }
        oldest = claims->returners[i].asked_ms < claims->returners[oldest].asked_ms ? i : oldest;
    }
    return oldest;
}

uint64_t claims_return_age_ms(const struct replica *replica, raft_id id)
{
    const struct claims_returner *returner =
        &replica->claims.returners[returner_find(&replica->claims, id)];
    return returner->id == id ? replica_now_ms(replica) - returner->asked_ms : UINT64_MAX;
}

int claims_judge(struct replica *replica, struct change *change, raft_id replaced)
{
    const struct replica_join *join = &change->operation->change->join;
    const raft_id id = identity_raft_id(join->name);
    const struct command_member *row = state_member_find(replica->state, id);
    const struct raft_server *server = driver_server_find(&replica->driver, id);
    const bool has_http = row != NULL && strcmp(row->http_address, join->http_address) == 0;
    const bool has_raft = server != NULL && strcmp(server->address, join->raft_address) == 0;
    if (row != NULL && (join->incarnation == 0 || join->incarnation == row->incarnation)) {
        mover_note(replica, id, !has_http);
    } else if (has_http && has_raft && change->operation->type == REPLICA_JOIN) {
        replica->claims.returners[returner_find(&replica->claims, id)] =
            (struct claims_returner){id, replica_now_ms(replica)};
    }
    const struct claim claim = {.id = id,
                                .http_address = has_http ? NULL : join->http_address,
                                .raft_address = has_raft ? NULL : join->raft_address};
    const char *user = user_find(replica, change, &claim, replaced);
    if (user == NULL) {
        return 0;
    }
    /* A member that has just stopped counts as a user for this long. */
    if (replica_now_ms(replica) - change->began_ms <= replica->options.election_timeout_ms) {
        return CHANGE_WAITS;
    }
    change_explain(change, "one of the addresses belongs to the member %s", user);
    return REPLICA_CONFLICT;
}

/* ---- Raft's configuration ---- */

const struct raft_server *claims_holder(const struct replica *replica, const char *raft_address)
{
    const struct raft_configuration *configuration = &replica->driver.raft.configuration;
    for (unsigned i = 0; i < configuration->n; i++) {
        if (strcmp(configuration->servers[i].address, raft_address) == 0) {
            return &configuration->servers[i];
        }
    }
    return NULL;
}

bool claims_is_placeholder(const char *raft_address)
{
    const char *port = strrchr(raft_address, ':');
    return port != NULL && strcmp(port, ":0") == 0;
}

int claims_vacate(struct replica *replica, const struct raft_server *server)
{
    char placeholder[32];
    unsigned n = 0;
    do {
        snprintf(placeholder, sizeof(placeholder), "127.0.0.%u:0", ++n);
    } while (claims_holder(replica, placeholder) != NULL);
    const struct command_member *row = state_member_find(replica->state, server->id);
    log_info("a member's peer address passes to another node",
             LOG_TEXT("name", row != NULL ? row->name : "?"), LOG_TEXT("address", server->address));
    /* Messages must still go where the member was found: this change may need its vote. */
    struct driver_peer *peer =
        server->id != replica->identity.raft_id ? driver_peer(&replica->driver, server->id) : NULL;
    if (peer != NULL) {
        snprintf(peer->moved_from, sizeof(peer->moved_from), "%s", placeholder);
    }
    return driver_server_readdress(&replica->driver, server->id, placeholder);
}
