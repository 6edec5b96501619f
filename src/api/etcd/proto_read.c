/* See proto_read.h. */
#include "api/etcd/proto_read.h"

#include "replica/replica.h"

#include <string.h>

#define CODE_INVALID  3
#define CODE_INTERNAL 13

void proto_fault(struct proto_reader *reader, int code, const char *fault)
{
    if (reader->code == 0) {
        reader->code = code;
        reader->fault = fault;
    }
}

static void fail(struct proto_reader *reader, enum etcd_error error)
{
    proto_fault(reader, etcd_error_code(error), etcd_error_text(error));
}

static bool type_check(struct proto_reader *reader, const struct proto_field *field, char type)
{
    const unsigned number = field->tag >> 3;

    if ((type != 'b' && field->tag == PROTO_NUMBER(number)) ||
        (type != 'n' && field->tag == PROTO_BYTES(number))) {
        return true;
    }
    proto_fault(reader, CODE_INTERNAL,
                "grpc: error unmarshalling request: proto: wrong wireType for a field");
    return false;
}

bool proto_read_field(struct proto_reader *reader, struct kv_bytes *message, const char *types,
                      struct proto_field *ret_field)
{
    if (!proto_next(message, ret_field)) {
        return false;
    }
    const size_t at = (ret_field->tag >> 3) - 1;
    return at >= strlen(types) || type_check(reader, ret_field, types[at]);
}

void proto_read_end(struct proto_reader *reader, struct kv_bytes rest)
{
    if (rest.n > 0) {
        proto_fault(reader, CODE_INTERNAL, "grpc: error unmarshalling request: unexpected EOF");
    }
}

void proto_read_numbers(struct proto_reader *reader, struct kv_bytes message, int64_t *ret_numbers,
                        size_t n)
{
    struct proto_field field;

    for (size_t i = 0; i < n; i++) {
        ret_numbers[i] = 0;
    }
    while (proto_read_field(reader, &message, &"nnn"[3 - n], &field)) {
        for (unsigned i = 0; i < n; i++) {
            if (field.tag == PROTO_NUMBER(i + 1)) {
                ret_numbers[i] = (int64_t)field.value;
            }
        }
    }
    proto_read_end(reader, message);
}

/* ---- Ranges, puts, deletes ---- */

static unsigned sort_read(struct proto_reader *reader, uint64_t value, unsigned last)
{
    if (value > last) {
        fail(reader, ETCD_INVALID_SORT);
        return 0;
    }
    return (unsigned)value;
}

void proto_read_range(struct proto_reader *reader, struct kv_bytes message,
                      struct kv_range *ret_range)
{
    struct kv_range range = {0};
    struct proto_field field;

    while (proto_read_field(reader, &message, "bbnnnnnnnnnnn", &field)) {
        switch (field.tag) {
        case PROTO_BYTES(1):
            range.key = field.bytes;
            break;
        case PROTO_BYTES(2):
            range.range_end = field.bytes;
            break;
        case PROTO_NUMBER(3):
            range.limit = (int64_t)field.value;
            break;
        case PROTO_NUMBER(4):
            range.revision = (int64_t)field.value;
            break;
        case PROTO_NUMBER(5):
            range.sort_order = sort_read(reader, field.value, KV_SORT_DESCEND);
            break;
        case PROTO_NUMBER(6):
            range.sort_target = sort_read(reader, field.value, KV_SORT_VALUE);
            break;
        case PROTO_NUMBER(7):
            range.serializable = field.value != 0;
            break;
        case PROTO_NUMBER(8):
            range.keys_only = field.value != 0;
            break;
        case PROTO_NUMBER(9):
            range.count_only = field.value != 0;
            break;
        case PROTO_NUMBER(10):
            range.min_mod_revision = (int64_t)field.value;
            break;
        case PROTO_NUMBER(11):
            range.max_mod_revision = (int64_t)field.value;
            break;
        case PROTO_NUMBER(12):
            range.min_create_revision = (int64_t)field.value;
            break;
        case PROTO_NUMBER(13):
            range.max_create_revision = (int64_t)field.value;
            break;
        default:
            break;
        }
    }
    proto_read_end(reader, message);
    *ret_range = range;
}

void proto_read_put(struct proto_reader *reader, struct kv_bytes message, struct kv_put *ret_put)
{
    struct kv_put put = {0};
    struct proto_field field;

    while (proto_read_field(reader, &message, "bbnnnn", &field)) {
        switch (field.tag) {
        case PROTO_BYTES(1):
            put.key = field.bytes;
            break;
        case PROTO_BYTES(2):
            put.value = field.bytes;
            break;
        case PROTO_NUMBER(3):
            put.lease = (int64_t)field.value;
            break;
        case PROTO_NUMBER(4):
            put.prev_kv = field.value != 0;
            break;
        case PROTO_NUMBER(5):
            put.ignore_value = field.value != 0;
            break;
        case PROTO_NUMBER(6):
            put.ignore_lease = field.value != 0;
            break;
        default:
            break;
        }
    }
    proto_read_end(reader, message);
    *ret_put = put;
}

