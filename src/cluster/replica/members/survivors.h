/* Looks for another member that still runs, before this node forms a new cluster alone.
 *
 * Members may have swapped addresses, and unrelated programs may have taken them. So the search
 * probes every address that a member had, and judges by who is there:
 *
 *   address  who is there                                       counts as a member
 *   client   a node of this cluster, or with a member's data    yes
 *   client   a node with a member's name that reveals no more   yes
 *   client   another node                                       no, nor at its peer address
 *   peer     no node                                            no
 *   peer     a node that refuses connections to every member    no
 *   peer     a node that accepts a connection to some member    yes
 *   peer     a server that is silent, or requires TLS           yes: nothing shows who it is
 *
 * Several members may be starting with force_new_cluster at once. Each listens for peers before it
 * searches, so at most one of them finds nobody. The search runs on the thread that starts the
 * replica, and blocks for seconds.
 */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_SURVIVORS_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_SURVIVORS_H

#include <stddef.h>

struct replica;

/* Returns true if another member may still run, and then describes in ret_text where it was found.
 * replica->backend must be open. */
bool survivors_find(const struct replica *replica, char *ret_text, size_t size);

#endif
