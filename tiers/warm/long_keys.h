/* Stores keys longer than TIERS_KEY_BYTES_MAX, which is also LMDB's limit. Such keys form a trie of
 * pieces of 502 bytes.
 *
 * The key of a row is the number of a node (u64, big-endian, first byte 0xFF) and one piece. Each
 * space has a root; the lowest bit of a node's number is its space.
 *
 *   row    its key                           its data
 *   link   node, a whole piece, a zero byte  u64 number of the next node, u64 checksum
 *   leaf   node, the last piece              u64 key length, u64 checksum, the key, its item
 *
 * warm/row.h defines the checksum. The rows of a node are in the order of their keys. Any operation
 * visits five nodes at most, however many keys share a prefix. No node is empty.
 *
 * Long names of blocks lie in the tree "blocks", after the short names, under the first root. Long
 * keys of formats without runs lie in the tree "meta", after its named rows.
 *
 * The functions return an error of LMDB; MDB_CORRUPTED if a row fails its checksum. Their results
 * point into LMDB's memory map. They run on the thread that has the transaction.
 */
#ifndef TIERS_WARM_LONG_KEYS_H
#define TIERS_WARM_LONG_KEYS_H

#include "warm/row.h"

#define WARM_LONG_NODE_BYTES  8
#define WARM_LONG_ROOT        (UINT64_C(0xFF) << 56) /* The root node of space 0 */
#define WARM_LONG_PIECE_BYTES (TIERS_KEY_BYTES_MAX - WARM_LONG_NODE_BYTES - 1)
/* The longest name of a block: one byte each for the run id and the space, and then a key. */
#define WARM_NAME_BYTES_MAX (2 + TIERS_LONG_KEY_BYTES_MAX)
/* The most rows on the path to a key, including its leaf. */
#define WARM_LONG_DEPTH_MAX ((WARM_NAME_BYTES_MAX - 1) / WARM_LONG_PIECE_BYTES + 1)

/* The long keys of one space. */
struct warm_long_keys {
    MDB_txn *txn;
    MDB_dbi tree;
    enum tiers_space space;
};

/* The key of a row on the way to a long key. The row need not exist. */
struct warm_long_row {
    size_t at; /* Offset of the row's piece within the long key */
    size_t len;
    unsigned char bytes[TIERS_KEY_BYTES_MAX];
};

static inline bool warm_key_is_long(size_t key_len)
{
    return key_len > TIERS_KEY_BYTES_MAX;
}

/* Returns the key, cut to the length that LMDB can search for. No short key lies between the result
 * and the whole key. */
static inline MDB_val warm_short_bound(const MDB_val *key)
{
    return (MDB_val){warm_key_is_long(key->mv_size) ? TIERS_KEY_BYTES_MAX : key->mv_size,
                     key->mv_data};
}

/* Whether a row of "meta", "segments" or "blocks" is a link or a leaf. */
static inline bool warm_long_is_row(const MDB_val *row_key)
{
    return row_key->mv_size > WARM_LONG_NODE_BYTES && *(unsigned char *)row_key->mv_data == 0xFF;
}

/* Returns the number of a row's node: the big-endian u64 at the start of the row's key. */
static inline uint64_t warm_long_node(const MDB_val *row_key)
{
    return warm_segment_id(&(MDB_val){WARM_LONG_NODE_BYTES, row_key->mv_data});
}

static inline bool warm_long_is_link(size_t row_key_len)
{
    return row_key_len == TIERS_KEY_BYTES_MAX;
}

/* Builds the first row on the path to a key. */
void warm_long_row_first(enum tiers_space space, const MDB_val *key, struct warm_long_row *ret_row);
/* Follows the link `row`, and replaces it with the next row on the path. Returns MDB_NOTFOUND if
 * the link does not exist. */
[[nodiscard]] int warm_long_row_next(const struct warm_long_keys *keys, const MDB_val *key,
                                     struct warm_long_row *row);
/* Follows all links on the path to a key, and builds the row of its leaf. After a failure, *ret_row
 * is the link that failed. */
[[nodiscard]] int warm_long_row_last(const struct warm_long_keys *keys, const MDB_val *key,
                                     struct warm_long_row *ret_row);

/* Gets the encoded item of a key. */
[[nodiscard]] int warm_long_get(const struct warm_long_keys *keys, const MDB_val *key,
                                MDB_val *ret_item);
/* Finds the first long key that is at least `from`, or above `from` if `strictly_after` is set.
 * `from` may be short or empty. */
[[nodiscard]] int warm_long_seek(const struct warm_long_keys *keys, const MDB_val *from,
                                 bool strictly_after, MDB_val *ret_key, MDB_val *ret_item);
/* Whether the tree has long keys, of any space. */
bool warm_long_any(MDB_txn *txn, MDB_dbi tree);
/* Reserves room for the key's item, like mdb_put with MDB_RESERVE. The caller sets the size of
 * `item`, and receives the address to fill. */
[[nodiscard]] int warm_long_reserve(const struct warm_long_keys *keys, const MDB_val *key,
                                    MDB_val *item);
[[nodiscard]] int warm_long_delete(const struct warm_long_keys *keys, const MDB_val *key);

struct warm_long_leaf {
    enum tiers_space space;
    MDB_val key, item;
};
/* Checks and decodes a leaf row, but does not check its item. Returns MDB_NOTFOUND for an intact
 * link. */
[[nodiscard]] int warm_long_decode(const MDB_val *row_key, const MDB_val *data,
                                   struct warm_long_leaf *ret_leaf);

#endif
