/* Maintains and checks this node's own "row": its record in the replicated member table. The row
 * has its name, addresses, release, and "incarnation", the id of its data directory. Runs on the
 * Raft loop, or on the thread that starts the loop. */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_OWN_MEMBER_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_OWN_MEMBER_H

#include "cluster/replica/replica.h"

#include <raft.h>

/* This node's row, and the progress of registering it. Only own_member.c writes this struct. */
struct own_member {
    struct replica_change row; /* The desired row, in the form of a join request */
    /* The term in which this leader proposed its row and the cluster's id */
    raft_term proposed_term;
    uint64_t again_ms; /* When the leader next checks whether the table has its addresses */
    /* The member table or the log has had a row that fits this node's data directory. Caches the
     * result of own_member_is_known, and is never reset. */
    bool known;
    /* own_member_check_copy() has already looked for a running copy of this node. */
    bool copy_checked;
};

/* Fills in own_member.row from the node's identity and options. */
void own_member_open(struct replica *replica);
/* Whether the configuration has no voter other than `id`. */
bool own_member_is_only_voter(const struct raft_configuration *configuration, raft_id id);
/* Restores a lost identity file, if this node is the only voter or force_new_cluster is set. The
 * incarnation comes from the node's row, and the cluster id from the state. Call it before the
 * driver loads the log, but not for a state restored from a backup. Returns 0, or -1 with the
 * reason in error_text. */
int own_member_recall(struct replica *replica, char *error_text, size_t error_text_size);
/* Checks that no other node runs with a copy of this data directory. Returns 0, or -1 with the
 * reason in error_text. The start calls it before anything is written, and again with the log open.
 */
int own_member_check_copy(struct replica *replica, char *error_text, size_t error_text_size);
/* On the leader, proposes this node's row and the cluster's id, if the state lacks them. */
void own_member_register(struct replica *replica);
/* Whether this node is a voter or an observer whose row is up to date. */
bool own_member_is_registered(const struct replica *replica);
/* Whether the state or the log has this node's row with its current incarnation. Also true for a
 * node without a cluster id. The entry that makes the node a voter comes after that row. Earlier
 * entries may refer to a former node with the same name. */
bool own_member_is_known(struct replica *replica);

#endif
