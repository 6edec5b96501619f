/* Names the user keys that damage in the tree "blocks" hides. The scrubber shows it all blocks in the order of that tree,
 * on its own thread. */
#ifndef TIERS_WARM_NAMER_H
#define TIERS_WARM_NAMER_H

#include "tiers/repair.h"
#include "warm/block.h"
#include "warm/warm.h"

/* The owner sets the first three fields. The others begin as zeros. */
struct warm_namer {
    struct warm *warm;
    void (*tell)(void *context, const struct tiers_hidden *hidden); /* NULL: nobody asks */
    void *context;
    bool hides_gap; /* The last block is damaged, and hides the keys up to the next one, too */
    unsigned char hidden_run; /* Of that last block */
    struct warm_name passed;  /* The name of the last sound block */
};

/* For each entry of a block, and then for the block: it is sound, or fails its check. */
void warm_namer_entry_pass(struct warm_namer *namer, const struct warm_name *name);
void warm_namer_block_pass(struct warm_namer *namer, const MDB_val *name);
void warm_namer_block_fail(struct warm_namer *namer, const MDB_val *name, const MDB_val *data);
/* For an entry whose item may be damaged. The key has its space. */
void warm_namer_item_doubt(const struct warm_namer *namer, const MDB_val *key);

#endif
