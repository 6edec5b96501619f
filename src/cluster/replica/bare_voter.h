/* A Raft voter without a state, for a node that is rebuilding its state (rebuild.h). The voter
 * votes, and stores the leader's entries. So the cluster can survive the loss of another member
 * during the rebuild.
 *
 * The voter applies no entries, and so never shortens its log. It accepts only as many entries as
 * the next start can load. It never leads: without the member table, it cannot tell a member from a
 * node that has taken that member's name.
 */
#ifndef TIERKV_CLUSTER_REPLICA_BARE_VOTER_H
#define TIERKV_CLUSTER_REPLICA_BARE_VOTER_H

#include "cluster/peer/identity.h"
#include "cluster/replica/options.h"

struct bare_voter;

/* Opens the log and the peer port, and starts the voter's thread. Borrows both arguments. On
 * failure it logs the cause and returns NULL. */
struct bare_voter *bare_voter_start(const struct replica_options *options,
                                    const struct identity *identity);
/* Returns the index after which the voter's log begins. The log can continue any state at this
 * index or a later one. Any thread may call this. */
uint64_t bare_voter_base(const struct bare_voter *voter);
/* Stops the thread and frees the voter, which may be NULL. */
void bare_voter_stop(struct bare_voter *voter);

#endif
