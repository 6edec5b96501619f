/* etcdserverpb.KV over gRPC: see rpc_private.h. */
#include "api/etcd/rpc_private.h"

static void range_begin(struct kv_call *call, struct proto_reader *reader, struct kv_bytes message)
{
    struct kv_range *request = rpc_room(reader, sizeof(*request));

    if (request != NULL) {
        proto_read_range(reader, message, request);
        etcd_call_range(call, request, proto_write_listed);
    }
}

static void range_write(struct text *text, const struct kv_call *call)
{
    proto_write_range_end(text,
                          &(struct kv_result){.more = call->page.more, .count = call->page.count});
}

/* A put or a delete is a transaction with one operation. */
struct one_op {
    struct kv_branch txn;
    struct kv_op op;
};

static struct kv_op *one_op(struct kv_call *call, struct proto_reader *reader)
{
    struct one_op *one = rpc_room(reader, sizeof(*one));

    if (one == NULL) {
        return NULL;
    }
    one->txn.success = (struct kv_ops){.ops = &one->op, .n = 1};
    etcd_call_txn(call, &one->txn);
    return &one->op;
}

static void put_begin(struct kv_call *call, struct proto_reader *reader, struct kv_bytes message)
{
    struct kv_op *op = one_op(call, reader);

    if (op != NULL) {
        op->type = KV_PUT;
        proto_read_put(reader, message, &op->put);
    }
}

static void delete_range_begin(struct kv_call *call, struct proto_reader *reader,
                               struct kv_bytes message)
{
    struct kv_op *op = one_op(call, reader);

    if (op != NULL) {
        op->type = KV_DELETE;
        proto_read_delete_range(reader, message, &op->delete_range);
    }
}

static void op_write(struct text *text, const struct kv_call *call)
{
    proto_write_op(text, &call->result.answers[0]);
}

static void txn_request_begin(struct kv_call *call, struct proto_reader *reader,
                              struct kv_bytes message)
{
    struct kv_branch *request = rpc_room(reader, sizeof(*request));

    if (request != NULL) {
        proto_read_txn(reader, message, request);
        etcd_call_txn(call, request);
    }
}

static void txn_write(struct text *text, const struct kv_call *call)
{
    proto_write_txn(text, call->result.succeeded, call->result.answers, call->result.n_answers);
}

static void compact_begin(struct kv_call *call, struct proto_reader *reader,
                          struct kv_bytes message)
{
    int64_t numbers[2]; /* The revision, and `physical` */

    proto_read_numbers(reader, message, numbers, 2);
    etcd_call_compact(call, numbers[0]);
}

const struct rpc_method rpc_kv_methods[] = {
    RPC_CALL("/etcdserverpb.KV/Range", range_begin, range_write),
    RPC_CALL("/etcdserverpb.KV/Put", put_begin, op_write),
    RPC_CALL("/etcdserverpb.KV/Txn", txn_request_begin, txn_write),
    RPC_CALL("/etcdserverpb.KV/DeleteRange", delete_range_begin, op_write),
    RPC_CALL("/etcdserverpb.KV/Compact", compact_begin, NULL),
};
const size_t rpc_kv_n = sizeof(rpc_kv_methods) / sizeof(rpc_kv_methods[0]);
