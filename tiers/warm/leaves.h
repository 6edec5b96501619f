/* Copies of blocks that were read past the page cache: see warm_pages_fetch in warm.h. One thread. */
#ifndef TIERS_WARM_LEAVES_H
#define TIERS_WARM_LEAVES_H

#include "warm/table.h"

struct warm_leaves;

/* Waits for the kernel, some tens of milliseconds. NULL is ignored. */
void leaves_free(struct warm_leaves *leaves);
/* Replaces the copies of the snapshot. False: there are none. */
bool leaves_read(struct warm_view *view, void *const pages[], size_t n);
/* Makes `data` lead into a copy, if it lies whole in one that belongs to the transaction `id`. */
void leaves_use(const struct warm_leaves *leaves, size_t id, MDB_val *data);

#endif
