/* Refuses a leader whose log contradicts the entries that this node has applied.
 *
 * Raft rules that out, unless disks were restored to an earlier time. libraft would not notice it
 * after a restart, because its commit index is then lower than the state's index.
 *
 * Either side may be wrong. So at first the node only ignores that leader, does not vote for it
 * again, and keeps its own log. A leader that most voters ignore steps down. A leader that commits
 * an entry of its own term has a majority for its log, and this node is then "outvoted". Raft loop
 * only.
 */
#ifndef TIERKV_CLUSTER_RAFT_DRIVER_LEADER_CONFLICT_H
#define TIERKV_CLUSTER_RAFT_DRIVER_LEADER_CONFLICT_H

#include <raft.h>

struct driver;

/* What is known about contradictions between leaders' logs and the entries applied here. Only
 * leader_conflict.c changes this struct. It is all zeros if the node has no applied data to compare
 * with. */
struct driver_leader_conflict {
    bool is_open;
    /* The node's applied data does not record the terms of its entries. So the next two fields are
     * derived from the Raft log when the node starts. */
    raft_term term_max; /* No entry that was applied before the node started has a higher term. */
    /* Up to this index, the entries in the log are certainly the ones that were applied. */
    raft_index exact_index;

    struct {
        raft_term term;
        /* The lowest index in the leader's messages whose entry has the leader's own term. */
        raft_index own_index;
        raft_index commit_index;
    } heard; /* What the newest leader has sent */

    /* The last refused leader, its term, and the disputed entry; zeros if there is none. Other
     * modules may read these fields. */
    raft_id leader;
    raft_term term;
    raft_index index;
    /* The refused leader has a majority, so the driver's caller must stop the node. Never cleared.
     */
    bool is_outvoted;
};

/* Turns the check on. Call it after driver_start, before any message. `state_may_be_later` means
 * that the state was copied from a node that did not send its term. The state may then have entries
 * of terms that this node has never seen. */
void driver_leader_conflict_open(struct driver *driver, bool state_may_be_later);
/* Checks a received message. Returns true if it must be dropped before libraft sees it. */
bool driver_dissents(struct driver *driver, const struct raft_message *message);
/* Whether this node refuses the newest leader that it knows of. */
bool driver_refuses_leader(const struct driver *driver);

#endif
