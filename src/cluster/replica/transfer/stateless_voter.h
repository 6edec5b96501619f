/* A Raft voter without a state, for a node that is rebuilding its state (rebuild.h). The voter
 * votes, and stores the leader's entries. So the cluster can survive the loss of another member
 * during the rebuild.
 *
 * The voter applies no entries, and so never shortens its log. It accepts only as many entries as
 * the next start can load. It never leads: without the member table, it cannot tell a member from a
 * node that has taken that member's name.
 */
#ifndef TIERKV_CLUSTER_REPLICA_TRANSFER_STATELESS_VOTER_H
#define TIERKV_CLUSTER_REPLICA_TRANSFER_STATELESS_VOTER_H

#include "cluster/peer/identity.h"
#include "cluster/replica/options.h"

struct stateless_voter;

/* Opens the log and the peer port, and starts the voter's thread. Borrows both arguments. On
 * failure it logs the cause and returns NULL. */
struct stateless_voter *stateless_voter_start(const struct replica_options *options,
                                              const struct identity *identity);
/* Returns the index after which the voter's log begins. A state that includes the entries up to
 * this index, or more, can be used with this log without a gap. Any thread may call this. */
uint64_t stateless_voter_base(const struct stateless_voter *voter);
/* Stops the thread and frees the voter, which may be NULL. */
void stateless_voter_stop(struct stateless_voter *voter);

#endif
