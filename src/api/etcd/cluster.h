/* The node's status, the list of members, and membership changes, for etcd's API over both gRPC and
 * JSON. Runs on the event loop's thread.
 *
 * A call (struct kv_call) is one operation of the key-value core. A runner executes a call for a
 * request, and then invokes a callback.
 */
#ifndef TIERKV_API_ETCD_CLUSTER_H
#define TIERKV_API_ETCD_CLUSTER_H

#include "api/etcd/call.h"

/* The statuses of grpc.health.v1. */
enum cluster_health {
    ETCD_HEALTH_SERVING = 1,
    ETCD_HEALTH_NOT_SERVING,
    ETCD_HEALTH_SERVICE_UNKNOWN
};

struct cluster_state {
    struct etcd_header header;
    const char *version;
    const char *error; /* The error that Status reports; or NULL */
    uint64_t db_bytes, db_bytes_in_use;
    uint32_t hash;          /* Hash of the data; equal on members at the same log index */
    uint64_t hash_revision; /* The revision of `hash`. cluster_state() does not set it */
    int64_t compacted;      /* The revision of the last compaction; -1: there was none */
    unsigned alarm;         /* 1 (etcd's NOSPACE) if the disk is full; else 0 */
    bool is_learner;
    uint64_t health; /* An enum cluster_health. cluster_state() does not set it */
    struct replica_status replica;
};

struct cluster_member {
    uint64_t id;
    const char *name;
    struct kv_bytes peer_url, json_url;
    struct kv_bytes rpc_url; /* Empty if the member serves no gRPC */
    bool is_learner;
    char urls[2][sizeof("https://") + sizeof(((struct replica_member *)0)->http_address)];
};

/* The list of members for a response. Do not copy this struct: it contains pointers into itself. */
struct cluster_members {
    const struct cluster_member *members;
    size_t n;
    struct cluster_member buffer[REPLICA_MEMBERS_MAX];
    struct replica_status status;
};

void cluster_state(struct loop *loop, struct cluster_state *ret_state);
/* Returns ETCD_HEALTH_SERVING if this node knows a leader, and otherwise
 * ETCD_HEALTH_NOT_SERVING. */
enum cluster_health cluster_health(struct loop *loop);
/* Lists the members for the response to a finished cluster_list() or cluster_change(). */
void cluster_members(const struct kv_call *call, struct cluster_members *ret_members);
/* Checks whether this node can answer etcd's HashKV request, which asks for a hash of the data at
 * `revision` (0 means the current revision). Returns NULL if it can. Otherwise returns the error
 * message to send with gRPC's status OUT_OF_RANGE. */
const char *cluster_hash_refusal(const struct cluster_state *state, int64_t revision);

/* Prepares a call for MemberList. Here and in cluster_change(), the call must be part of a struct
 * runner. */
void cluster_list(struct kv_call *call, bool linearizable);
/* Prepares a call that removes or promotes the member with this id, or makes it the leader. `type`
 * is REPLICA_REMOVE, REPLICA_PROMOTE or REPLICA_TRANSFER. A follower forwards the change to the
 * leader. */
void cluster_change(struct kv_call *call, enum replica_operation_type type, int64_t id);

#endif