void proto_read_delete_range(struct proto_reader *reader, struct kv_bytes message,
                             struct kv_delete *ret_delete_range)
{
    struct kv_delete delete_range = {0};
    struct proto_field field;

    while (proto_read_field(reader, &message, "bbn", &field)) {
        switch (field.tag) {
        case PROTO_BYTES(1):
            delete_range.key = field.bytes;
            break;
        case PROTO_BYTES(2):
            delete_range.range_end = field.bytes;
            break;
        case PROTO_NUMBER(3):
            delete_range.prev_kv = field.value != 0;
            break;
        default:
            break;
        }
    }
    proto_read_end(reader, message);
    *ret_delete_range = delete_range;
}

/* ---- Transactions ---- */

static unsigned enum_read(struct proto_reader *reader, uint64_t value, unsigned last)
{
    if (value > last) {
        proto_fault(reader, CODE_INVALID, "etcdserver: invalid comparison");
        return 0;
    }
    return (unsigned)value;
}

/* The value stands in one of the fields 4 to 8, in the order of the targets. Another target's counts as 0. */
static void compare_read(struct proto_reader *reader, struct kv_bytes message,
                         struct kv_compare *ret_compare)
{
    struct proto_field field, value = {0};

    while (proto_read_field(reader, &message, "nnbnnnbn", &field)) {
        switch (field.tag) {
        case PROTO_NUMBER(1):
            ret_compare->result = enum_read(reader, field.value, KV_NOT_EQUAL);
            break;
        case PROTO_NUMBER(2):
            ret_compare->target = enum_read(reader, field.value, KV_COMPARE_LEASE);
            break;
        case PROTO_BYTES(3):
            ret_compare->key = field.bytes;
            break;
        case PROTO_NUMBER(4):
        case PROTO_NUMBER(5):
        case PROTO_NUMBER(6):
        case PROTO_BYTES(7):
        case PROTO_NUMBER(8):
            value = field;
            break;
        case PROTO_BYTES(64):
            ret_compare->range_end = field.bytes;
            break;
        default:
            if (field.tag >> 3 == 64) {
                (void)type_check(reader, &field, 'b');
            }
            break;
        }
    }
    proto_read_end(reader, message);
    if (value.tag >> 3 == 4 + (unsigned)ret_compare->target) {
        ret_compare->value = value.bytes;
        ret_compare->number = (int64_t)value.value;
    }
}

static void op_read(struct proto_reader *reader, struct kv_bytes message, struct kv_op *ret_op)
{
    struct proto_field field, request = {0};

    while (proto_read_field(reader, &message, "bbbb", &field)) {
        if (field.tag <= PROTO_BYTES(4)) {
            request = field;
        }
    }
    proto_read_end(reader, message);
    switch (request.tag) {
    case PROTO_BYTES(1):
        ret_op->type = KV_RANGE;
        proto_read_range(reader, request.bytes, &ret_op->range);
        break;
    case PROTO_BYTES(2):
        ret_op->type = KV_PUT;
        proto_read_put(reader, request.bytes, &ret_op->put);
        break;
    case PROTO_BYTES(3):
        ret_op->type = KV_DELETE;
        proto_read_delete_range(reader, request.bytes, &ret_op->delete_range);
        break;
    case PROTO_BYTES(4):
        ret_op->type = KV_BRANCH;
        reader->depth++;
        proto_read_txn(reader, request.bytes, &ret_op->txn);
        reader->depth--;
        break;
    default:
        fail(reader, ETCD_KEY_NOT_FOUND); /* That is what etcd says */
        break;
    }
}

/* Makes room for what the message has of each of the fields 1 to 3. */
static bool txn_open(struct proto_reader *reader, struct kv_bytes message, struct kv_branch *txn)
{
    size_t counts[3] = {0};
    struct proto_field field;

    while (proto_read_field(reader, &message, "bbb", &field)) {
        for (unsigned i = 0; i < 3; i++) {
            counts[i] += field.tag == PROTO_BYTES(i + 1);
        }
    }
    proto_read_end(reader, message);
    if (reader->depth > ETCD_DEPTH_MAX) {
        fail(reader, ETCD_NESTED);
        return false;
    }
    reader->n_items += counts[0] + counts[1] + counts[2];
    if (counts[0] > COMMAND_OPS_MAX || counts[1] > COMMAND_OPS_MAX || counts[2] > COMMAND_OPS_MAX ||
        reader->n_items > 3 * COMMAND_OPS_MAX) {
        fail(reader, ETCD_TOO_MANY_OPS);
        return false;
    }
    txn->compares = arena_take_zeros(reader->arena, counts[0], sizeof(*txn->compares));
    txn->success.ops = arena_take_zeros(reader->arena, counts[1], sizeof(*txn->success.ops));
    txn->failure.ops = arena_take_zeros(reader->arena, counts[2], sizeof(*txn->failure.ops));
    if (txn->compares == NULL || txn->success.ops == NULL || txn->failure.ops == NULL) {
        fail(reader, ETCD_BUSY);
        return false;
    }
    return true;
}

