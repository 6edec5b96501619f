/* What etcd's clients ask and change about the cluster, whatever protocol they speak. Runs on the loop's
 * thread. */
#ifndef TIERKV_API_ETCD_CLUSTER_H
#define TIERKV_API_ETCD_CLUSTER_H

#include "api/etcd/call.h"

/* The statuses of grpc.health.v1. */
enum cluster_health { HEALTH_SERVING = 1, HEALTH_NOT_SERVING, HEALTH_SERVICE_UNKNOWN };

struct cluster_state {
    struct etcd_header header;
    const char *version;
    const char *error; /* NULL: none */
    uint64_t db_bytes, db_bytes_in_use;
    uint32_t hash;     /* Equal on members that have applied the same */
    int64_t compacted; /* The revision of the last compaction; -1: there was none */
    unsigned alarm;    /* 1: the disk is full */
    bool is_learner;
    uint64_t health; /* Not set by cluster_state() */
    struct replica_status replica;
};

struct cluster_member {
    uint64_t id;
    const char *name;
    struct kv_bytes peer_url, json_url;
    struct kv_bytes rpc_url; /* Empty: it serves no gRPC */
    bool is_learner;
    char urls[2][sizeof("https://") + sizeof(((struct replica_member *)0)->http_address)];
};

/* It points into itself. */
struct cluster_members {
    const struct cluster_member *members;
    size_t n;
    struct cluster_member room[REPLICA_MEMBERS_MAX];
    struct replica_status status;
};

void cluster_state(struct loop *loop, struct cluster_state *ret_state);
/* A node serves while it knows a leader. */
enum cluster_health cluster_health(struct loop *loop);
/* For the answer to one of the calls below. */
void cluster_members(const struct kv_call *call, struct cluster_members *ret_members);
/* Why there is no hash of that revision, for the code 11; NULL: there is one. 0 is the present. */
const char *cluster_hash_refusal(const struct cluster_state *state, int64_t revision);

/* These begin a call that has a runner. */
void cluster_list(struct kv_call *call, bool linearizable);
/* REPLICA_REMOVE, REPLICA_PROMOTE or REPLICA_TRANSFER to the member with that id. A follower asks the leader. */
void cluster_change(struct kv_call *call, enum replica_operation_type type, int64_t id);

#endif
