/* Writes what each operation of a transaction did, for the answer. No I/O. */
#ifndef TIERKV_API_NATIVE_TXN_RESULT_H
#define TIERKV_API_NATIVE_TXN_RESULT_H

#include "api/native/row.h"
#include "api/native/txn_body.h"
#include "replica/replica.h"

struct txn_result {
    const struct txn_items *items; /* Of the branch that ran */
    /* For each item: if it is a get, the key before the transaction. NULL: no such key. */
    const struct tiers_record *const *gets;
    const struct command_op *ops; /* Of the command */
    size_t first;                 /* The first one that belongs to an item; gets have none */
    const uint32_t *counts;       /* For each of `ops`: how many keys it has deleted */
    uint64_t revision;            /* Of the changes */
};

/* Adds a member for each item, with commas between them. */
void txn_result_write(struct text *text, const struct txn_result *result);

#endif
