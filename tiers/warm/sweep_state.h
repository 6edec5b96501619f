/* The total sizes of the user values in a warm index, and the progress of the sweep that counts and
 * compresses them (warm/sweep.h). Every transaction writes both into the row "sums" of the tree
 * "meta".
 *
 * The row has little-endian u64: the id of its LMDB transaction, the three sums, `passes`,
 * `counted`, and 1. Then come the sweep's last key, and the XXH3-64 of all bytes before. An old
 * index may have 0 in place of the 1: its values were stored without compression. An old
 * transaction id reveals that a program has written since that does not know the row.
 * A missing, damaged or outdated row is no error: the sweep then counts again.
 */
#ifndef TIERS_WARM_SWEEP_STATE_H
#define TIERS_WARM_SWEEP_STATE_H

#include "warm/warm.h"

#include <lmdb.h>

#define WARM_META_SUMS "sums"

struct warm_sweep_state {
    struct warm_sums sums;
    bool counted;        /* False: the sums cover only the keys that the sweep has seen */
    unsigned passes;     /* Passes over all keys that are due, including the current one */
    size_t last_key_len; /* 0: the sweep is before the first key */
    unsigned char last_key[TIERS_LONG_KEY_BYTES_MAX]; /* The last key that the sweep has seen */
};

/* Schedules a whole pass over all keys, unless there is no value to compress. */
void warm_sweep_state_pass_add(struct warm_sweep_state *sweep_state);

/* Updates the sums when the item of a key is added (`sign` 1) or removed (-1). */
void warm_sweep_state_count(struct warm_sweep_state *sweep_state, enum tiers_space space,
                            const MDB_val *key, const struct warm_item *item, int sign);

/* Loads the row "sums". If it is unusable, schedules a new count. `txn` is a write transaction. */
void warm_sweep_state_load(struct warm_sweep_state *sweep_state, MDB_txn *txn, MDB_dbi meta,
                           bool has_user_keys);
/* Stores the row "sums" in a write transaction. Returns an error of LMDB. */
[[nodiscard]] int warm_sweep_state_put(const struct warm_sweep_state *sweep_state, MDB_txn *txn,
                                       MDB_dbi meta);

#endif
