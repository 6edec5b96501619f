/* Merges a range of keys within the write transaction: see warm/merge.h. */
#ifndef TIERS_WARM_MERGE_RANGE_H
#define TIERS_WARM_MERGE_RANGE_H

#include "warm/block.h"
#include "warm/warm.h"

struct warm_range {
    size_t target;        /* The place of the run that gets the entries */
    size_t end;           /* The runs between the two give theirs */
    bool takes_rows;      /* So do the rows of an earlier format */
    uint64_t bytes;       /* It stops after this many, even within the range */
    const MDB_val *pause; /* It also stops behind this key, with its space. May be NULL */
    const MDB_val *last;  /* The last key, with its space; NULL: there is no end */
    /* The first key. It becomes the first one that was not merged, or the very first after the range */
    struct warm_name *hand;
    bool is_done; /* Result: nothing is left in the range */
};

int warm_merge_range(struct warm_write *write, struct warm_range *range);

#endif
