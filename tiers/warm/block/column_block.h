/* A *column block* stores the fields of its items by column (warm/block/columns.h). Neighbouring keys have
 * similar lengths, revisions and cold locations, so all these take about two bytes for a key. One
 * checksum covers everything but the longer values. Does no I/O.
 *
 * In the frame of warm/block/block_layout.h, it has:
 *
 *   u16     bytes of the directory
 *   u16     number of entries
 *   the directory:
 *     u8    WARM_COLUMN_BLOCK_VERSION
 *     u16   number of locations
 *     u16   for each kind of extras, the number of entries that have it
 *     u16   bytes of the proofs
 *     the table of entries, with a line for each
 *     the table of locations, which entries in the same pack share
 *     a table for each kind of *extras*, which few entries have: flags, deadlines and claims
 *     the *proof* of each entry, which depends on its form
 *     the rest of each key, after what it shares with the previous one. The first key is whole
 *   the body: the bytes that each entry stores there
 *
 *   form       is                           its proof         in the body
 *   DELETED    a deleted key
 *   ELSEWHERE  an item in the tree "values" the row's key
 *   BROKEN     an item that fails its check                   the item as it was found
 *   TINY       a short plain value          the value
 *   PLAIN      another plain value          the digest        the value
 *   FRAME      a compressed value           the digest        the frame
 *   HEADLESS   the same (warm/block/frame.h)      the digest        the frame without its head
 *   COLD       a cold value                 the digest
 *
 * A tiny value needs no digest, because the block's checksum protects it. Its reader computes one.
 * Values of system keys are never tiny, so that damage to one does not cost the others.
 */
#ifndef TIERS_WARM_BLOCK_COLUMN_BLOCK_H
#define TIERS_WARM_BLOCK_COLUMN_BLOCK_H

#include "warm/block/block_layout.h"
#include "warm/block/columns.h"

#define WARM_COLUMN_BLOCK_VERSION 1
/* The bytes of the directory before its first table. */
#define WARM_COLUMN_BLOCK_HEAD_BYTES 11
/* The longest tiny value. No such value is compressed (WARM_COMPRESSED_VALUE_MIN). */
#define WARM_COLUMN_TINY_BYTES_MAX 63
/* The flags are stored in two columns. Programs often put a counter above some bits of their own,
 * and two narrow columns are smaller than a wide one. */
#define WARM_COLUMN_FLAGS_LOW_BITS 24

/* Forms that often meet in a block are neighbours here, so that their column is narrow. */
enum warm_column_form {
    WARM_COLUMN_BROKEN,
    WARM_COLUMN_ELSEWHERE,
    WARM_COLUMN_FRAME,
    WARM_COLUMN_DELETED,
    WARM_COLUMN_TINY,
    WARM_COLUMN_PLAIN,
    WARM_COLUMN_COLD,
    WARM_COLUMN_HEADLESS,
};

/* The kinds of extras. */
enum { WARM_COLUMN_FLAGS, WARM_COLUMN_DEADLINES, WARM_COLUMN_CLAIMS, WARM_COLUMN_EXTRAS };

/* The columns of the tables. An entry sets only those that its form needs. */
enum {
    WARM_COLUMN_SHARED, /* Bytes that the key shares with the previous one */
    WARM_COLUMN_KEY_LEN,
    WARM_COLUMN_FORM,
    WARM_COLUMN_IS_FIRST,
    WARM_COLUMN_WAS_ENCODED, /* The item is from an item block, and keeps its weight from there */
    WARM_COLUMN_PROOF_LEN,
    WARM_COLUMN_BODY_LEN,
    WARM_COLUMN_VALUE_LEN, /* Of a compressed or cold value */
    WARM_COLUMN_REVISION,
    WARM_COLUMN_AGE, /* mod_revision - create_revision */
    WARM_COLUMN_VERSION,
    WARM_COLUMN_DICTIONARY,
    WARM_COLUMN_LOCATION,   /* A line of the table of locations */
    WARM_COLUMN_HAS_EXTRAS, /* One column for each kind: the entry has the next line of its table */
    WARM_COLUMNS_OF_ENTRIES = WARM_COLUMN_HAS_EXTRAS + WARM_COLUMN_EXTRAS
};
enum {
    WARM_COLUMN_SEGMENT,
    WARM_COLUMN_OFFSET,
    WARM_COLUMN_BYTES,
    WARM_COLUMN_PLAIN_BYTES,
    WARM_COLUMNS_OF_LOCATIONS
};
enum { WARM_COLUMN_FLAGS_LOW, WARM_COLUMN_FLAGS_HIGH };
enum { WARM_COLUMN_EXPIRES_MS, WARM_COLUMN_UNTIL };
enum {
    WARM_COLUMN_LEASE,
    WARM_COLUMN_HOLDER,
    WARM_COLUMN_LOCK_INDEX,
    WARM_COLUMN_LOCK_TOKEN,
    WARM_COLUMNS_OF_CLAIMS
};

