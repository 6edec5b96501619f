/* A cluster that is founded with the setting initial_cluster begins with one voter. It is
 * "forming", and refuses the writes of clients, until its quorum is as large as a majority of the
 * nodes in that setting.
 *
 * The founder's first configuration contains the "mark": a dummy server without a vote, whose id
 * encodes how many voters are needed. The leader removes the mark once these voters are committed.
 * Until then, every later leader and every restart finds it. The mark is never added again, even if
 * the cluster shrinks. force_new_cluster replaces the configuration, and so drops the mark.
 *
 * Runs on the Raft loop, or on the thread that starts the loop.
 */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_FORMING_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_FORMING_H

#include <raft.h>

struct replica;

/* Limits the warning about refused writes to one per term. Only forming.c writes this struct. */
struct forming {
    raft_term told_term; /* The last term in which this leader warned that it refuses writes */
};

/* Adds the mark to a first configuration, which has only the founder. `n_voters` is the planned
 * number of voters (replica_options.initial_voters). Adds nothing if the founder alone is enough.
 * Returns 0 or a RAFT_ code. */
int forming_mark_add(struct raft_configuration *configuration, unsigned n_voters);
/* Whether the server id belongs to the mark, and not to a real member. */
bool forming_is_mark(raft_id id);
bool forming_is_under_way(const struct replica *replica);
/* On the leader, removes the mark once enough voters have joined. Call it once in each iteration of
 * the Raft loop, before other changes of the configuration. */
void forming_turn(struct replica *replica);

#endif
