/* Puts neighbouring items into the warm tier's tree so that its pages are full: new ones, or those
 * that warm/repack.c has taken out. Mover thread, within its write transaction.
 */
#ifndef TIERS_WARM_PAGE_FILL_H
#define TIERS_WARM_PAGE_FILL_H

#include "warm/private.h"

/* LMDB's own bytes per entry of a leaf page. */
#define WARM_LEAF_ENTRY_BYTES 10
/* Stands in the leaf page if the data lies on overflow pages. */
#define WARM_PAGE_NUMBER_BYTES 8

/* Zeroed means empty. Items lie back to back: u32 data bytes, u16 key bytes, key, data. */
struct warm_page_fill {
    unsigned char *bytes;
    size_t used;
    size_t size;
};

void warm_page_fill_free(struct warm_page_fill *fill);

/* Adds an item with this key. Returns the place for its data; NULL: out of memory. */
unsigned char *warm_page_fill_add(struct warm_page_fill *fill, const MDB_val *key,
                                  size_t data_bytes);

/* Returns the item at `at`, valid until something is added. The result is the place of the next
 * item. */
size_t warm_page_fill_item(const struct warm_page_fill *fill, size_t at, MDB_val *ret_key,
                           MDB_val *ret_data);

/* Puts the items into the tree so that pages are full. They must be in key order. Up to `last_key`,
 * the tree may only have values on overflow pages. */
int warm_page_fill_put(struct warm_write *write, MDB_cursor *cursor,
                       const struct warm_page_fill *fill, const MDB_val *last_key);

#endif
