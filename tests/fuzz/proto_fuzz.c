/* Any bytes from a client of etcd's protocol buffers either are refused or read as a transaction, or as
 * a request of the Auth service. What is written from it reads as the same again. */
#include "api/etcd/proto_read.h"

#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void range_write(struct text *text, const struct kv_range *range)
{
    proto_put_bytes(text, 1, range->key);
    proto_put_bytes(text, 2, range->range_end);
    proto_put_number(text, 3, (uint64_t)range->limit);
    proto_put_number(text, 4, (uint64_t)range->revision);
    proto_put_number(text, 5, range->sort_order);
    proto_put_number(text, 6, range->sort_target);
    proto_put_number(text, 7, range->serializable);
    proto_put_number(text, 8, range->keys_only);
    proto_put_number(text, 9, range->count_only);
    proto_put_number(text, 10, (uint64_t)range->min_mod_revision);
    proto_put_number(text, 11, (uint64_t)range->max_mod_revision);
    proto_put_number(text, 12, (uint64_t)range->min_create_revision);
    proto_put_number(text, 13, (uint64_t)range->max_create_revision);
}

static void put_write(struct text *text, const struct kv_put *put)
{
    proto_put_bytes(text, 1, put->key);
    proto_put_bytes(text, 2, put->value);
    proto_put_number(text, 3, (uint64_t)put->lease);
    proto_put_number(text, 4, put->prev_kv);
    proto_put_number(text, 5, put->ignore_value);
    proto_put_number(text, 6, put->ignore_lease);
}

static void delete_range_write(struct text *text, const struct kv_delete *delete_range)
{
    proto_put_bytes(text, 1, delete_range->key);
    proto_put_bytes(text, 2, delete_range->range_end);
    proto_put_number(text, 3, delete_range->prev_kv);
}

static void txn_write(struct text *text, const struct kv_branch *txn);

static void ops_write(struct text *text, unsigned field, const struct kv_ops *ops)
{
    for (size_t i = 0; i < ops->n; i++) {
        const struct kv_op *op = &ops->ops[i];
        size_t outer = proto_begin(text, field);
        size_t inner = proto_begin(text, (unsigned)op->type + 1);
        if (op->type == KV_RANGE) {
            range_write(text, &op->range);
        } else if (op->type == KV_PUT) {
            put_write(text, &op->put);
        } else if (op->type == KV_BRANCH) {
            txn_write(text, &op->txn);
        } else {
            delete_range_write(text, &op->delete_range);
        }
        proto_end(text, inner);
        proto_end(text, outer);
    }
}

static void txn_write(struct text *text, const struct kv_branch *txn)
{
    for (size_t i = 0; i < txn->n_compares; i++) {
        const struct kv_compare *compare = &txn->compares[i];
        size_t begin = proto_begin(text, 1);
        proto_put_number(text, 1, compare->result);
        proto_put_number(text, 2, compare->target);
        proto_put_bytes(text, 3, compare->key);
        proto_put_number(text, 4 + (unsigned)compare->target, (uint64_t)compare->number);
        proto_put_bytes(text, 7, compare->value);
        proto_put_bytes(text, 64, compare->range_end);
        proto_end(text, begin);
    }
    ops_write(text, 2, &txn->success);
    ops_write(text, 3, &txn->failure);
}

static void auth_write(struct text *text, const struct etcd_auth *auth)
{
    const struct etcd_permission *permission = &auth->permission;

    assert(permission->type <= ETCD_READ_WRITE);
    proto_put_bytes(text, 1, auth->name);
    proto_put_bytes(text, 2, auth->password);
    proto_put_bytes(text, 2, auth->role);
    if (auth->no_password) {
        const size_t begin = proto_begin(text, 3);
        proto_put_number(text, 1, 1);
        proto_end(text, begin);
    }
    const size_t begin = auth->has_permission ? proto_begin(text, 2) : 0;
    proto_put_number(text, 1, permission->type);
    proto_put_bytes(text, 2, permission->key);
    proto_put_bytes(text, 3, permission->range_end);
    if (auth->has_permission) {
        proto_end(text, begin);
    }
}

/* AUTH_VERBS_N stands for a transaction. False: the bytes are refused. */
static bool read_and_write(enum etcd_auth_verb verb, struct kv_bytes message, struct text *ret_text)
{
    struct arena arena = {0};
    struct proto_reader reader = {.arena = &arena};
    struct kv_branch txn = {0};
    struct etcd_auth auth = {0};

    if (verb == AUTH_VERBS_N) {
        proto_read(&reader, &etcd_txn_request, message, &txn);
    } else {
        proto_read(&reader, &etcd_auth_requests[verb], message, &auth);
    }
    if (reader.code == 0) {
        txn_write(ret_text, &txn);
        auth_write(ret_text, &auth);
        assert(!ret_text->failed);
    }
    arena_clear(&arena);
    return reader.code == 0;
}

static void message_try(enum etcd_auth_verb verb, struct kv_bytes message)
{
    struct text first = {0}, second = {0};

    if (read_and_write(verb, message, &first)) {
        bool again = read_and_write(verb, (struct kv_bytes){first.bytes, first.n}, &second);
        assert(again && first.n == second.n &&
               (first.n == 0 || memcmp(first.bytes, second.bytes, first.n) == 0));
    }
    free(first.bytes);
    free(second.bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    for (unsigned verb = 0; verb <= AUTH_VERBS_N; verb++) {
        message_try((enum etcd_auth_verb)verb, (struct kv_bytes){(const char *)data, size});
    }
    return 0;
}
