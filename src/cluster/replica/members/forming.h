/* A cluster of initial_cluster begins with one voter. It is "forming", and refuses the writes of clients, until
 * every quorum of its voters is as large as a majority of that list.
 *
 * The founder's first configuration has a mark: a spare that is no node, and whose id tells how many voters are
 * needed. The leader removes it once they are committed. So each later leader and each restart finds the mark, and
 * it never returns when the cluster shrinks. force_new_cluster replaces the configuration, and so drops it.
 *
 * Raft loop, or the thread that starts it. */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_FORMING_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_FORMING_H

#include <raft.h>
#include <stdbool.h>

struct replica;

/* Only forming.c writes it. */
struct forming {
    raft_term told_term; /* In which this leader has logged that it refuses writes */
};

/* For a first configuration, which has only the founder. `n_voters`: see replica_options.initial_voters. Adds no
 * mark if the founder is enough. Returns libraft's code. */
int forming_mark_add(struct raft_configuration *configuration, unsigned n_voters);
/* Whether this server is the mark, and so no member. Pure. */
bool forming_is_mark(raft_id id);
bool forming_is_under_way(const struct replica *replica);
/* Once in each turn of the loop, before other changes of the configuration. */
void forming_turn(struct replica *replica);

#endif
