/* The key ranges of one transaction. Their bounds cut the key space into disjoint *pieces*. A piece
 * is scanned once to check it, and once to delete it, however many ranges contain it.
 *
 * Functions return 0 or a TIERS_ code, which is fatal. They run on the Raft loop.
 */
#ifndef TIERKV_STATE_MACHINE_RANGES_H
#define TIERKV_STATE_MACHINE_RANGES_H

#include "state/command/codec.h"
#include "state/machine/store.h"

/* The pieces and totals of one transaction. Initialise it with zeros. The pieces point into the
 * command's bytes. */
struct ranges {
    struct piece *pieces; /* Sorted by key */
    size_t n;
    size_t n_scanned, n_deleted; /* Keys scanned and keys to delete so far, each counted once */
    size_t deleted_bytes;        /* Total length of the keys to delete */
    /* How often the transaction deletes a piece, puts a key into it, and then deletes the piece
     * again. Each time costs another scan. */
    size_t n_refills;
};

/* Builds the pieces for all ranges of the command. The caller frees ranges->pieces. */
int ranges_open(struct ranges *ranges, struct command_view command);

/* Checks an operation against the state before the transaction. Call it for each range and each
 * put, in their order. On a refusal it sets *ret_status to STATE_REFUSED or STATE_TOO_MANY, and
 * otherwise leaves it unchanged. */
int ranges_check(struct ranges *ranges, struct store *store, const struct command_op *op,
                 int *ret_status);

/* ranges_put notes that a key is put. ranges_delete deletes the keys of a range, and counts them in
 * *ret_count. Call both after all checks, in the order of the operations. */
void ranges_put(struct ranges *ranges, const struct command_op *op);
int ranges_delete(struct ranges *ranges, struct store *store, const struct command_op *op,
                  uint32_t *ret_count);

static inline bool ranges_has(const struct command_op *op)
{
    return op->type == COMMAND_OP_GUARD_RANGE || op->type == COMMAND_OP_DELETE_RANGE;
}

#endif
