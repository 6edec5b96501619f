/* Who gets an address. A member is known by its name and incarnation, and its addresses may pass to others.
 *
 * A node gets the addresses that it claims, unless another member still uses one of them. That member uses
 * an address if it answers the leader and has not named another one. The former user stays a member:
 *
 * - Its row keeps its last addresses, until it tells new ones.
 * - Raft allows one server per address. So its server gets 127.0.0.N:0 meanwhile, where nobody listens.
 *
 * For a leader. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_CLAIMS_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_CLAIMS_H

#include "state/machine/state.h"

#include <raft.h>

struct change;
struct replica;

/* Members that have asked for another client address, and do not have it yet. Only claims.c writes it. */
struct claims {
    struct claims_mover {
        raft_id id;
        uint64_t until_ms;
    } movers[STATE_MEMBERS_MAX];
    /* Members whose name and addresses a node with another directory has asked for */
    struct claims_returner {
        raft_id id;
        uint64_t asked_ms;
    } returners[STATE_MEMBERS_MAX];
};

/* Whether the node of this join may have its addresses. The member `replaced` is no obstacle. 0, CHANGE_WAITS,
 * or REPLICA_CONFLICT with an explanation. */
int claims_judge(struct replica *replica, struct change *change, raft_id replaced);
/* Time since a node with this member's name and addresses, but without its data, asked to join. UINT64_MAX: never. */
uint64_t claims_return_age_ms(const struct replica *replica, raft_id id);
/* Begins the change of the configuration that takes the server's address from it. The driver's result. */
int claims_vacate(struct replica *replica, const struct raft_server *server);
/* The server that the configuration has at this address; NULL: none. */
const struct raft_server *claims_holder(const struct replica *replica, const char *raft_address);
/* Whether this address of a server only stands for one that it has lost. Pure. */
bool claims_is_placeholder(const char *raft_address);

#endif
