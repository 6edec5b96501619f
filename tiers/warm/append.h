/* Changes the rows of the trees with items, and keeps their sum true (warm/runs.h). Part of the write
 * transaction, with its errors. */
#ifndef TIERS_WARM_APPEND_H
#define TIERS_WARM_APPEND_H

#include "warm/block.h"
#include "warm/runs.h"
#include "warm/table.h"
#include "warm/warm.h"

/* Adds entries to a run, in key order. The run has no other entries between them. */
struct warm_appender {
    struct warm_run *run;
    struct warm_builder builder;
};

void warm_appender_begin(struct warm_appender *appender, struct warm_run *run);
/* The item must fit into a block. */
int warm_append(struct warm_write *write, struct warm_appender *appender,
                const struct warm_entry *entry);
/* Writes the last block. Further entries may follow. */
int warm_append_end(struct warm_write *write, struct warm_appender *appender);

/* Makes a row in the tree "values" for the entry, whose item has only a size so far. *ret_item is the place
 * for the item. The entry then refers to the row by `room`. */
int warm_append_value(struct warm_write *write, struct warm_entry *entry, unsigned char room[8],
                      void **ret_item);

/* Deletes a row, which has added `part` to the sum. */
int warm_row_delete(struct warm_write *write, enum warm_tree tree, const MDB_val *key,
                    uint64_t part);
/* A row that exists now adds this much more to the sum. */
void warm_sum_add(struct warm_write *write, enum warm_tree tree, const MDB_val *key, uint64_t part);

#endif
