/* Reports the user keys that damage in the tree "blocks" makes unreadable. The scrubber calls these
 * functions on its thread, for all blocks in the order of that tree. */
#ifndef TIERS_WARM_NAMER_H
#define TIERS_WARM_NAMER_H

#include "tiers/repair.h"
#include "warm/block.h"
#include "warm/warm.h"

/* The owner sets the first three fields. The others begin as zeros. */
struct warm_namer {
    struct warm *warm;
    /* Receives each unreadable key or range. NULL: nothing is reported. */
    void (*tell)(void *context, const struct tiers_hidden *hidden);
    void *context;
    /* The previous block is damaged, and also hides the keys up to the next block. */
    bool hides_gap;
    unsigned char hidden_run; /* The run id of that damaged block */
    struct warm_name passed;  /* The name of the last sound block */
};

/* Call it for each entry of a sound block. The first entry ends a hidden range that is still open.
 */
void warm_namer_entry_pass(struct warm_namer *namer, const struct warm_name *name);
/* Remembers a sound block. Call it after the block's entries. */
void warm_namer_block_pass(struct warm_namer *namer, const MDB_val *name);
/* Reports the keys of a block that has failed its checksum. */
void warm_namer_block_fail(struct warm_namer *namer, const MDB_val *name, const MDB_val *data);
/* Reports the key of an item that may be damaged, if a look-up of the key fails. `key` has its
 * space byte. */
void warm_namer_item_doubt(const struct warm_namer *namer, const MDB_val *key);

#endif
