/* Reads, searches and builds the blocks of which runs consist (warm/runs.h). Does no I/O.
 *
 * A block has entries in key order. Here a key begins with the byte of its space. The *name* of a
 * block is the id of its run, followed by its last key. New blocks are column blocks
 * (warm/block/column_block.h). A run of an older index may also have item blocks (warm/block/item_block.h), and
 * callers see no difference.
 *
 * A block takes one page, unless it has a *large* item, which alone would leave much of its pages
 * empty. Such a *wide* block grows until its last page is nearly full. Its directory still ends
 * within the first page.
 *
 * warm/warm.h defines the terms.
 */
#ifndef TIERS_WARM_BLOCK_BLOCK_H
#define TIERS_WARM_BLOCK_BLOCK_H

#include "warm/block/column_builder.h"
#include "warm/block/item_block.h"

/* How far a block has been read. */
union warm_block_cursor {
    struct warm_item_block items;
    struct warm_column_cursor columns;
};

/* A block that is being read. A zeroed one is at its end. */
struct warm_block {
    uint64_t check;
    MDB_val body; /* The bytes that `check` does not cover, with any padding */
    bool has_columns;
    union warm_block_cursor cursor;
    struct warm_column_block columns;
};

/* Whether the block's checksum fits its directory, its size and `name`. */
bool warm_block_passes_check(const MDB_val *name, const MDB_val *data);
/* Verifies the checksum of the directory, and positions *ret_block at the first entry. Returns 0 or
 * TIERS_CORRUPT, after which *ret_block is at its end. */
[[nodiscard]] int warm_block_open(const MDB_val *name, const MDB_val *data,
                                  struct warm_block *ret_block);

/* Recognizes a block of unknown name and size at the start of `data`. Sets the size of `data`, and
 * `name`, so that the block passes its checksum. Tries the run id in `name` first. Returns the
 * number of entries, or 0 if there is no block. */
uint64_t warm_block_identify(MDB_val *data, struct warm_name *name);
/* Whether a block that fails its checksum would pass under another name. Its name is then damaged,
 * so look-ups may miss the block. */
bool warm_block_is_misnamed(const MDB_val *data);

static inline bool warm_block_is_at_end(const struct warm_block *block)
{
    if (block->has_columns) {
        return block->cursor.columns.n_keys == block->columns.n_entries;
    }
    return block->cursor.items.at == block->cursor.items.directory_end;
}

/* Returns the first byte of the body that belongs to no entry that was read. */
static inline const unsigned char *warm_block_body_next(const struct warm_block *block)
{
    return block->has_columns ? block->cursor.columns.body : block->cursor.items.item;
}

/* The following functions may change *ret_entry even if they fail. */

/* Reads the next entry. The block must not be at its end. `name` must hold the key of the previous
 * entry, and receives the new key. Returns 0 or TIERS_CORRUPT. */
[[nodiscard]] int warm_block_next(struct warm_block *block, struct warm_name *name,
                                  struct warm_entry *ret_entry);
/* Reads the first entry above `key`, and sets `name` as warm_block_next does. The block must be at
 * its first entry. Returns TIERS_NOT_FOUND if no entry is above the key. */
[[nodiscard]] int warm_block_seek(struct warm_block *block, const MDB_val *key,
                                  struct warm_name *name, struct warm_entry *ret_entry);
/* Reads forward to the first entry at or above `key`, as warm_block_next would. The key in `name`
 * must be below `key`, and the block's last key must not. Returns 0 or TIERS_CORRUPT. */
[[nodiscard]] int warm_block_skip(struct warm_block *block, const MDB_val *key,
                                  struct warm_name *name, struct warm_entry *ret_entry);
/* Whether `key` is at least the block's first key, and below its last key, which is part of `name`.
 * The block must be at its first entry. */
bool warm_block_spans(const struct warm_block *block, const MDB_val *name, const MDB_val *key);
/* Finds the entry of `key`. The block must be at its first entry. Returns 0, TIERS_NOT_FOUND or
 * TIERS_CORRUPT. */
[[nodiscard]] int warm_block_find(const struct warm_block *block, const MDB_val *key,
                                  struct warm_entry *ret_entry);
/* Reads forward to the entry of `key`. `last` is the key that was read last, or empty if the block
 * is at its first entry. Returns false, and leaves the block as it is, if its rest lacks the key. */
bool warm_block_advance(struct warm_block *block, const MDB_val *last, const MDB_val *key,
                        struct warm_entry *ret_entry);

/* A block that is being built. */
struct warm_builder {
    struct warm_name name;
    bool has_large;
    struct warm_column_builder columns;
};

void warm_builder_begin(struct warm_builder *builder, uint8_t run);

static inline bool warm_builder_is_empty(const struct warm_builder *builder)
{
    return builder->name.len == 1;
}

/* Adds an entry, whose key must be above the previous key. Returns false if the block is full. An
 * empty block accepts any entry. */
bool warm_builder_add(struct warm_builder *builder, const struct warm_entry *entry);
size_t warm_builder_size(const struct warm_builder *builder);
/* Recomputes the checksum of an undamaged block for `name`, stores it in the block, and returns it.
 */
uint64_t warm_block_check_set(const MDB_val *name, const MDB_val *data);
/* Encodes the block into `ret_data`, pads it with zeros to ret_data->mv_size, and resets the
 * builder. Returns the block's checksum. */
uint64_t warm_builder_end(struct warm_builder *builder, const MDB_val *ret_data);

#endif
