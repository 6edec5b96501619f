/* The codec for blocks, of which runs consist (warm/runs.h). Pure.
 *
 * A block has entries in key order. Here a key begins with the byte of its space. The *name* of a block is
 * the id of its run and its last key.
 *
 *   u64     check: XXH3-64 of the next two fields and the directory. Its seed is the XXH3-64 of the
 *           name plus the size of the block
 *   u32     sum of the first four bytes behind each item's first, which are its own check
 *   u16     bytes of the directory
 *   the directory, for each entry:
 *     varint  bytes that the key shares with the one before
 *     varint  bytes of the rest of the key
 *             the rest
 *     varint  4 * bytes of the item, up to 8191, + 2 * is_first + is_elsewhere
 *     varint  only after 8191: further bytes of the item
 *             if it is elsewhere: the key of its row, which has no check of its own
 *   the other items (warm/item.h), in the same order
 *   zeros, if the block is *padded*
 *
 * So a look-up reads and checks a few hundred bytes, and then one item. A varint has one or two bytes.
 *
 * A block has one page, unless it has a *large* item: alone, that would leave much of its pages empty. Such a *wide* block
 * grows until its last page is nearly full. Its directory still ends within the first.
 */
#ifndef TIERS_WARM_BLOCK_H
#define TIERS_WARM_BLOCK_H

#include "warm/long_keys.h"

#include <string.h>

/* LMDB keeps this much on one page of 4 KiB, so that it never looks for adjacent free pages. */
#define WARM_BLOCK_BYTES_MAX  4080
#define WARM_BLOCK_PAGE_BYTES 4096
#define WARM_WIDE_BYTES_MAX   (WARM_BLOCK_BYTES_MAX + 7 * WARM_BLOCK_PAGE_BYTES)
/* LMDB gives a row of this size a page of its own. So a padded block outlasts damage in its leaf. */
#define WARM_BLOCK_PADDED_BYTES 2048
/* Above this an item is large, or lies elsewhere. This one fits on a page beside the longest key. */
#define WARM_BLOCK_ITEM_BYTES_MAX 2000
/* That of a value of 8 KiB. */
#define WARM_WIDE_ITEM_BYTES_MAX 8400

/* The id of a run, a space and a key. */
struct warm_name {
    size_t len;
    unsigned char bytes[WARM_NAME_BYTES_MAX];
};

/* The run is left open. */
static inline void warm_name_set(struct warm_name *name, enum tiers_space space, const void *key,
                                 size_t key_len)
{
    name->len = 2 + key_len;
    name->bytes[1] = (unsigned char)space;
    if (key_len > 0) {
        memmove(name->bytes + 2, key, key_len);
    }
}

static inline void warm_name_key_set(struct warm_name *name, const MDB_val *key)
{
    name->len = 1 + key->mv_size;
    memmove(name->bytes + 1, key->mv_data, key->mv_size);
}

/* The key with its space. */
static inline MDB_val warm_name_key(const struct warm_name *name)
{
    return warm_val(name->bytes + 1, name->len - 1);
}

static inline enum tiers_space warm_key_space(const MDB_val *key)
{
    const unsigned char *bytes = key->mv_data;
    return (enum tiers_space)bytes[0];
}

/* The key without its space. */
static inline MDB_val warm_key_plain(const MDB_val *key)
{
    return warm_val((const unsigned char *)key->mv_data + 1, key->mv_size - 1);
}

struct warm_entry {
    MDB_val key;
    MDB_val item;      /* Empty: the key is deleted */
    bool is_elsewhere; /* `item` only has the key of a row in the tree "values" */
    bool is_first;     /* Nothing older has an entry of this key */
    bool is_row;       /* It comes from no block, but from the rows of an earlier format */
};

/* About the bytes that an entry takes. The same in any block, so that sums of it are exact. */
static inline uint64_t warm_entry_weight(const struct warm_entry *entry)
{
    return 4 + entry->key.mv_size / 4 + entry->item.mv_size;
}

/* A block that is being read. */
struct warm_block {
    uint64_t check;
    const unsigned char *at, *directory_end;
    const unsigned char *item, *end;
};

/* Checks the directory, and goes to the first entry. 0 or TIERS_CORRUPT. */
int warm_block_open(const MDB_val *name, const MDB_val *data, struct warm_block *ret_block);

/* For bytes that may begin with a block. Finds the size and the name with which it passes its check, and returns the number
 * of its entries; 0: there is no block. The run that `name` has is tried first. */
uint64_t warm_block_identify(MDB_val *data, struct warm_name *name);
/* For a block that fails its check: whether it would pass under another name. Look-ups may then miss it. */
bool warm_block_is_misnamed(const MDB_val *data);

static inline bool warm_block_is_at_end(const struct warm_block *block)
{
    return block->at == block->directory_end;
}

/* Call it before the end. `name` has the key of the entry before, and gets that of this one. 0 or
 * TIERS_CORRUPT. */
int warm_block_next(struct warm_block *block, struct warm_name *name, struct warm_entry *ret_entry);
/* Call it at the first entry, in place of warm_block_next: goes to the first one above the key. TIERS_NOT_FOUND: none is. */
int warm_block_seek(struct warm_block *block, const MDB_val *key, struct warm_name *name,
                    struct warm_entry *ret_entry);
/* Call it at the first entry. Whether the key lies from that on and below the last one, which `name` has. */
bool warm_block_spans(const struct warm_block *block, const MDB_val *name, const MDB_val *key);
/* Call it at the first entry. 0, TIERS_NOT_FOUND or TIERS_CORRUPT. */
int warm_block_find(const struct warm_block *block, const MDB_val *key,
                    struct warm_entry *ret_entry);
/* Goes on behind the entry of `last`, or from the first one if that is empty, up to that of `key`. False: the rest of the
 * block lacks it, and nothing has changed. */
bool warm_block_advance(struct warm_block *block, const MDB_val *last, const MDB_val *key,
                        struct warm_entry *ret_entry);

/* A block that is being made. */
struct warm_builder {
    struct warm_name name;
    uint32_t item_checks;
    size_t directory_bytes; /* 0: it is empty */
    size_t item_bytes;
    bool has_large;
    unsigned char directory[WARM_BLOCK_BYTES_MAX];
    unsigned char items[WARM_WIDE_BYTES_MAX];
};

void warm_builder_begin(struct warm_builder *builder, uint8_t run);
/* The key must be above the last one. False: the block is full, which an empty one never is. */
bool warm_builder_add(struct warm_builder *builder, const struct warm_entry *entry);
size_t warm_builder_size(const struct warm_builder *builder);
/* Sets the check of a sound block for this name, and returns it. */
uint64_t warm_block_name(const MDB_val *name, const MDB_val *data);
/* Writes the block, with zeros up to the size of `ret_data`, and begins the next one. Returns its check. */
uint64_t warm_builder_end(struct warm_builder *builder, const MDB_val *ret_data);

#endif
