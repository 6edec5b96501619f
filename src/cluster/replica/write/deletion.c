/* Counts the keys that a write will delete: see deletion.h. The count is an estimate, because other
 * writes may be applied first. It decides only when the write is proposed. */
#include "cluster/replica/write/deletion.h"

#include "cluster/replica/replica_private.h"

#include "state/command/codec.h"
#include "state/machine/lease.h"
#include "tiers/preload.h"
#include "tiers/range.h"

static bool ends_lease(const struct command_view *command, const struct command_op *op)
{
    return command->type == COMMAND_LEASE_END && op->type == COMMAND_OP_DELETE;
}

bool deletion_may_be_large(const struct replica_operation *write)
{
    const enum command_type type = *(const unsigned char *)write->command;
    if (type == COMMAND_LEASE_END) {
        return true;
    }
    if (type != COMMAND_TXN && type != COMMAND_EXPIRE && type != COMMAND_IMPORT &&
        !(type == COMMAND_WRITE && write->deletes)) {
        return false;
    }
    struct command_view command = command_view_of(write->command, write->command_bytes);
    size_t n_deletes = 0;
    for (size_t i = 0; i < command.n_ops; i++) {
        struct command_op op;
        command_view_next(&command, &op);
        if (op.type == COMMAND_OP_DELETE_RANGE) {
            return true;
        }
        n_deletes += op.type == COMMAND_OP_DELETE;
    }
    return n_deletes > DELETION_FEW_KEYS;
}

/* The first keys of each range and lease of a write. */
struct first_keys {
    const struct replica_operation *write;
    uint32_t n;
};

static void ranges_announce(void *context, struct tiers_preload *preload)
{
    const struct first_keys *keys = context;
    struct command_view command = command_view_of(keys->write->command, keys->write->command_bytes);
    for (size_t i = 0; i < command.n_ops; i++) {
        struct command_op op;
        command_view_next(&command, &op);
        if (op.type == COMMAND_OP_DELETE_RANGE) {
            (void)tiers_preload_range(preload, TIERS_SPACE_USER, op.key, op.key_len, op.value,
                                      op.value_len, keys->n);
        } else if (ends_lease(&command, &op)) {
            lease_keys_announce(preload, command_id_decode(op.key), keys->n);
        }
    }
}

static int key_count(void *context, const void *, size_t)
{
    uint32_t *n = context;
    return ++*n > DELETION_FEW_KEYS;
}

static int row_count(void *context, const struct tiers_row *row)
{
    return key_count(context, row->key, row->key_len);
}

bool deletion_count(struct replica *replica, const struct replica_operation *write,
                    uint32_t *ret_keys)
{
    struct command_view command = command_view_of(write->command, write->command_bytes);
    struct first_keys keys = {write, DELETION_FEW_KEYS + 1};
    if (!state_ranges_preload(replica->state, STATE_READER_DELETE_COUNTS, ranges_announce, &keys)) {
        return false;
    }
    uint32_t n_named = 0, n_found = 0;
    int stopped = 0;
    for (size_t i = 0; i < command.n_ops && stopped == 0; i++) {
        struct command_op op;
        command_view_next(&command, &op);
        if (op.type == COMMAND_OP_DELETE_RANGE) {
            stopped = tiers_scan_keys(replica->tiers, TIERS_SPACE_USER, op.key, op.key_len,
                                      op.value, op.value_len, row_count, &n_found);
        } else if (ends_lease(&command, &op)) {
            stopped =
                state_lease_keys(replica->state, command_id_decode(op.key), key_count, &n_found);
        } else if (op.type == COMMAND_OP_DELETE) {
            n_named++;
        }
    }
    *ret_keys = stopped == 0 ? n_named + n_found : DELETION_MANY_KEYS;
    return true;
}

bool deletion_preload(struct replica *replica, const struct replica_operation *write)
{
    struct first_keys keys = {write, COMMAND_RANGE_KEYS_MAX};
    return state_ranges_preload(replica->state, STATE_READER_DELETE_STEPS, ranges_announce, &keys);
}
