/* Lets this node continue as a new cluster of one after the majority is lost permanently. The
 * operator requests this with the setting force_new_cluster. */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_RECOVERY_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_RECOVERY_H

#include <stddef.h>
#include <stdint.h>

struct replica;

/* Progress of a recovery in this run. Only recovery.c writes this struct. */
struct recovery {
    bool due; /* This node is to form a new cluster, and has not proposed that yet */
};

/* These two functions decide at the start whether this node forms a new cluster, from
 * force_new_cluster and the identity file. Call recovery_open() before the driver loads the log,
 * and recovery_resume() afterwards. Both return 0, or -1 with the reason in error_text. */
int recovery_open(struct replica *replica, char *error_text, size_t error_text_size);
int recovery_resume(struct replica *replica, char *error_text, size_t error_text_size);
/* Proposes the reset to a new cluster with this id. Call it on the leader's Raft loop, if
 * recovery.due is set. */
void recovery_propose(struct replica *replica, uint64_t cluster_id);
/* Whether a recovery has begun, but the state still belongs to the old cluster. Clients of that
 * cluster may have seen later revisions than this state has. */
bool recovery_is_under_way(const struct replica *replica);

#endif
