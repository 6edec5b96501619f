/* Redirects Raft's messages to members that were found at an address other than the configured one.
 *
 * If all members get new addresses at once, nobody can be elected to change the configuration. So
 * messages go to the addresses where members were found, until the configuration changes or a
 * member names another address itself (moved_to in driver.h).
 */
#include "cluster/replica/members/moved_members.h"

#include "cluster/replica/replica_private.h"

#include <stdio.h>
#include <string.h>

void moved_open(struct moved *moved)
{
    pthread_mutex_init(&moved->mutex, NULL);
}

void moved_close(struct moved *moved)
{
    pthread_mutex_destroy(&moved->mutex);
}

void replica_member_met(struct replica *replica, const char *name, const char *raft_address)
{
    struct moved_member *member = NULL;
    if (strlen(raft_address) >= sizeof(member->address)) {
        return;
    }
    struct moved *moved = replica->moved;
    const uint64_t raft_id = identity_raft_id(name);
    pthread_mutex_lock(&moved->mutex);
    for (size_t i = 0; i < STATE_MEMBERS_MAX && member == NULL; i++) {
        if (moved->members[i].id == 0 || moved->members[i].id == raft_id) {
            member = &moved->members[i];
        }
    }
    if (member != NULL) {
        member->id = raft_id;
        snprintf(member->address, sizeof(member->address), "%s", raft_address);
    }
    pthread_mutex_unlock(&moved->mutex);
    atomic_store(&moved->any, true);
    replica_loop_wake(replica);
}

void moved_take(struct replica *replica)
{
    struct moved *moved = replica->moved;
    if (!atomic_load_explicit(&moved->any, memory_order_relaxed) ||
        !atomic_exchange(&moved->any, false)) {
        return;
    }
    pthread_mutex_lock(&moved->mutex);
    for (size_t i = 0; i < STATE_MEMBERS_MAX; i++) {
        const struct moved_member *member = &moved->members[i];
        const struct raft_server *server =
            member->id != 0 ? driver_server_find(&replica->driver, member->id) : NULL;
        struct driver_peer *peer = NULL;
        if (server != NULL && member->id != replica->identity.raft_id) {
            peer = driver_peer(&replica->driver, member->id);
        }
        if (peer != NULL && strlen(server->address) < sizeof(peer->moved_from)) {
            snprintf(peer->moved_from, sizeof(peer->moved_from), "%s", server->address);
            snprintf(peer->moved_to, sizeof(peer->moved_to), "%s", member->address);
        }
        moved->members[i].id = 0;
    }
    pthread_mutex_unlock(&moved->mutex);
}
