/* etcdserverpb.Cluster over gRPC: see rpc_private.h. Members join by themselves, with their settings. */
#include "api/etcd/cluster.h"
#include "api/etcd/rpc_private.h"

#include <stdio.h>

static void url_write(struct text *text, unsigned field, const char *scheme, const char *address)
{
    char url[sizeof("https://") + sizeof(((struct replica_member *)0)->http_address)];

    snprintf(url, sizeof(url), "%s%s", scheme, address);
    proto_put_string(text, field, url);
}

static void members_write(struct text *text, const struct kv_call *call)
{
    struct replica_status status;

    cluster_members(call, &status);
    for (size_t i = 0; i < status.n_members; i++) {
        const struct replica_member *member = &status.members[i];
        size_t begin = proto_begin(text, 2);
        proto_put_number(text, 1, member->raft_id);
        proto_put_string(text, 2, member->name);
        url_write(text, 3, cluster_scheme(call, TLS_PEERS), member->raft_address);
        if (member->etcd_address[0] != '\0') { /* Its other port does not speak gRPC */
            url_write(text, 4, cluster_scheme(call, TLS_CLIENTS), member->etcd_address);
        }
        proto_put_number(text, 5, member->role != REPLICA_MEMBER_VOTER);
        proto_end(text, begin);
    }
}

static void list_begin(struct kv_call *call, struct proto_reader *reader, struct kv_bytes message)
{
    int64_t linearizable;

    proto_read_numbers(reader, message, &linearizable, 1);
    cluster_list(call, linearizable != 0);
}

static void remove_begin(struct kv_call *call, struct proto_reader *reader, struct kv_bytes message)
{
    int64_t id;

    proto_read_numbers(reader, message, &id, 1);
    cluster_change(call, REPLICA_REMOVE, id);
}

static void promote_begin(struct kv_call *call, struct proto_reader *reader,
                          struct kv_bytes message)
{
    int64_t id;

    proto_read_numbers(reader, message, &id, 1);
    cluster_change(call, REPLICA_PROMOTE, id);
}

const struct rpc_method rpc_cluster_methods[] = {
    RPC_CALL("/etcdserverpb.Cluster/MemberList", list_begin, members_write),
    RPC_CALL("/etcdserverpb.Cluster/MemberRemove", remove_begin, members_write),
    RPC_CALL("/etcdserverpb.Cluster/MemberPromote", promote_begin, members_write),
    RPC_FIXED(
        "/etcdserverpb.Cluster/MemberAdd", 12,
        "members are not added here: start the new node with --join and the address of another"),
    RPC_FIXED("/etcdserverpb.Cluster/MemberUpdate", 12,
              "members are not updated here: start the node with its new addresses"),
};
const size_t rpc_cluster_n = sizeof(rpc_cluster_methods) / sizeof(rpc_cluster_methods[0]);
