/* Encodes and decodes the rows of the warm tier that are not items, such as the position, the next
 * segment id and the segments.
 *
 * A row has a few little-endian u64 and then a checksum. The checksum is the XXH3-64 of the
 * numbers, seeded with the XXH3-64 of the row's key. The position has log index, revision and state
 * hash.
 */
#ifndef TIERS_WARM_ROW_H
#define TIERS_WARM_ROW_H

#include "base/key.h"
#include "tiers/tiers.h"

#include <lmdb.h>
#include <string.h>

/* Keys of rows in the tree "meta". */
#define WARM_META_FORMAT       "format"
#define WARM_META_POSITION     "position"
#define WARM_META_NEXT_SEGMENT "next_segment"
/* Key of an empty row. If the row exists, the state hash (the stored sum of all keys' hashes) may
 * be wrong, for example because an unreadable key was overwritten. */
#define WARM_META_INEXACT "inexact"
/* Key of the row that counts the keys above LMDB's length limit. */
#define WARM_META_LONG_KEYS "long_keys"

#define WARM_NUMBER_ROW_BYTES  16
#define WARM_SEGMENT_ROW_BYTES 32

/* A row of the tree of segments. Its key is the id as a big-endian u64, so that rows are in id
 * order. */
#define WARM_SEGMENT_KEY_BYTES 8
struct warm_segment_row {
    uint64_t bytes;
    uint64_t live_bytes;
    uint64_t live_records;
};

static inline MDB_val warm_val(const void *bytes, size_t n)
{
    /* LMDB uses the same non-const type for bytes that it only reads. */
    return (MDB_val){.mv_size = n, .mv_data = (void *)(uintptr_t)bytes};
}

/* Compares two keys in LMDB's order. The result is negative, 0 or positive, as for memcmp. */
static inline int warm_val_compare(const MDB_val *a, const MDB_val *b)
{
    return key_compare(a->mv_data, a->mv_size, b->mv_data, b->mv_size);
}

/* Encodes the number in `ret_key`, and returns that as a key for LMDB. */
MDB_val warm_segment_key(uint64_t id, unsigned char ret_key[WARM_SEGMENT_KEY_BYTES]);
uint64_t warm_segment_id(const MDB_val *key);

/* The following functions encode and decode one kind of row each. They take the row's key for the
 * checksum. Decoders return 0 or TIERS_CORRUPT. */
void warm_numbers_encode(const MDB_val *key, const uint64_t *numbers, size_t n, unsigned char *out);
[[nodiscard]] int warm_numbers_decode(const MDB_val *key, const MDB_val *data,
                                      uint64_t *ret_numbers, size_t n);
void warm_segment_row_encode(const struct warm_segment_row *row,
                             const unsigned char key[WARM_SEGMENT_KEY_BYTES],
                             unsigned char ret_bytes[WARM_SEGMENT_ROW_BYTES]);
[[nodiscard]] int warm_segment_row_decode(const MDB_val *key, const MDB_val *data,
                                          struct warm_segment_row *ret_row);
void warm_number_encode(const MDB_val *key, uint64_t number,
                        unsigned char ret_bytes[WARM_NUMBER_ROW_BYTES]);
[[nodiscard]] int warm_number_decode(const MDB_val *key, const MDB_val *data, uint64_t *ret_number);

/* The following functions read and write the row `name` of the tree "meta". Unless a comment says
 * otherwise, they return an error of LMDB. */
[[nodiscard]] int warm_meta_get(MDB_txn *txn, MDB_dbi meta, const char *name, MDB_val *ret_row);
[[nodiscard]] int warm_meta_put(MDB_txn *txn, MDB_dbi meta, const char *name, const void *bytes,
                                size_t n_bytes);
[[nodiscard]] int warm_meta_numbers_put(MDB_txn *txn, MDB_dbi meta, const char *name,
                                        const uint64_t *numbers, size_t n);
/* These two return a TIERS_ code: TIERS_NOT_FOUND without the row, and TIERS_CORRUPT if it is
 * damaged or has another count of numbers. */
[[nodiscard]] int warm_meta_numbers_get(MDB_txn *txn, MDB_dbi meta, const char *name,
                                        uint64_t *ret_numbers, size_t n);
[[nodiscard]] int warm_position_get(MDB_txn *txn, MDB_dbi meta,
                                    struct tiers_position *ret_position);

#endif
