/* Goes on alone after the majority is lost for good. */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_RECOVERY_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_RECOVERY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct replica;

/* Only recovery.c writes it. */
struct recovery {
    bool due; /* This node is to form a new cluster, and has not proposed that yet */
};

/* Decide at the start whether this node forms a new cluster, from the setting and the identity.
 * recovery_open runs before the driver loads the log, recovery_resume after it. 0, or -1:
 * error_text says why. */
int recovery_open(struct replica *replica, char *error_text, size_t error_text_size);
int recovery_resume(struct replica *replica, char *error_text, size_t error_text_size);
/* Raft loop. For a leader, if a recovery is due: proposes the id of the new cluster. */
void recovery_propose(struct replica *replica, uint64_t cluster_id);
/* Whether the state is still that of the old cluster, whose clients know later revisions. */
bool recovery_is_under_way(const struct replica *replica);

#endif
