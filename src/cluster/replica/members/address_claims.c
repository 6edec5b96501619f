/* Decides whether a joining node may have the network addresses that it claims, and takes them from
 * their former owner. address_claims.h has the rules. */
#include "cluster/replica/members/address_claims.h"

#include "cluster/replica/members/change.h"
#include "cluster/replica/replica_private.h"

#include "runtime/log.h"

#include <stdio.h>
#include <string.h>

/* How long a member counts as moving after it has asked for a new client address. A node that is
 * refused asks again well within this time. */
#define MOVER_MS 30000

/* The new addresses that a joining node asks for. An address is NULL if the node has it already. */
struct claim {
    raft_id id;
    const char *http_address, *raft_address;
};

static bool is_same(const char *claimed, const char *address)
{
    return claimed != NULL && strcmp(claimed, address) == 0;
}

/* ---- Members that have left their client address ---- */

/* Records whether the member `id` is moving away from its client address.
 *
 * If members swap client addresses, they all keep answering, and no Raft message shows that they
 * have moved. But a member's request for a new address shows that its old one is free, even if that
 * request is refused.
 */
static void mover_note(struct replica *replica, raft_id id, bool moves)
{
    struct address_claims_mover *movers = replica->claims->movers, *place = movers;
    for (size_t i = 1; i < STATE_MEMBERS_MAX && place->id != id; i++) {
        if (movers[i].id == id || movers[i].until_ms < place->until_ms) {
            place = &movers[i];
        }
    }
    if (moves || place->id == id) {
        *place = (struct address_claims_mover){id, moves ? replica_now_ms(replica) + MOVER_MS : 0};
    }
}

static bool is_mover(const struct replica *replica, raft_id id)
{
    for (size_t i = 0; i < STATE_MEMBERS_MAX; i++) {
        if (replica->claims->movers[i].id == id) {
            return replica_now_ms(replica) < replica->claims->movers[i].until_ms;
        }
    }
    return false;
}

/* ---- Checking whether another node still uses a claimed address ---- */

/* Whether the peer has recently answered this leader, or the leader is too new to tell. Only an
 * answer shows that messages reach the member at the address that it names. */
static bool may_be_reachable(const struct replica *replica, const struct driver_peer *peer)
{
    return driver_newly_elected(&replica->driver) ||
           (peer->followed_ms != 0 &&
            replica_now_ms(replica) - peer->followed_ms < replica->options.election_timeout_ms);
}

/* Whether the member `row` is alive and still uses one of the claimed addresses. */
static bool member_uses(struct replica *replica, const struct command_member *row,
                        const struct claim *claim)
{
    if (row->raft_id == replica->identity.raft_id) {
        return is_same(claim->http_address, replica->options.http_address) ||
               is_same(claim->raft_address, replica->options.raft_address);
    }
    const struct raft_server *server = driver_server_find(&replica->driver, row->raft_id);
    if (server == NULL) {
        return false;
    }
    const struct driver_peer *peer = driver_peer(&replica->driver, row->raft_id);
    if (peer == NULL || !may_be_reachable(replica, peer)) {
        return false;
    }
    return (is_same(claim->http_address, row->http_address) && !is_mover(replica, row->raft_id)) ||
           is_same(claim->raft_address,
                   peer->moved_to[0] != '\0' ? peer->moved_to : server->address);
}

/* Whether `other` is an earlier join of another node with one of the claimed addresses. The earlier
 * join keeps the address, because otherwise the two would take it from each other for ever. */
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

/* Returns the name of another node that uses one of the claimed addresses, or NULL. The member
 * `replaced` is ignored. */
static const char *find_address_user(struct replica *replica, const struct change *change,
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
        const struct change *other = &replica->changes->slots[i];
        if (earlier_join_uses(other, change, claim) &&
            identity_raft_id(other->operation->change->join.name) != replaced) {
            return other->operation->change->join.name;
        }
    }
    return NULL;
}

/* Returns the index of the member's slot in claims->returners, the list of members that have asked
 * to join again without their data. If it has none, returns a free slot or the oldest one. */
static size_t returner_find(const struct address_claims *claims, raft_id id)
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

uint64_t address_claims_return_age_ms(const struct replica *replica, raft_id id)
{
    const struct address_claims_returner *returner =
        &replica->claims->returners[returner_find(replica->claims, id)];
    return returner->id == id ? replica_now_ms(replica) - returner->asked_ms : UINT64_MAX;
}

int address_claims_judge(struct replica *replica, struct change *change, raft_id replaced)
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
        replica->claims->returners[returner_find(replica->claims, id)] =
            (struct address_claims_returner){id, replica_now_ms(replica)};
    }
    const struct claim claim = {.id = id,
                                .http_address = has_http ? NULL : join->http_address,
                                .raft_address = has_raft ? NULL : join->raft_address};
    const char *user = find_address_user(replica, change, &claim, replaced);
    if (user == NULL) {
        return 0;
    }
    /* Wait one election timeout before refusing. A member that has just stopped seems to use its
     * addresses for that long. */
    if (replica_now_ms(replica) - change->began_ms <= replica->options.election_timeout_ms) {
        return CHANGE_WAITS;
    }
    change_explain(change, "one of the addresses belongs to the member %s", user);
    return REPLICA_CONFLICT;
}

/* ---- Freeing an address in Raft's configuration ---- */

const struct raft_server *address_claims_holder(const struct replica *replica,
                                                const char *raft_address)
{
    const struct raft_configuration *configuration = &replica->driver.raft.configuration;
    for (unsigned i = 0; i < configuration->n; i++) {
        if (strcmp(configuration->servers[i].address, raft_address) == 0) {
            return &configuration->servers[i];
        }
    }
    return NULL;
}

bool address_claims_is_placeholder(const char *raft_address)
{
    const char *port = strrchr(raft_address, ':');
    return port != NULL && strcmp(port, ":0") == 0;
}

int address_claims_vacate(struct replica *replica, const struct raft_server *server)
{
    char placeholder[32];
    unsigned n = 0;
    do {
        snprintf(placeholder, sizeof(placeholder), "127.0.0.%u:0", ++n);
    } while (address_claims_holder(replica, placeholder) != NULL);
    log_info("a member's peer address passes to another node",
             LOG_TEXT("name", replica_member_name(replica, server->id)),
             LOG_TEXT("address", server->address));
    /* The configuration will list the member at a placeholder address, where nobody listens. The
     * commit of this change may need that member, so set moved_from to the placeholder: the driver
     * redirects messages for moved_from to moved_to, the member's real new address. */
    if (server->id != replica->identity.raft_id) {
        struct driver_peer *peer = driver_peer(&replica->driver, server->id);
        if (peer != NULL) {
            snprintf(peer->moved_from, sizeof(peer->moved_from), "%s", placeholder);
        }
    }
    return driver_server_readdress(&replica->driver, server->id, placeholder);
}
