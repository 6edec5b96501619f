/* The ranges of one transaction. Their ends cut the keys into pieces. A piece is scanned once to check it, and
 * once to delete it, however many ranges contain it. Raft loop. */
#ifndef TIERKV_STATE_MACHINE_RANGES_H
#define TIERKV_STATE_MACHINE_RANGES_H

#include "state/command/codec.h"
#include "state/machine/store.h"

/* Begins as zeros. Borrows from the command. */
struct ranges {
    struct piece *pieces; /* In the order of their keys */
    size_t n;
    size_t n_scanned, n_deleted; /* Keys so far, each counted once */
    size_t deleted_bytes;        /* Of those keys */
    size_t n_refills;            /* How often a piece is deleted again after a put */
};

/* Functions return 0 or a TIERS_ code, which is fatal. */
int ranges_open(struct ranges *ranges, struct command_view command);
void ranges_close(struct ranges *ranges);

/* Checks an operation against the state before the transaction. Call it for each range and each put, in their
 * order. Sets *ret_status to STATE_REFUSED or STATE_TOO_MANY, or leaves it. */
int ranges_check(struct ranges *ranges, struct store *store, const struct command_op *op,
                 int *ret_status);

/* After all checks, in the order of the operations: a key is put; a range is deleted. */
void ranges_put(struct ranges *ranges, const struct command_op *op);
int ranges_delete(struct ranges *ranges, struct store *store, const struct command_op *op,
                  uint32_t *ret_count);

static inline bool ranges_has(const struct command_op *op)
{
    return op->type == COMMAND_OP_GUARD_RANGE || op->type == COMMAND_OP_DELETE_RANGE;
}

#endif
