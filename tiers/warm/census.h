/* The sums of the user values of a warm index, and the progress of its sweep (warm/sweep.c). Every
 * transaction writes them into the row "sums" of the tree "meta".
 *
 * The row has little-endian u64: the id of its LMDB transaction, the three sums, `passes`, `counted`
 * and `compresses`. Then come the hand and the XXH3-64 of all that. Releases 0.1 and 0.2 ignore the
 * row; the id reveals that they have written since. A missing, damaged or outdated row is no error:
 * the sweep then counts again.
 */
#ifndef TIERS_WARM_CENSUS_H
#define TIERS_WARM_CENSUS_H

#include "warm/warm.h"

#include <lmdb.h>

#define WARM_META_SUMS "sums"

struct warm_census {
    struct warm_sums sums;
    bool counted;    /* False: the sums cover only the keys up to the hand */
    bool compresses; /* See warm_compression_begin */
    unsigned passes; /* Due, the current one included */
    size_t hand_len; /* 0: before the first key */
    unsigned char hand[TIERS_LONG_KEY_BYTES_MAX]; /* The last key that the sweep has seen */
};

/* Asks for a pass over all keys, unless there is no value to compress. */
void warm_census_pass_add(struct warm_census *census);

/* The item of a key comes (`sign` 1) or goes (-1). */
void warm_census_follow(struct warm_census *census, enum tiers_space space, const MDB_val *key,
                        const struct warm_item *item, int sign);

/* `txn` is a write transaction, in both functions. The second returns an error of LMDB. */
void warm_census_load(struct warm_census *census, MDB_txn *txn, MDB_dbi meta, bool has_user_keys);
int warm_census_put(const struct warm_census *census, MDB_txn *txn, MDB_dbi meta);

#endif
