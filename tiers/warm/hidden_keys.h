/* Reports the user keys that damage in the tree "blocks" makes unreadable. The scrubber calls these
 * functions on its thread, for all blocks in the order of that tree.
 *
 * A *run* is a sorted sequence of entries, stored in blocks; newer runs override older ones. A
 * block's *name*, its LMDB key, is the id of its run followed by its last key. An *item* is a key's
 * metadata, with its value or the value's location.
 */
#ifndef TIERS_WARM_HIDDEN_KEYS_H
#define TIERS_WARM_HIDDEN_KEYS_H

#include "tiers/repair.h"
#include "warm/block.h"
#include "warm/warm.h"

/* The owner sets the first three fields. The others begin as zeros. */
struct warm_hidden_keys {
    struct warm *warm;
    /* Receives each unreadable key or range. NULL: nothing is reported. */
    void (*report)(void *context, const struct tiers_hidden *hidden);
    void *context;
    /* The previous block is damaged, and also hides the keys up to the next block. */
    bool hides_gap;
    unsigned char hidden_run;    /* The run id of that damaged block */
    struct warm_name last_sound; /* The name of the last sound block */
};

/* Call it for each entry of a sound block. The first entry ends a hidden range that is still open.
 */
void warm_hidden_keys_on_entry(struct warm_hidden_keys *finder, const struct warm_name *name);
/* Remembers a sound block. Call it after the block's entries. */
void warm_hidden_keys_on_sound_block(struct warm_hidden_keys *finder, const MDB_val *name);
/* Reports the keys of a block that has failed its checksum. */
void warm_hidden_keys_on_damaged_block(struct warm_hidden_keys *finder, const MDB_val *name,
                                       const MDB_val *data);
/* Reports the key of an item that may be damaged, if a look-up of the key fails. `key` has its
 * space byte. */
void warm_hidden_keys_on_suspect_item(const struct warm_hidden_keys *finder, const MDB_val *key);

#endif
