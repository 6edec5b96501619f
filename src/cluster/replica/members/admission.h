/* Which peers may connect to this node, and which cluster it belongs to. Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_ADMISSION_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_ADMISSION_H

#include "cluster/peer/preamble.h"
#include "state/machine/state.h"

#include <raft.h>
#include <stdbool.h>

#define ADMISSION_REASON_BYTES 1024

struct driver;
struct identity;
struct replica;
struct replica_options;

/* The newest row of a member in log entries that are not applied yet. The search remembers its
 * place, so that it looks at each entry once. */
struct admission_row {
    raft_id id;
    raft_index upto;
    uint64_t serial;      /* Of the entry `upto` */
    raft_index index;     /* The last entry that sets the member's row; 0: none */
    uint64_t incarnation; /* The incarnation in that row */
};

/* Only admission.c writes it. */
struct admission {
    struct admission_row rows[STATE_MEMBERS_MAX];
    unsigned n_rows; /* Number of rows ever used: a new one replaces the oldest */
    uint64_t refusal_logged_ms;
};

/* Why a peer with this preamble may not connect; NULL: it may. */
const char *admission_refusal(const struct identity *own, const struct driver *driver,
                              const struct preamble *preamble);
/* Whether the preamble shows that this node's log is an old copy. If so, ret_reason says that, and what to do. */
bool admission_finds_old_copy(const struct replica_options *options, const struct identity *own,
                              const struct driver *driver, const struct preamble *preamble,
                              char ret_reason[ADMISSION_REASON_BYTES]);
/* Whether a peer with this preamble may connect. `context` is a struct replica. */
bool admission_admit(void *context, const struct preamble *preamble);
/* Fills in what this node says of itself and of that peer when it connects. `context` is a struct
 * replica. */
void admission_introduce(void *context, raft_id destination, struct preamble *preamble);
/* To be called when the member table has changed. Stores the id of the cluster durably if it is a
 * new one. */
void admission_cluster_applied(struct replica *replica);

#endif
