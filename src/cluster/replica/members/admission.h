/* Decides which peers may connect to this node, and which cluster the node belongs to. Runs on the
 * Raft loop.
 *
 * A "preamble" is the header with which each peer connection begins. A member's "row" is its record
 * in the replicated member table, and its "incarnation" is the id of its data directory.
 */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_ADMISSION_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_ADMISSION_H

#include "cluster/peer/preamble.h"
#include "state/machine/state.h"

#include <raft.h>

#define ADMISSION_REASON_BYTES 1024

struct driver;
struct identity;
struct replica;
struct replica_options;

/* Caches the search for a member's newest row in the log entries that are not applied yet. The
 * search has reached the entry `upto`, so it looks at each entry only once. */
struct admission_row {
    raft_id id;
    raft_index upto;
    uint64_t serial;      /* Serial number of the entry `upto`, to notice if it is replaced */
    raft_index index;     /* The last entry that sets the member's row; 0: none */
    uint64_t incarnation; /* The incarnation in that row */
};

/* State of the admission checks. Only admission.c writes it. */
struct admission {
    struct admission_row rows[STATE_MEMBERS_MAX];
    /* Number of slots of `rows` ever assigned. When all are in use, the oldest is reused. */
    unsigned n_rows;
    uint64_t refusal_logged_ms;
};

/* Returns the reason why a peer with this preamble may not connect, or NULL if it may. */
const char *admission_refusal(const struct identity *own, const struct driver *driver,
                              const struct preamble *preamble);
/* Whether the preamble shows that this node's log is an old copy. If so, ret_reason gets a message
 * with advice for the operator. */
bool admission_finds_old_copy(const struct replica_options *options, const struct identity *own,
                              const struct driver *driver, const struct preamble *preamble,
                              char ret_reason[ADMISSION_REASON_BYTES]);
/* Whether a peer with this preamble may connect. `context` is a struct replica. */
bool admission_admit(void *context, const struct preamble *preamble);
/* Fills in the preamble for a connection to `destination`: this node's cluster id, and the
 * incarnation and log position that it expects of the peer. `context` is a struct replica. */
void admission_introduce(void *context, raft_id destination, struct preamble *preamble);
/* Stores the cluster id of the applied state durably in the identity file, if the id is new. Call
 * it when the member table has changed. */
void admission_cluster_applied(struct replica *replica);

#endif
