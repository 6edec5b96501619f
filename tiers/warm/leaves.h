/* Holds copies of blocks that were read without the page cache: see warm_pages_fetch in
 * warm/warm.h. The copies belong to one thread. */
#ifndef TIERS_WARM_LEAVES_H
#define TIERS_WARM_LEAVES_H

#include "warm/table.h"

struct warm_leaves;

/* Frees the copies and the AIO context. This blocks in the kernel for some tens of milliseconds.
 * NULL is ignored. */
void leaves_free(struct warm_leaves *leaves);
/* Reads the pages at these addresses of the map, and replaces the view's previous copies. Returns
 * false if no read could be started. */
bool leaves_read(struct warm_view *view, void *const pages[], size_t n);
/* Redirects `data` from the map into a copy, if one copy contains all of it and was read in the
 * transaction `id`. */
void leaves_use(const struct warm_leaves *leaves, size_t id, MDB_val *data);

#endif