void proto_read_txn(struct proto_reader *reader, struct kv_bytes message, struct kv_branch *ret_txn)
{
    struct proto_field field;

    *ret_txn = (struct kv_branch){0};
    if (!txn_open(reader, message, ret_txn)) {
        return;
    }
    while (proto_next(&message, &field) && reader->code == 0) {
        switch (field.tag) {
        case PROTO_BYTES(1):
            compare_read(reader, field.bytes, &ret_txn->compares[ret_txn->n_compares++]);
            break;
        case PROTO_BYTES(2):
            op_read(reader, field.bytes, &ret_txn->success.ops[ret_txn->success.n++]);
            break;
        case PROTO_BYTES(3):
            op_read(reader, field.bytes, &ret_txn->failure.ops[ret_txn->failure.n++]);
            break;
        default:
            break;
        }
    }
}

/* ---- Users and roles ---- */

static void permission_read(struct proto_reader *reader, struct kv_bytes message,
                            struct etcd_permission *permission)
{
    struct proto_field field;

    while (proto_read_field(reader, &message, "nbb", &field)) {
        if (field.tag == PROTO_NUMBER(1) && field.value > ETCD_READ_WRITE) {
            proto_fault(reader, etcd_error_code(ETCD_INVALID_AUTH_CHANGE),
                        etcd_error_text(ETCD_INVALID_AUTH_CHANGE));
        } else if (field.tag == PROTO_NUMBER(1)) {
            permission->type = (enum etcd_permission_type)field.value;
        } else if (field.tag == PROTO_BYTES(2)) {
            permission->key = field.bytes;
        } else if (field.tag == PROTO_BYTES(3)) {
            permission->range_end = field.bytes;
        }
    }
    proto_read_end(reader, message);
}

void proto_read_auth(struct proto_reader *reader, struct kv_bytes message, struct etcd_auth *auth)
{
    static const char *const types[AUTH_VERBS_N] = {
        [AUTH_AUTHENTICATE] = "bb", [AUTH_USER_GET] = "b",        [AUTH_USER_ADD] = "bbbb",
        [AUTH_USER_DELETE] = "b",   [AUTH_USER_PASSWORD] = "bbb", [AUTH_USER_GRANT] = "bb",
        [AUTH_USER_REVOKE] = "bb",  [AUTH_ROLE_GET] = "b",        [AUTH_ROLE_ADD] = "b",
        [AUTH_ROLE_DELETE] = "b",   [AUTH_ROLE_GRANT] = "bb",     [AUTH_ROLE_REVOKE] = "bbb"};
    const enum etcd_auth_verb verb = auth->verb;
    struct proto_field field;
    int64_t no_password = 0;

    while (proto_read_field(reader, &message, types[verb] != NULL ? types[verb] : "", &field)) {
        const bool is_second = field.tag == PROTO_BYTES(2), is_third = field.tag == PROTO_BYTES(3);
        if (field.tag == PROTO_BYTES(1)) {
            auth->name = field.bytes;
        } else if (is_second && (verb == AUTH_AUTHENTICATE || verb == AUTH_USER_ADD ||
                                 verb == AUTH_USER_PASSWORD)) {
            auth->password = field.bytes;
        } else if (is_second && (verb == AUTH_USER_GRANT || verb == AUTH_USER_REVOKE)) {
            auth->role = field.bytes;
        } else if (is_second && verb == AUTH_ROLE_GRANT) {
            auth->has_permission = true;
            permission_read(reader, field.bytes, &auth->permission);
        } else if (is_second && verb == AUTH_ROLE_REVOKE) {
            auth->permission.key = field.bytes;
        } else if (is_third && verb == AUTH_ROLE_REVOKE) {
            auth->permission.range_end = field.bytes;
        } else if (is_third && verb == AUTH_USER_ADD) {
            proto_read_numbers(reader, field.bytes, &no_password, 1);
        }
    }
    auth->no_password = no_password != 0;
    proto_read_end(reader, message);
}
