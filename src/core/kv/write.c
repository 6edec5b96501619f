/* Encodes conditions ("guards") and changes of keys as commands for the Raft log. */
#include "core/kv/write.h"

#include "document/flat/format_flags.h"

#include <assert.h>
#include <stdlib.h>

/* A command with at most this many operations is built on the stack. */
#define OPS_FEW (2 + KV_WRITE_GUARDS_MAX + 2)

const struct kv_guard write_no_guard = {{"-", 1}, KV_COMPARE_VERSION, KV_NOT_EQUAL, UINT64_MAX};

size_t kv_write_first(const struct kv_origin *origin)
{
    return (size_t)(origin->author.n > 0) + (origin->note.n > 0);
}

void write_origin(const struct kv_origin *origin, struct command_op *ret_ops)
{
    if (origin->author.n > 0) {
        *ret_ops++ = (struct command_op){
            .type = COMMAND_OP_AUTHOR, .key = origin->author.at, .key_len = origin->author.n};
    }
    if (origin->note.n > 0) {
        *ret_ops = (struct command_op){
            .type = COMMAND_OP_NOTE, .key = origin->note.at, .key_len = origin->note.n};
    }
}

struct command_op write_guard(const struct kv_guard *guard)
{
    static const enum command_field fields[] = {
        [KV_COMPARE_VERSION] = COMMAND_VERSION,  [KV_COMPARE_CREATE] = COMMAND_CREATE_REVISION,
        [KV_COMPARE_MOD] = COMMAND_MOD_REVISION, [KV_COMPARE_LEASE] = COMMAND_KEY_LEASE,
        [KV_COMPARE_TOKEN] = COMMAND_LOCK_TOKEN, [KV_COMPARE_HOLDER] = COMMAND_HOLDER,
        [KV_COMPARE_IS_DATA] = COMMAND_IS_DATA};
    static const enum command_comparison comparisons[] = {[KV_EQUAL] = COMMAND_EQUAL,
                                                          [KV_GREATER] = COMMAND_GREATER,
                                                          [KV_LESS] = COMMAND_LESS,
                                                          [KV_NOT_EQUAL] = COMMAND_NOT_EQUAL};

    assert(guard->target != KV_COMPARE_VALUE);
    return (struct command_op){.type = COMMAND_OP_GUARD,
                               .options =
                                   COMMAND_GUARD(fields[guard->target], comparisons[guard->result]),
                               .key = guard->key.at,
                               .key_len = guard->key.n,
                               .flags = guard->number};
}

uint64_t write_flags_after(const struct kv_change *put, uint64_t flags)
{
    if (put->keeps_flags) {
        return flags;
    }
    return put->names_flags || put->flags != 0 ? put->flags : format_flags_kept(flags);
}

struct command_op write_change(const struct kv_change *change)
{
    static const enum command_op_type types[] = {[KV_CHANGE_PUT] = COMMAND_OP_PUT,
                                                 [KV_CHANGE_DELETE] = COMMAND_OP_DELETE,
                                                 [KV_CHANGE_DELETE_RANGE] = COMMAND_OP_DELETE_RANGE,
                                                 [KV_CHANGE_LOCK] = COMMAND_OP_LOCK,
                                                 [KV_CHANGE_UNLOCK] = COMMAND_OP_UNLOCK};
    const bool from_first = change->type == KV_CHANGE_DELETE_RANGE && change->key.n == 0;
    const bool clears_flags = change->names_flags && change->flags == 0;

    return (struct command_op){
        .type = types[change->type],
        .options = (uint8_t)((change->keeps_flags ? COMMAND_KEEP_FLAGS : 0) |
                             (clears_flags ? COMMAND_CLEAR_FLAGS : 0) |
                             (change->keeps_lease ? COMMAND_KEEP_LEASE : 0) |
                             (change->keeps_expiry ? COMMAND_KEEP_EXPIRY : 0) |
                             (change->ends_with_holder ? COMMAND_LOCK_ENDS : 0) |
                             (change->is_holder_checked ? COMMAND_HOLDER_CHECKED : 0)),
        .key = from_first ? "" : change->key.at, /* The lowest possible key is one zero byte */
        .key_len = from_first ? 1 : change->key.n,
        .value = change->value.at,
        .value_len = change->value.n,
        .flags = change->flags,
        .expires_ms = change->expires_ms,
        .lease = change->lease};
}

/* Returns whether the operation fits in a COMMAND_WRITE, which every release supports. */
static bool is_plain(const struct command_op *op)
{
    return (op->type == COMMAND_OP_PUT || op->type == COMMAND_OP_DELETE) &&
           (op->options | op->lease | op->expires_ms) == 0;
}

/* Builds the operation for a write: its author and note, its guards, and its changes. Uses the
 * simplest command type that can express them. */
static struct replica_operation *operation_new(const struct kv_write *write,
                                               const struct kv_change *changes, size_t n_changes,
                                               enum command_type type)
{
    struct command_op few[OPS_FEW];
    size_t n = kv_write_first(&write->origin);
    const size_t n_max = n + write->n_guards + n_changes + 1;
    struct command_op *ops = few;

    if (n_max > OPS_FEW) {
        ops = malloc(n_max * sizeof(*ops));
        if (ops == NULL) {
            return NULL;
        }
    }
    write_origin(&write->origin, ops);
    for (size_t i = 0; i < write->n_guards; i++) {
        ops[n++] = write_guard(&write->guards[i]);
    }
    if (write->n_guards + n_changes == 0) {
        ops[n++] = write_guard(&write_no_guard);
    }
    bool are_plain = n == 0;
    for (size_t i = 0; i < n_changes; i++, n++) {
        ops[n] = write_change(&changes[i]);
        are_plain = are_plain && is_plain(&ops[n]);
    }
    struct replica_operation *operation =
        replica_command_new(type == COMMAND_TXN && are_plain ? COMMAND_WRITE : type, ops, n);
    if (ops != few) {
        free(ops);
    }
    return operation;
}

struct replica_operation *kv_write_operation(const struct kv_write *write,
                                             const struct kv_change *changes, size_t n)
{
    assert(write->n_guards <= KV_WRITE_GUARDS_MAX);
    return operation_new(write, changes, n, COMMAND_TXN);
}

struct replica_operation *kv_catalog_operation(const struct kv_change *steps, size_t n)
{
    return operation_new(&(struct kv_write){0}, steps, n, COMMAND_CATALOG);
}

struct replica_operation *kv_erase_operation(const struct kv_origin *origin,
                                             const struct kv_change *keys)
{
    struct replica_operation *operation =
        operation_new(&(struct kv_write){.origin = *origin}, keys, 1, COMMAND_ERASE);

    if (operation != NULL) {
        operation->forward = operation->everywhere = true;
    }
    return operation;
}
