/* Refuses a leader whose log contradicts the entries that this node has applied.
 *
 * Raft rules that out, unless disks were put back to an earlier time. The core would not notice it after a restart,
 * because its commit index then lies below the state.
 *
 * Either side may be the odd one. So the node first only ignores that leader, and does not vote for it again. Its
 * log stays as it is. A leader that most voters ignore steps down. One that commits an entry of its own term has a
 * majority for its log, and this node is outvoted. Raft loop. */
#ifndef TIERKV_CLUSTER_RAFT_DRIVER_DISSENT_H
#define TIERKV_CLUSTER_RAFT_DRIVER_DISSENT_H

#include <raft.h>
#include <stdbool.h>

struct driver;

/* Only dissent.c writes it. Zeros: the driver has no state to defend. */
struct driver_dissent {
    bool is_open;
    /* The state stores no term. These follow from the log at the start. */
    raft_term term_max;     /* Of the state's entries */
    raft_index exact_index; /* Up to here the log has the entries that the state has */

    struct {
        raft_term term;
        raft_index own_index; /* The first entry of that term that it has named */
        raft_index commit_index;
    } heard; /* The newest leader */

    /* The last leader that was refused, and the entry in question. Zeros: none. The owner may read them. */
    raft_id leader;
    raft_term term;
    raft_index index;
    bool is_outvoted; /* For good. The owner must stop the node */
};

/* After driver_start, before any message. `state_may_be_later`: the state was copied from a node that did not tell
 * its term, so it may have entries of terms that this node has never heard of. */
void driver_dissent_open(struct driver *driver, bool state_may_be_later);
/* Whether the core must not see this message. */
bool driver_dissents(struct driver *driver, const struct raft_message *message);
/* Whether this node refuses the newest leader that it knows of. */
bool driver_refuses_leader(const struct driver *driver);

#endif
