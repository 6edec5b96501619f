/* An *entry* is what a run says about one key: its item, or that it is deleted. A *name* is a run id
 * with a key. Both serve all formats of blocks (warm/block/block.h).
 *
 * warm/warm.h defines the other terms.
 */
#ifndef TIERS_WARM_BLOCK_ENTRY_H
#define TIERS_WARM_BLOCK_ENTRY_H

#include "warm/long_keys.h"
#include "warm/warm.h"

#include <string.h>

/* The name of a block, or a position to search for: one byte with the id of a run, one byte with
 * the key space (enum tiers_space), and then a key. */
struct warm_name {
    size_t len;
    unsigned char bytes[WARM_NAME_BYTES_MAX];
};

/* Sets the space and the key of a name. The run id stays unchanged. */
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

/* Returns the name without its run id: the space byte and the key. */
static inline MDB_val warm_name_key(const struct warm_name *name)
{
    return warm_val(name->bytes + 1, name->len - 1);
}

static inline enum tiers_space warm_key_space(const MDB_val *key)
{
    const unsigned char *bytes = key->mv_data;
    return (enum tiers_space)bytes[0];
}

/* Returns the key without its first byte, the space. */
static inline MDB_val warm_key_plain(const MDB_val *key)
{
    return warm_val((const unsigned char *)key->mv_data + 1, key->mv_size - 1);
}

/* The length of a key of the tree "values". */
#define WARM_VALUE_KEY_BYTES 8

struct warm_entry {
    MDB_val key;
    /* The encoded item (warm/block/item.h). Empty: the key is deleted. With `is_decoded`, only the size is
     * set. It is the *weighed size*: about what the item took in the block that it was put into. */
    MDB_val item;
    /* The item is stored outside the block, in a row of the LMDB tree "values". `item` holds only
     * the key of that row. */
    bool is_elsewhere;
    /* True if this is the key's oldest entry: no older run has the key, and neither has the earlier
     * index format with one LMDB row for each key. */
    bool is_first;
    /* True if the entry is not part of a block. It comes from an index format before runs, which
     * had one LMDB row for each key. */
    bool is_row;
    bool is_decoded; /* The item is in `decoded` */
    struct warm_item decoded;
};

/* Sets an entry with an encoded item, and no flag. This is much faster than an initializer, which
 * would clear `decoded`. */
static inline void warm_entry_set(struct warm_entry *entry, MDB_val key, MDB_val item)
{
    entry->key = key;
    entry->item = item;
    entry->is_elsewhere = false;
    entry->is_first = false;
    entry->is_row = false;
    entry->is_decoded = false;
}

/* Gets the item of an entry that is neither deleted nor elsewhere. Returns 0 or TIERS_CORRUPT. */
[[nodiscard]] int warm_entry_item(const struct warm_entry *entry, struct warm_item *ret_item);
/* Computes the digest that a plain item should have under the entry's key. */
uint64_t warm_entry_digest(const struct warm_entry *entry, const struct warm_item *item);

/* Returns the bytes of its block that a reader of the entry's value needs. They may be none. */
static inline MDB_val warm_entry_bytes(const struct warm_entry *entry)
{
    if (!entry->is_decoded) {
        return entry->item;
    }
    const struct warm_item *item = &entry->decoded;
    return warm_val(warm_stored_bytes(item), item->cold ? 0 : warm_stored_len(item));
}

/* Estimates the bytes that an entry takes. The result never changes, even if the entry moves to a
 * block of another format. So the stored sums of weights stay exact. */
static inline uint64_t warm_entry_weight(const struct warm_entry *entry)
{
    return 4 + entry->key.mv_size / 4 + entry->item.mv_size;
}

#endif
