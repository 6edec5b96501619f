/* Compares the keys that two writes change. A write's "reach" is the smallest range with all these
 * keys. Most pairs of writes are told apart by their reaches alone. */
#include "cluster/replica/write/overlap.h"

#include "base/key.h"
#include "state/command/codec.h"

/* The most pairs of operations that are compared one by one. */
#define PAIRS_MAX 16384

/* Returns the keys that an operation changes. They are none for a guard, for example. */
static struct replica_reach reach_of(const struct command_op *op)
{
    const struct tiers_key key = {op->key, op->key_len};
    if (op->type == COMMAND_OP_DELETE_RANGE) {
        return (struct replica_reach){key, {op->value, op->value_len}};
    }
    if (op->type == COMMAND_OP_DELETE || command_op_puts(op)) {
        return (struct replica_reach){key, key};
    }
    return (struct replica_reach){0};
}

static bool sorts_after(struct tiers_key key, struct tiers_key last)
{
    return last.len > 0 && key_compare(key.bytes, key.len, last.bytes, last.len) > 0;
}

static bool reaches_meet(struct replica_reach one, struct replica_reach other)
{
    return one.first.len > 0 && other.first.len > 0 && !sorts_after(one.first, other.last) &&
           !sorts_after(other.first, one.last);
}

void overlap_prepare(struct replica_operation *write)
{
    struct command_view command = command_view_of(write->command, write->command_bytes);
    struct replica_reach *all = &write->reach;
    *all = (struct replica_reach){0};
    if (command.type != COMMAND_WRITE && command.type != COMMAND_TXN) {
        return;
    }
    for (size_t i = 0; i < command.n_ops; i++) {
        struct command_op op;
        command_view_next(&command, &op);
        const struct replica_reach reach = reach_of(&op);
        if (all->first.len == 0) {
            *all = reach;
        } else if (reach.first.len > 0) {
            if (sorts_after(all->first, reach.first)) {
                all->first = reach.first;
            }
            if (reach.last.len == 0 || sorts_after(reach.last, all->last)) {
                all->last = reach.last;
            }
        }
    }
}

static bool command_meets(struct command_view command, struct replica_reach reach)
{
    for (size_t i = 0; i < command.n_ops; i++) {
        struct command_op op;
        command_view_next(&command, &op);
        if (reaches_meet(reach_of(&op), reach)) {
            return true;
        }
    }
    return false;
}

bool overlap_exists(const struct replica_operation *one, const struct replica_operation *other)
{
    if (!reaches_meet(one->reach, other->reach)) {
        return false;
    }
    struct command_view ours = command_view_of(one->command, one->command_bytes);
    const struct command_view theirs = command_view_of(other->command, other->command_bytes);
    if (ours.n_ops * theirs.n_ops > PAIRS_MAX) {
        return true;
    }
    for (size_t i = 0; i < ours.n_ops; i++) {
        struct command_op op;
        command_view_next(&ours, &op);
        if (command_meets(theirs, reach_of(&op))) {
            return true;
        }
    }
    return false;
}
