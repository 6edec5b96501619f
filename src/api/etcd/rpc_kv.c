/* etcdserverpb.KV over gRPC: see rpc_private.h. */
#include "api/etcd/rpc_private.h"

static void range_begin(struct call *call, struct proto_reader *reader, struct etcd_bytes message)
{
    struct etcd_range *request = rpc_room(reader, sizeof(*request));

    if (request != NULL) {
        proto_read_range(reader, message, request);
        etcd_call_range(call, request);
    }
}

static void range_write(struct text *text, const struct call *call)
{
    proto_write_range_end(text, &call->answers[0]);
}

/* A put or a delete is a transaction with one operation. */
struct one_op {
    struct etcd_txn txn;
    struct etcd_op op;
};

static struct etcd_op *one_op(struct call *call, struct proto_reader *reader)
{
    struct one_op *one = rpc_room(reader, sizeof(*one));

    if (one == NULL) {
        return NULL;
    }
    one->txn.success = (struct etcd_ops){.ops = &one->op, .n = 1};
    etcd_call_txn(call, &one->txn);
    return &one->op;
}

static void put_begin(struct call *call, struct proto_reader *reader, struct etcd_bytes message)
{
    struct etcd_op *op = one_op(call, reader);

    if (op != NULL) {
        op->type = ETCD_PUT;
        proto_read_put(reader, message, &op->put);
    }
}

static void delete_range_begin(struct call *call, struct proto_reader *reader,
                               struct etcd_bytes message)
{
    struct etcd_op *op = one_op(call, reader);

    if (op != NULL) {
        op->type = ETCD_DELETE_RANGE;
        proto_read_delete_range(reader, message, &op->delete_range);
    }
}

static void op_write(struct text *text, const struct call *call)
{
    proto_write_op(text, &call->answers[0]);
}

static void txn_request_begin(struct call *call, struct proto_reader *reader,
                              struct etcd_bytes message)
{
    struct etcd_txn *request = rpc_room(reader, sizeof(*request));

    if (request != NULL) {
        proto_read_txn(reader, message, request);
        etcd_call_txn(call, request);
    }
}

static void txn_write(struct text *text, const struct call *call)
{
    proto_write_txn(text, call->succeeded, call->answers, call->n_answers);
}

static void compact_begin(struct call *call, struct proto_reader *reader, struct etcd_bytes message)
{
    int64_t numbers[2]; /* The revision, and `physical` */

    proto_read_numbers(reader, message, numbers, 2);
    etcd_call_compact(call, numbers[0]);
}

const struct rpc_method rpc_kv_methods[] = {
    RPC_CALL("/etcdserverpb.KV/Range", range_begin, range_write, true),
    RPC_CALL("/etcdserverpb.KV/Put", put_begin, op_write, false),
    RPC_CALL("/etcdserverpb.KV/Txn", txn_request_begin, txn_write, false),
    RPC_CALL("/etcdserverpb.KV/DeleteRange", delete_range_begin, op_write, false),
    RPC_CALL("/etcdserverpb.KV/Compact", compact_begin, NULL, false),
};
const size_t rpc_kv_n = sizeof(rpc_kv_methods) / sizeof(rpc_kv_methods[0]);
