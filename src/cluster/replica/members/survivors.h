/* Looks for another member that still runs, before this node forms a new cluster alone.
 *
 * Members may have swapped addresses, and strangers may have got them. So it visits every address that a
 * member had, and judges by who is there:
 *
 *   address   who is there                                      counts as a member
 *   client    a node of this cluster, or with a member's data   yes
 *   client    a node with a member's name that tells no more    yes
 *   client    another node                                      no, nor at the peer address that it names
 *   peer      no node                                           no
 *   peer      a node that refuses a call for each member        no
 *   peer      a node that admits such a call                    yes
 *   peer      one that is silent, or requires TLS               yes: nothing shows who it is
 *
 * Several members may be starting with force_new_cluster at once. Each listens for peers before it looks, so
 * that at most one finds nobody. For the thread that starts the replica; blocks for seconds. */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_SURVIVORS_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_SURVIVORS_H

#include <stdbool.h>
#include <stddef.h>

struct replica;

/* Whether there is one. ret_text then says where. The backend must be open. */
bool survivors_find(const struct replica *replica, char *ret_text, size_t size);

#endif