/* Returns the number of columns for a kind of extras. */
static inline size_t warm_columns_of_extras(size_t kind)
{
    return kind == WARM_COLUMN_CLAIMS ? WARM_COLUMNS_OF_CLAIMS : 2;
}

static inline bool warm_column_is_tiny(const struct warm_item *item)
{
    return !item->cold && item->frame == NULL && item->value_len <= WARM_COLUMN_TINY_BYTES_MAX;
}

/* Returns the weighed size (struct warm_entry) of an item that is put into a column block. It is at
 * least 1. Of the four bytes that warm_entry_weight adds, the columns need only two. The
 * headers and the first key take about a fortieth of a block. */
static inline size_t warm_column_item_size(const struct warm_item *item)
{
    const size_t proof_len = warm_column_is_tiny(item) ? 0 : sizeof(item->digest);
    const size_t len = proof_len + (item->cold ? 0 : warm_stored_len(item));
    return len > 2 ? len - 2 + len / 40 : 1;
}

/* The parts of a column block. Reading does not change them. */
struct warm_column_block {
    const unsigned char *origin; /* The block's first byte */
    size_t n_entries, n_locations, n_extras[WARM_COLUMN_EXTRAS];
    const unsigned char *proofs_end, *keys_end, *end;
    struct warm_column entries[WARM_COLUMNS_OF_ENTRIES];
    struct warm_column locations[WARM_COLUMNS_OF_LOCATIONS];
    struct warm_column extras[WARM_COLUMN_EXTRAS][WARM_COLUMNS_OF_CLAIMS];
};

/* How far a column block has been read. A search passes keys only, so the other parts catch up when
 * an entry is decoded. */
struct warm_column_cursor {
    size_t n_keys; /* The keys that have been read */
    const unsigned char *key;
    size_t n_passed; /* The entries before `proof`, `body` and `extras` */
    const unsigned char *proof, *body;
    uint32_t extras[WARM_COLUMN_EXTRAS];
};

/* Finds the parts of a block whose directory lies within `data`, and puts the cursor before its first
 * entry. Does not verify the checksum. Returns false if the parts do not fit. */
bool warm_column_block_open(const MDB_val *data, size_t directory_bytes,
                            struct warm_column_block *ret_block,
                            struct warm_column_cursor *ret_cursor);

/* Reads the next key, which must exist. Returns false if its length is out of bounds. */
__attribute__((always_inline)) static inline bool
warm_column_key_get(const struct warm_column_block *block, struct warm_column_cursor *cursor,
                    struct warm_block_key *ret_key)
{
    const size_t line = cursor->n_keys++;
    const size_t len = warm_column_get(&block->entries[WARM_COLUMN_KEY_LEN], block->origin, line);
    const size_t shared =
        line > 0 ? warm_column_get(&block->entries[WARM_COLUMN_SHARED], block->origin, line) : 0;
    *ret_key =
        (struct warm_block_key){.shared = shared, .rest = cursor->key, .rest_len = len - shared};
    if (shared > len || len - shared > (size_t)(block->keys_end - cursor->key)) {
        return false;
    }
    cursor->key += len - shared;
    return true;
}

/* Decodes all but the key of the entry whose key was read last. Call it at most once for an entry.
 * Returns false if the entry is invalid. */
bool warm_column_entry_get(const struct warm_column_block *block, struct warm_column_cursor *cursor,
                           struct warm_entry *ret_entry);

#endif
