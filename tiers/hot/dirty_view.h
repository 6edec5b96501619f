/* A view is a snapshot of the dirty records (writes not yet flushed to the warm tier), in key
 * order.
 *
 * It shows the newest record of each key, and keeps these records allocated. It does not change
 * while the applier (the one thread that changes keys) adds further writes, or while writes are
 * flushed.
 */
#ifndef TIERS_HOT_DIRTY_VIEW_H
#define TIERS_HOT_DIRTY_VIEW_H

#include "hot/dirty.h"

struct dirty_view;

/* Opens a view of the present dirty records. The caller must lock the applier out during this call.
 * Returns 0 or TIERS_NO_MEMORY. */
[[nodiscard]] int dirty_view_open(struct dirty *dirty, struct dirty_view **ret_view);
void dirty_view_close(struct dirty_view *view);

/* Positions the view at the first key of `space` that is not below `key`. If `key_len` is 0, that
 * is the first key of the space. */
void dirty_view_seek(struct dirty_view *view, enum tiers_space space, const void *key,
                     size_t key_len);
/* Returns the next record in the space of the last seek, or NULL at the end. The record may be a
 * tombstone. It stays valid until the view is closed. */
const struct tiers_record *dirty_view_next(struct dirty_view *view);

#endif
