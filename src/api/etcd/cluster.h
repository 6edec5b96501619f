/* What etcd's clients ask and change about the cluster, whatever protocol they speak. Runs on the loop's
 * thread. */
#ifndef TIERKV_API_ETCD_CLUSTER_H
#define TIERKV_API_ETCD_CLUSTER_H

#include "api/etcd/call.h"
#include "security/tls/tls.h"

/* Clients choose the paths and forms of their requests by the version: three plain numbers. Kubernetes asks
 * watches for their progress only from 3.5.13 on. */
#define ETCD_VERSION         "3.5.13"
#define ETCD_CLUSTER_VERSION "3.5.0"

struct cluster_state {
    struct etcd_header header;
    uint64_t db_bytes, db_bytes_in_use;
    uint32_t hash; /* Equal on members that have applied the same */
    struct replica_status replica;
};

void cluster_state(struct loop *loop, struct cluster_state *ret_state);
/* The members, for the answer to one of the calls below. */
void cluster_members(const struct kv_call *call, struct replica_status *ret_status);
/* What their URLs begin with: "https://" if this node requires TLS, else "http://". */
const char *cluster_scheme(const struct kv_call *call, enum tls_side side);
bool cluster_is_learner(const struct cluster_state *state);
/* Why there is no hash of that revision, for the code 11; NULL: there is one. 0 is the present. */
const char *cluster_hash_refusal(const struct cluster_state *state, int64_t revision);
/* The revision of the last compaction; -1: there was none. */
int64_t cluster_compacted(void);

/* Alarms follow the disk's free space. For the code 12. */
#define CLUSTER_ALARM_REFUSAL "alarms cannot be raised by a client"

/* These begin a call that has a runner. */
void cluster_list(struct kv_call *call, bool linearizable);
/* REPLICA_REMOVE, REPLICA_PROMOTE or REPLICA_TRANSFER to the member with that id. Only the leader does it. */
void cluster_change(struct kv_call *call, enum replica_operation_type type, int64_t id);

#endif
