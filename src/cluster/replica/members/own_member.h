/* This node's own row in the member table. Raft loop, or the thread that starts it. */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_OWN_MEMBER_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_OWN_MEMBER_H

#include "cluster/replica/replica.h"

#include <raft.h>

/* Only own_member.c writes it. */
struct own_member {
    struct replica_change row; /* The row, as a JOIN that sets it */
    /* The term in which this leader proposed its row and the cluster's id */
    raft_term proposed_term;
    uint64_t again_ms; /* When it looks again whether it has got its addresses */
    bool known;        /* Result of own_member_is_known; stays true */
    bool copy_checked; /* Whether own_member_check_copy has found the row, and asked its node */
};

/* Fills in the row. */
void own_member_open(struct replica *replica);
/* Whether no other server than this one has a vote. */
bool own_member_is_only_voter(const struct raft_configuration *configuration, raft_id id);
/* If the only voter has lost its identity, the new one gets the incarnation of the node's row, and the cluster's id.
 * Before the driver loads the log, and not for a restored state. 0, or -1: error_text says why. */
int own_member_recall(struct replica *replica, char *error_text, size_t error_text_size);
/* Refuses to start while another node runs with a copy of this directory. 0, or -1: error_text says
 * why. Called before anything is written, and again with the log open. */
int own_member_check_copy(struct replica *replica, char *error_text, size_t error_text_size);
/* Proposes the row, and the cluster's id, if the table lacks them. */
void own_member_register(struct replica *replica);
/* Whether this node is a voter or an observer whose row is up to date. */
bool own_member_is_registered(const struct replica *replica);
/* Whether the state or the log has this node's row with this incarnation. An entry that makes the
 * node a voter comes after that row. Earlier entries may speak of a former node with the same
 * name. */
bool own_member_is_known(struct replica *replica);

#endif
