/* etcdserverpb.Maintenance over gRPC: see rpc_private.h. */
#include "api/etcd/cluster.h"
#include "api/etcd/rpc_private.h"

static void status_message(struct grpc_call *call, const void *bytes, size_t n)
{
    struct cluster_state state;
    struct text *text = grpc_message_begin(call);

    (void)bytes;
    (void)n;
    cluster_state(call->loop, &state);
    proto_write_header(text, &state.header);
    proto_put_string(text, 2, ETCD_VERSION);
    proto_put_number(text, 3, state.db_bytes);
    proto_put_number(text, 4, state.replica.leader_id);
    proto_put_number(text, 5, state.replica.commit_index);
    proto_put_number(text, 6, state.replica.term);
    proto_put_number(text, 7, state.replica.applied_index);
    if (state.replica.leader_id == 0) {
        proto_put_string(text, 8, etcd_error_text(ETCD_NO_LEADER));
    }
    proto_put_number(text, 9, state.db_bytes_in_use);
    proto_put_number(text, 10, cluster_is_learner(&state));
    grpc_message_end(call);
    grpc_end(call, 0, NULL);
}

/* The first of the numbers that a request has. False: the call has ended. */
static bool number_read(struct grpc_call *call, const void *bytes, size_t n, size_t n_numbers,
                        int64_t *ret_number)
{
    int64_t numbers[3];
    struct proto_reader reader = {0};

    proto_read_numbers(&reader, (struct kv_bytes){bytes, n}, numbers, n_numbers);
    *ret_number = numbers[0];
    if (reader.code != 0) {
        grpc_end(call, reader.code, reader.fault);
    }
    return reader.code == 0;
}

static void hash_answer(struct grpc_call *call, int64_t revision, int64_t compacted)
{
    struct cluster_state state;

    cluster_state(call->loop, &state);
    const char *refusal = cluster_hash_refusal(&state, revision);
    if (refusal == NULL) {
        struct text *text = grpc_message_begin(call);
        proto_write_header(text, &state.header);
        proto_put_number(text, 2, state.hash);
        proto_put_number(text, 3, (uint64_t)compacted);
        grpc_message_end(call);
    }
    grpc_end(call, refusal == NULL ? GRPC_OK : GRPC_OUT_OF_RANGE, refusal);
}

static void hash_message(struct grpc_call *call, const void *bytes, size_t n)
{
    (void)bytes;
    (void)n;
    hash_answer(call, 0, 0);
}

static void hash_kv_message(struct grpc_call *call, const void *bytes, size_t n)
{
    int64_t revision;

    if (number_read(call, bytes, n, 1, &revision)) {
        hash_answer(call, revision, cluster_compacted());
    }
}

/* A node that refuses writes for want of disk space has etcd's alarm. It ends when there is space again. */
static void alarm_message(struct grpc_call *call, const void *bytes, size_t n)
{
    enum { ACTIVATE = 1 };
    struct cluster_state state;
    int64_t action;

    if (!number_read(call, bytes, n, 3, &action)) {
        return;
    }
    if (action == ACTIVATE) {
        grpc_end(call, GRPC_UNIMPLEMENTED, CLUSTER_ALARM_REFUSAL);
        return;
    }
    struct text *text = grpc_message_begin(call);
    cluster_state(call->loop, &state);
    proto_write_header(text, &state.header);
    if (state.replica.no_space) {
        size_t alarm = proto_begin(text, 2);
        proto_put_number(text, 1, state.header.member_id);
        proto_put_number(text, 2, 1);
        proto_end(text, alarm);
    }
    grpc_message_end(call);
    grpc_end(call, 0, NULL);
}

/* There is nothing to do. */
static void defragment_message(struct grpc_call *call, const void *bytes, size_t n)
{
    (void)bytes;
    (void)n;
    grpc_message_begin(call);
    grpc_message_end(call);
    grpc_end(call, 0, NULL);
}

static void move_leader_begin(struct kv_call *call, struct proto_reader *reader,
                              struct kv_bytes message)
{
    int64_t id;

    proto_read_numbers(reader, message, &id, 1);
    cluster_change(call, REPLICA_TRANSFER, id);
}

const struct rpc_method rpc_maintenance_methods[] = {
    RPC_ANSWER("/etcdserverpb.Maintenance/Status", status_message),
    RPC_ANSWER("/etcdserverpb.Maintenance/Alarm", alarm_message),
    RPC_ANSWER("/etcdserverpb.Maintenance/Defragment", defragment_message),
    RPC_ANSWER("/etcdserverpb.Maintenance/Hash", hash_message),
    RPC_ANSWER("/etcdserverpb.Maintenance/HashKV", hash_kv_message),
    RPC_CALL("/etcdserverpb.Maintenance/MoveLeader", move_leader_begin, NULL),
    RPC_FIXED("/etcdserverpb.Maintenance/Snapshot", 12,
              "there are no snapshots in etcd's format: use tierkv backup, or GET /backup"),
    RPC_FIXED("/etcdserverpb.Maintenance/Downgrade", 12, "there are no downgrades"),
};
const size_t rpc_maintenance_n =
    sizeof(rpc_maintenance_methods) / sizeof(rpc_maintenance_methods[0]);
