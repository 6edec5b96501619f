/* Reports the user keys that damage in the tree "blocks" makes unreadable. The scrubber, the
 * background check of the index, calls these functions on its thread, for all blocks in the order
 * of that tree.
 *
 * warm/warm.h defines the terms.
 */
#ifndef TIERS_WARM_HIDDEN_KEYS_H
#define TIERS_WARM_HIDDEN_KEYS_H

#include "tiers/repair.h"
#include "warm/block/block.h"
#include "warm/warm.h"

/* The state of one pass over the blocks. The caller sets `warm`, `report` and `context`, and zeroes
 * the other fields. */
struct warm_hidden_keys {
    struct warm *warm;
    /* Receives each unreadable key or range. NULL: nothing is reported. */
    void (*report)(void *context, const struct tiers_hidden *hidden);
    void *context;
    /* The previous block is damaged, and also hides the keys up to the next block. */
    bool hides_gap;
    unsigned char hidden_run;    /* If `hides_gap`: the id of the damaged block's run */
    struct warm_name last_sound; /* The name of the last sound block */
};

/* Call this for each entry of an intact block. If the previous block was damaged and the end of its
 * unreadable key range was unknown, the first entry ends that range. */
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
