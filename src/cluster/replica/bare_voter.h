/* Raft without a state, for a node that rebuilds its own (rebuild.h): it votes, and stores the leader's entries.
 * So the cluster bears the loss of another member meanwhile.
 *
 * It applies nothing, and so never shortens its log: it takes only as many entries as the next start can load. It never
 * leads, because only a state tells a member from a node that has taken its name. */
#ifndef TIERKV_CLUSTER_REPLICA_BARE_VOTER_H
#define TIERKV_CLUSTER_REPLICA_BARE_VOTER_H

#include "cluster/peer/identity.h"
#include "cluster/replica/options.h"

struct bare_voter;

/* Opens the log and the peer port, and starts a thread. Borrows both arguments. NULL: it has logged why. */
struct bare_voter *bare_voter_start(const struct replica_options *options,
                                    const struct identity *identity);
/* Its log continues every state from this index on. Any thread. */
uint64_t bare_voter_base(const struct bare_voter *voter);
/* Frees the voter, which may be NULL. */
void bare_voter_stop(struct bare_voter *voter);

#endif
